// Runs `snapshot save --keep` for 200 nights, with failed and killed runs, clock steps, a restore,
// a wiped cluster, a second cluster and foreign files. The model remembers the origin of each file
// instead of reading its name, and checks every rule after each run.
import { describe, expect, test } from 'vitest'
import { saveAndRotate } from '../../../src/cli/commands/snapshot/keep/rotate.js'
import { exitCodeOf } from '../../../src/cli/errors.js'
import { receiveToFile } from '../../../src/data/snapshot/file/save.js'
import { systemRandom } from '../../../src/platform/random.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { blobsOf, database, record, snapshotOf } from '../../support/storage/snapshot-files.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { createBucketStore, createFolderStore, type ModelStore } from './stores.js'

const faults = ['down', 'cut', 'damaged', 'interrupted', 'killed', 'killed'] as const
const dayMs = 86_400_000

interface Night {
  readonly number: number
  readonly id: string
  readonly revision: number
  readonly timeMs: number
  readonly keep: number
  readonly fault: (typeof faults)[number] | undefined
}

const foreignNames = [
  'etcd-2026-01-01.db',
  'etcd-ab-20200101T000000Z-r1.db.gz',
  'etcd-ab-20200101T000000Z-r1.db.part',
  'etcd-ab-20200101T000000Z-r01.db',
  'etcd-ab-before-upgrade-r1.db',
  'old-etcd-ab-20200101T000000Z-r99999.db',
]

function* generateNights(random: (limit: number) => number): Generator<Night> {
  // The revisions gain a digit, and one ID begins with the other.
  const first = { id: 'ab', revision: 950 }
  const second = { id: 'abc', revision: 70 }
  let timeMs = Date.UTC(2026, 0, 1, 2, 30)
  for (let number = 1; number <= 200; number++) {
    if (number === 70) first.revision -= 60
    if (number === 130) first.revision = 1
    const cluster = random(5) === 0 ? second : first
    if (random(2) === 0) cluster.revision += random(12)
    timeMs += dayMs * ([0, 0, -400, -3, 400][random(10)] ?? 1)
    yield {
      number,
      ...cluster,
      timeMs,
      keep: [1, 2, 6][random(20)] ?? 4,
      fault: faults[random(18)],
    }
  }
}

async function runNight(
  store: ModelStore,
  { number, id, revision, timeMs, keep, fault }: Night,
  duringDownload?: () => Promise<unknown>,
) {
  // A record without a key is damage under a valid digest, which only the verification finds.
  const buckets = database([record(revision, fault === 'damaged' ? '' : 'night', `${number}`)])
  const content = await snapshotOf(buckets)
  const interrupt = new AbortController()
  const clock = { ...createManualClock(), wall: () => timeMs }
  const out = { async write() {} }
  const deps = { ...store, clock, random: systemRandom, signal: interrupt.signal, out }
  if (fault === 'killed') await store.scheduleKill()
  const outcome = await saveAndRotate(deps, {
    location: store.location,
    keep,
    async openSender() {
      if (fault === 'down') throw new Error('no response')
      return {
        origin: { clusterId: id, revision: BigInt(revision) },
        async download(handle, file) {
          const sent = fault === 'cut' ? content.subarray(0, 5000) : content
          await receiveToFile(handle, file, blobsOf(sent), {})
          await duringDownload?.()
          if (fault === 'interrupted') interrupt.abort()
        },
      }
    },
  }).then(
    () => ({ code: 0, message: '' }),
    (error: Error) => ({ code: exitCodeOf(error), message: error.message }),
  )
  if (fault === 'killed') await store.reboot()
  return { ...outcome, content }
}

function nameOf({ id, timeMs, revision }: Night): string {
  const time = new Date(timeMs).toISOString().slice(0, 19).replace(/\W/g, '')
  return `etcd-${id}-${time}Z-r${revision}.db`
}

/** Runs a night, checks the rules, and adds its file to `origins`. */
async function checkNight(store: ModelStore, origins: Map<string, Night>, night: Night) {
  const label = JSON.stringify(night)
  const readVisible = async () => new Map([...(await store.read())].filter(([it]) => it[0] !== '.'))
  const before = await readVisible()
  const { code, message, content } = await runNight(store, night)
  const after = await readVisible()
  const added = [...after.keys()].filter((name) => !before.has(name) && !name.endsWith('.keep'))
  const removed = [...before.keys()].filter((name) => !after.has(name))
  const changed = [...before].filter(([name, old]) => after.get(name)?.equals(old) === false)
  expect(
    changed.map(([name]) => name),
    label,
  ).toEqual([])
  if (night.fault === 'killed' ? added.length === 0 : night.fault !== undefined) {
    expect({ code, added, removed }, label).toEqual({ code: 5, added: [], removed: [] })
    return { event: night.fault }
  }

  let saved = night
  while (before.has(nameOf(saved))) saved = { ...saved, timeMs: saved.timeMs + 1000 }
  expect(added, `${label} ${message}`).toEqual([nameOf(saved)])
  expect(after.get(nameOf(saved))?.equals(content), label).toBe(true)
  origins.set(nameOf(saved), saved)

  const newestFirst = [...before.keys()]
    .flatMap((name) => origins.get(name) ?? [])
    .filter(({ id }) => id === night.id)
    .sort((a, b) => b.revision - a.revision || b.timeMs - a.timeMs)
  const ahead = newestFirst.filter(({ revision }) => revision > night.revision).map(nameOf)
  const unmarked = newestFirst.map(nameOf).filter((name) => !before.has(`${name}.keep`))
  const surplus = ahead.length > 0 ? [] : unmarked.slice(night.keep - 1)
  if (night.fault === 'killed') {
    expect(surplus, label).toEqual(expect.arrayContaining(removed))
    return { event: 'killed after saving' }
  }
  expect(removed.sort(), label).toEqual(surplus.sort())
  expect(code, label).toBe(ahead.length > 0 ? 7 : 0)
  expect(message.match(/etcd-\S+/g)?.sort() ?? [], label).toEqual(ahead.sort())
  for (const name of ahead) expect(after.has(`${name}.keep`), label).toBe(true)
  const leftover = new RegExp(`^\\.etcd-${night.id}-.*(new|lock)$`)
  expect(
    [...(await store.read()).keys()].filter((it) => leftover.test(it)),
    label,
  ).toEqual([])
  if (ahead.length > 0) return { event: 'held', ahead }
  return { event: saved === night ? 'rotated' : 'name taken' }
}

test.each([
  ['overwrite', 0, 5],
  ['remove', 1000, 0],
])('a run does not %s the object of an overlapping one', async (_, timeMs, code) => {
  const store = await createBucketStore(seededRandom(1))
  const night = { number: 1, id: 'ab', revision: 5, timeMs: 0, keep: 1, fault: undefined }
  const other = { ...night, number: 2, timeMs }
  expect((await runNight(store, night, () => runNight(store, other))).code).toBe(code)
  expect([...(await store.read()).keys()]).toContain(nameOf(other))
})

describe.each([
  ['a folder', createFolderStore],
  ['a bucket', createBucketStore],
])('the nights in %s', (_, createStore) => {
  test('keep the snapshots of a wiped cluster, even if no save succeeds until it has caught up', async () => {
    const store = await createStore(seededRandom(1))
    const nights = [90, 100, 1, 101, 102, 103].map((revision, number): Night => {
      const fault = revision === 1 ? 'cut' : undefined
      return { number, id: 'ab', revision, timeMs: number * dayMs, keep: 2, fault }
    })
    const codes: number[] = []
    for (const night of nights) codes.push((await runNight(store, night)).code)
    expect(codes).toEqual([0, 0, 5, 0, 0, 0])
    const snapshots = [...(await store.read()).keys()].filter((name) => name.endsWith('.db'))
    const kept = nights.filter(({ revision }) => [90, 100, 102, 103].includes(revision))
    expect(snapshots.sort()).toEqual(kept.map(nameOf))
  })

  test.each(firstSeeds(repetitions({ always: 1, all: 50 })))('seed %i', async (seed) => {
    const random = seededRandom(seed)
    const store = await createStore(random)
    for (const name of foreignNames) await store.write(name, Buffer.from(name))
    const origins = new Map<string, Night>()
    const events = new Set<string | undefined>()
    for (const night of generateNights(random)) {
      const { event, ahead = [] } = await checkNight(store, origins, night)
      events.add(event)
      // The operator follows the error's advice some nights after the restore and the wipe.
      if (night.number % 60 >= 22) for (const name of ahead) await store.remove(name)
    }
    const expected = [...faults, 'killed after saving', 'held', 'rotated', 'name taken']
    if (seed === 1) expect(events).toEqual(new Set(expected))
  })
})
