// Tests that what is written to a backup chain (its snapshots and segments of changes) can be read
// back, including after crashes, gaps and corruption. A moment is the state of the backup at one
// revision, and a run is a sequence of segments without a gap.

import { readFileSync } from 'node:fs'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { ChainWriter, LostWritesError } from '../../../../src/data/backup/agent/chain-writer.js'
import { lastSegment, readChain } from '../../../../src/data/backup/chain/chain.js'
import { encodeFrame, frameKind } from '../../../../src/data/backup/format/frames.js'
import { encodeRecord, readChangeBlocks } from '../../../../src/data/backup/format/records.js'
import {
  compactRevisionAt,
  momentAt,
  openMomentRecords,
} from '../../../../src/data/backup/read/moment.js'
import { BucketStore } from '../../../../src/data/backup/store/bucket-store.js'
import {
  createFolderStore,
  SecondWriterError,
  type Store,
} from '../../../../src/data/backup/store/store.js'
import { openBackupSource } from '../../../../src/data/keyspace/backups/backup-source.js'
import { KeyReader } from '../../../../src/data/snapshot/keys/key-reader.js'
import { silentLog } from '../../../../src/platform/log.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import {
  addSnapshot,
  change,
  changesFrom,
  formatRecords,
} from '../../../support/backups/changes.js'
import { FakeFiles, PowerFailure } from '../../../support/disks/fake-files.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { FakeBucket } from '../../../support/s3/fake-bucket.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import '../../../support/runner/seed.js'

const history = 'h1'
const cluster = 'c1'

async function createStore(seed = 1): Promise<{ files: FakeFiles; store: Store }> {
  const files = new FakeFiles({ random: seededRandom(seed) })
  await files.makeDir('/backup')
  await files.syncDir('/')
  return { files, store: createFolderStore('/backup', files) }
}

const writerOf = async (store: Store): Promise<ChainWriter> =>
  new ChainWriter(store, await readChain(store), () => 1_000)

async function contentAt(store: Store, revision: number): Promise<string[] | undefined> {
  const moment = momentAt(await readChain(store), { history, revision })
  if (moment === undefined) return undefined
  const records = await openMomentRecords(store, moment)
  try {
    return await formatRecords(records)
  } finally {
    await records.close()
  }
}

test('a frame is encoded as the manual documents it', () => {
  const time = Date.parse('2026-12-23T14:05:00Z')
  const [put] = changesFrom(2, 'a=b')
  const frame = put && encodeFrame(frameKind.changes, time, encodeRecord(put, 0))
  const manual = readFileSync('docs/internals/storage-formats.md', 'utf8')
  const documented = /^(28000000 6d640553 [\s\S]*?)```/m.exec(manual)?.[1] ?? ''
  const bytes = [...documented.matchAll(/^(?:[0-9a-f]+ )+/gm)].join('').replaceAll(' ', '')
  expect(Buffer.concat(frame ?? []).toString('hex')).toBe(bytes)
})

test('a moment consists of the last snapshot before it and the changes since then', async () => {
  const { store } = await createStore()
  const writer = await writerOf(store)
  await writer.startSegment({ history, clusterId: cluster, after: 3 })
  await writer.append(changesFrom(4, 'a=4'), { isComplete: true })
  const first = await addSnapshot(writer, { 2: 'a=2', 3: 'b=3', 4: 'a=4' })
  await writer.append(changesFrom(5, 'b', 'c=6'), { isComplete: true })
  await writer.startSegment({ history, clusterId: cluster, after: 6, snapshot: first })
  await writer.append(changesFrom(7, 'a=7', 'a=8'), { isComplete: true })
  const second = await addSnapshot(writer, { 6: 'c=6', 8: 'a=8' }, { compacted: 8 })
  await writer.startSegment({ history, clusterId: cluster, after: 8, snapshot: second })
  await writer.append(changesFrom(9, 'd=9'), { isComplete: true })
  await writer.close()

  expect(await contentAt(store, 1)).toEqual([])
  expect(await contentAt(store, 3)).toEqual(['2 a=2', '3 b=3'])
  const all = ['2 a=2', '3 b=3', '4 a=4', '5 b', '6 c=6', '7 a=7']
  expect(await contentAt(store, 7)).toEqual(all)
  expect(await contentAt(store, 9)).toEqual(['6 c=6', '8 a=8', '9 d=9'])
  expect(await contentAt(store, 10)).toBeUndefined()

  await store.remove(second.file)
  expect(await contentAt(store, 9)).toEqual([...all, '8 a=8', '9 d=9'])
  expect((await readChain(store)).problems).toHaveLength(1)
})

test('a segment whose header is written while the backup is read is not damaged', async () => {
  const { files, store } = await createStore()
  const writer = await writerOf(store)
  const snapshot = await addSnapshot(writer, { 2: 'a=2' })
  await writer.startSegment({ history, clusterId: cluster, after: 2, snapshot })
  await writer.startSegment({ history, clusterId: cluster, after: 2 })
  await writer.close()
  const newest = lastSegment(await readChain(store))?.name
  await using file = await files.open(`/backup/${newest}`, 'write')
  const header = Buffer.alloc(await file.size())
  await file.read(header, 0)
  await file.truncate(0)
  let openCount = 0
  const racingStore: Store = Object.assign(Object.create(store), {
    async open(name: string) {
      if (name === newest && ++openCount === 2) await file.write([header], 0)
      return store.open(name)
    },
  })
  expect((await readChain(racingStore)).problems).toEqual([])
  expect(openCount).toBe(2)
})

test('each value is read from the file that contains it, even if offsets in other files are close', async () => {
  const { store } = await createStore()
  const writer = await writerOf(store)
  const snapshot = await addSnapshot(writer, { 2: 'a=2', 3: 'b=3' })
  await writer.startSegment({ history, clusterId: cluster, after: 3, snapshot })
  await writer.append(changesFrom(4, 'c=4'), { isComplete: true })
  await writer.startSegment({ history, clusterId: cluster, after: 4 })
  await writer.append(changesFrom(5, 'd=5'), { isComplete: true })
  await writer.close()
  const moment = momentAt(await readChain(store), { history, revision: 5 })
  const records = moment && (await openMomentRecords(store, moment))
  const all = { from: Buffer.alloc(0), end: undefined }
  const texts: string[] = []
  if (records !== undefined) {
    for await (const kvs of new KeyReader(records, 5).keyValues(all, { withValues: true })) {
      texts.push(...kvs.map(({ key, value }) => `${key}=${value}`))
    }
    await records.close()
  }
  expect(texts).toEqual(['a=2', 'b=3', 'c=4', 'd=5'])
})

test('a moment has the compact revision that the cluster had at that time', async () => {
  const { store } = await createStore()
  const writer = await writerOf(store)
  const recordSample = async (revision: number, compacted: number) => {
    const sample = { time: 1_000 * revision, revision, compactRevision: compacted }
    await writer.appendSample(sample)
    return sample
  }
  const snapshot = await addSnapshot(writer, {})
  await writer.startSegment({ history, clusterId: cluster, after: 1, snapshot })
  await writer.append(changesFrom(2, 'a=1', 'b=1', 'c=1'), { isComplete: true })
  await recordSample(3, 2)
  const sample = await recordSample(5, 4)
  await writer.append(changesFrom(5, 'a=2'), { isComplete: true })
  await writer.startSegment({ history, clusterId: cluster, after: 5, sample })
  await writer.append(changesFrom(6, 'b=2', 'c=2'), { isComplete: true })
  await recordSample(7, 6)
  await writer.close()
  const chain = await readChain(store)
  const compacted = [2, 3, 4, 5, 6, 7].map((revision) => {
    const moment = momentAt(chain, { history, revision })
    return moment && compactRevisionAt(store, moment)
  })
  expect(await Promise.all(compacted)).toEqual([-1, 2, 2, 4, 4, 6])
})

test('reads the last changes without reading earlier ones, even if a revision is large', async () => {
  const { files, store } = await createStore()
  const writer = await writerOf(store)
  await writer.startSegment({ history, clusterId: cluster, after: 1 })
  // The fourth revision is larger than one read.
  const counts = [3, 1, 2, 9, 1, 1, 4, 1]
  for (const [at, count] of counts.entries()) {
    const changes = Array.from({ length: count }, () => change(at + 2, 'a', 'x'.repeat(300_000)))
    await writer.append(changes, { isComplete: true })
  }
  await writer.close()
  const file = lastSegment(await readChain(store))
  if (file === undefined) throw new Error('there is no file')
  const countAfter = async (after: number): Promise<number> => {
    let count = 0
    for await (const block of readChangeBlocks(store, file, { after, baseOffset: 0 }))
      count += block.count
    return count
  }
  for (let at = 0; at <= counts.length; at++) {
    const later = counts.slice(at).reduce((sum, count) => sum + count, 0)
    expect(await countAfter(at + 1)).toBe(later)
  }
  files.counts.reads = 0
  expect(await countAfter(counts.length)).toBe(1)
  expect(files.counts.reads).toBeLessThan(3)
})

test('missing revisions split the backup into two runs', async () => {
  const { store } = await createStore()
  const writer = await writerOf(store)
  const first = await addSnapshot(writer, { 2: 'a=2' })
  await writer.startSegment({ history, clusterId: cluster, after: 2, snapshot: first })
  await writer.append(changesFrom(3, 'a=3'), { isComplete: true })
  await writer.startSegment({ history, clusterId: cluster, after: 9 })
  const second = await addSnapshot(writer, { 8: 'b=8', 9: 'a=9' }, { compacted: 8 })
  await writer.startSegment({ history, clusterId: cluster, after: 9, snapshot: second })
  await writer.close()

  const { runs, problems } = await readChain(store)
  expect([runs.length, problems]).toEqual([2, []])
  const contents = await Promise.all([3, 4, 7, 8, 9].map((revision) => contentAt(store, revision)))
  const third = ['2 a=2', '3 a=3']
  expect(contents).toEqual([third, undefined, undefined, ['8 b=8'], ['8 b=8', '9 a=9']])
})

test('a missing file is reported and leaves a gap', async () => {
  const { store } = await createStore()
  const writer = await writerOf(store)
  const snapshot = await addSnapshot(writer, { 2: 'a=2' })
  await writer.startSegment({ history, clusterId: cluster, after: 2, snapshot })
  for (const after of [3, 4]) {
    await writer.append(changesFrom(after, `a=${after}`), { isComplete: true })
    await writer.startSegment({ history, clusterId: cluster, after })
  }
  await writer.close()
  const [, , middle = ''] = (await store.list()).map(({ name }) => name)
  await store.remove(middle)
  const { problems } = await readChain(store)
  expect(problems).toEqual([expect.stringContaining(`${middle} is missing`)])
  expect(await contentAt(store, 3)).toEqual(['2 a=2', '3 a=3'])
  expect(await contentAt(store, 4)).toBeUndefined()
})

test('a second writer is detected before it writes to the same file', async () => {
  const { store } = await createStore()
  const [one, other] = [await writerOf(store), await writerOf(store)]
  await one.startSegment({ history, clusterId: cluster, after: 1 })
  await expect(other.startSegment({ history, clusterId: cluster, after: 1 })).rejects.toThrow(
    SecondWriterError,
  )
})

test('reports the objects that a lifecycle rule has deleted', async () => {
  const bucket = new FakeBucket({ random: seededRandom(1) })
  const { signal } = new AbortController()
  const uploadOptions = { clock: systemClock, intervalMs: 60_000, signal, log: silentLog }
  const openStore = () => new BucketStore(bucket.newClient(), 'prod', uploadOptions)
  const writer = await writerOf(openStore())
  const snapshot = await addSnapshot(writer, { 2: 'a=2' })
  await writer.startSegment({ history, clusterId: cluster, after: 2, snapshot })
  for (const revision of [3, 4, 5]) {
    await writer.append(changesFrom(revision, `a=${revision}`), { isComplete: true })
    await writer.sync()
  }
  const part = [...bucket.objects.keys()].at(-2) ?? ''
  const content = bucket.objects.get(part) ?? Buffer.alloc(0)
  const reason = 'is missing (a lifecycle rule of the bucket may have deleted it)'
  bucket.objects.delete(part)
  const missing = `${part.replace('prod/', '')} ${reason}`
  expect((await readChain(openStore())).problems).toEqual([missing])

  bucket.objects.set(part, content)
  await (await writerOf(openStore())).startSegment({ history, clusterId: cluster, after: 5 })
  bucket.objects.delete(part)
  expect((await readChain(openStore())).problems[0]).toBe(missing)
  expect(await contentAt(openStore(), 5)).toBeUndefined()

  bucket.objects.delete(`prod/${snapshot.file}`)
  const machine = { files: new FakeFiles({ random: seededRandom(1) }), clock: systemClock }
  const reading = openBackupSource(
    { ...machine, openBucket: async () => bucket.newClient() },
    { path: 's3://fake/prod' },
  )
  await expect(reading).rejects.toThrow(new RegExp(`${snapshot.file} is missing`))
})

test('a changed byte is reported as corruption instead of being read as data', async () => {
  const { files, store } = await createStore()
  const writer = await writerOf(store)
  const snapshot = await addSnapshot(writer, { 2: 'a=2' })
  await writer.startSegment({ history, clusterId: cluster, after: 2, snapshot })
  await writer.append(changesFrom(3, 'a=3', 'a=4'), { isComplete: true })
  await writer.startSegment({ history, clusterId: cluster, after: 4 })
  await writer.close()
  const [, { name = '', size = 0 } = {}] = await store.list()
  const handle = await files.open(`/backup/${name}`, 'write')
  await handle.write([Buffer.from('5')], size - 1)
  await handle.close()
  await expect(contentAt(store, 4)).rejects.toThrow(`backup /backup/${name} is damaged at`)
})

test('reports a truncated file and a file in a newer format', async () => {
  const { files, store } = await createStore()
  const writer = await writerOf(store)
  const snapshot = await addSnapshot(writer, { 2: 'a=2' })
  await writer.startSegment({ history, clusterId: cluster, after: 2, snapshot })
  await writer.append(changesFrom(3, 'a=3', 'a=4'), { isComplete: true })
  await writer.startSegment({ history, clusterId: cluster, after: 4 })
  const [, { name = '', size = 0 } = {}] = await store.list()
  const handle = await files.open(`/backup/${name}`, 'write')
  await handle.truncate(size - 1)
  await handle.close()
  expect((await readChain(store)).problems).toEqual([
    `${name} has ${size - 1} bytes instead of ${size}`,
  ])
  expect(await contentAt(store, 4)).toBeUndefined()
  const emptied = await files.open(`/backup/${name}`, 'write')
  await emptied.truncate(0)
  await emptied.close()
  expect((await readChain(store)).problems).toEqual([`${name} has 0 bytes instead of ${size}`])
  const header = Buffer.from(JSON.stringify({ format: 2, history, cluster, after: 4 }))
  const later = await writer.createFile('changes')
  await later.append(encodeFrame(frameKind.header, 0, [header]))
  await later.close()
  await writer.close()
  await expect(readChain(store)).rejects.toThrow('was written by a newer tsctl')
})

const createBucket = async (seed: number) => {
  const files = new FakeBucket({ random: seededRandom(seed) })
  const signal = new AbortController().signal
  const uploadOptions = { clock: systemClock, intervalMs: 1, signal, log: silentLog }
  const store = (): Store => {
    files.kill()
    return new BucketStore(files.newClient(), 'backup', uploadOptions)
  }
  return { files, store }
}

const createFolder = async (seed: number) => {
  const { files, store } = await createStore(seed)
  return { files, store: () => store }
}

const backends = [
  { what: 'a folder', createBackend: createFolder },
  { what: 'a bucket', createBackend: createBucket },
]

test.each(backends)(
  'changes synced to $what survive a crash, exactly once and in order',
  async (backend) => {
    const kinds = ['append', 'part', 'sync', 'syncs', 'begin', 'snapshot', 'reopen']
    const steps = fc.array(fc.constantFrom(...kinds), { minLength: 5, maxLength: 40 })
    await fc.assert(
      fc.asyncProperty(steps, fc.nat(120), fc.nat(), async (names, changesLeft, seed) => {
        const { files, store: reopen } = await backend.createBackend(seed)
        const model = await runSteps(reopen, ['snapshot', 'begin'])
        files.powerFailsAfter(changesLeft)
        const { revision, synced } = await runSteps(reopen, names, model)
        files.crash()
        const store = reopen()
        const chain = await readChain(store)
        expect(chain.problems).toEqual([])
        const last = chain.runs.at(-1)?.segments.at(-1)?.lastRevision ?? 0
        expect(last).toBeGreaterThanOrEqual(synced)
        expect(last).toBeLessThanOrEqual(revision)
        const expected = Array.from({ length: last - 1 }, (_, at) => `${at + 2} k=${at + 2}`)
        const texts = (await contentAt(store, last)) ?? []
        expect([...new Set(texts)]).toEqual(expected)
        // Writing can resume from the recovered state.
        await runSteps(() => store, ['append', 'sync'], { revision: last, synced: last })
        expect((await contentAt(store, last + 1))?.at(-1)).toBe(`${last + 1} k=${last + 1}`)
      }),
      { numRuns: repetitions({ always: 8, all: 60 }) },
    )
  },
)

interface Model {
  /** The last revision that was written. */
  revision: number
  /** The last revision that must survive a crash. */
  synced: number
}

/** Performs the operations of a backup agent that `steps` lists, until the power fails. */
async function runSteps(
  reopen: () => Store,
  steps: readonly string[],
  { revision, synced }: Model = { revision: 1, synced: 1 },
): Promise<Model> {
  const values = (): Record<number, string> =>
    Object.fromEntries(Array.from({ length: revision - 1 }, (_, at) => [at + 2, `k=${at + 2}`]))
  try {
    let writer = await writerOf(reopen())
    const begin = (extraFields = {}) =>
      writer.startSegment({ history, clusterId: cluster, after: revision, ...extraFields })
    const append = () => {
      revision++
      return writer.append(changesFrom(revision, `k=${revision}`), { isComplete: true })
    }
    await begin()
    for (const step of steps) {
      if (step === 'append') await append()
      else if (step === 'syncs') {
        // Write enough parts to trigger a merge.
        for (let count = 0; count < 20; count++) {
          await append()
          await writer.sync()
          synced = revision
        }
      } else if (step === 'part') {
        revision++
        const changes = changesFrom(revision, `k=${revision}`)
        await writer.append(changes, { isComplete: false })
        await writer.append(changes, { isComplete: true })
      } else if (step === 'snapshot') {
        const snapshot = await addSnapshot(writer, values())
        await begin({ snapshot })
      } else if (step === 'begin') await begin()
      else if (step === 'sync') await writer.sync()
      else {
        const store = reopen()
        writer = await writerOf(store)
        // Unsynced changes may be lost, and the cluster would send them again.
        revision = lastSegment(await readChain(store))?.lastRevision ?? 1
        await begin()
      }
      if (!['append', 'part', 'reopen'].includes(step)) synced = revision
    }
  } catch (error) {
    const cause = error instanceof LostWritesError ? error.cause : error
    if (!(cause instanceof PowerFailure)) throw error
  }
  return { revision, synced }
}
