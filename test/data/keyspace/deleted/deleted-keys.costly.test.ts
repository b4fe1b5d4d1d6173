// Tests the search for deleted keys against a model. The seeded history has these parts:
//
//     in the first snapshot │ recorded │ gap │ recorded │ only in the cluster
import fc from 'fast-check'
import { beforeAll, expect, test } from 'vitest'
import {
  type DeletedKeysQuery,
  findDeletedKeys,
} from '../../../../src/data/keyspace/deleted/deleted-keys.js'
import {
  openClusterSource,
  openPathSource,
} from '../../../../src/data/keyspace/sources/open-source.js'
import type { SourceSpec } from '../../../../src/data/keyspace/sources/source-spec.js'
import { systemFiles as files } from '../../../../src/platform/files/files.js'
import { systemClock as clock } from '../../../../src/platform/time/clock.js'
import { startBackedUpCluster } from '../../../support/backups/backed-up-cluster.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'

const cluster = suiteResource(() => startBackedUpCluster())
/** The keys and values at each revision. */
const states: ReadonlyMap<string, string>[] = [new Map(), new Map()]
let gap: { after: number; to: number }
let backupEnd: number

const newest = (): number => states.length - 1
const keyName = (index: number): string => `/app/${String(index).padStart(3, '0')}`

/** Applies one random step: a put of a few keys, or a deletion of a range. */
async function applyStep([start, length, isDeletion]: [number, number, boolean]): Promise<void> {
  const state = new Map(states.at(-1))
  const keys = Array.from({ length }, (_, offset) => keyName(start + offset))
  if (isDeletion) {
    if (keys.filter((key) => state.delete(key)).length === 0) return
    await cluster.delete(keyName(start), keyName(start + length))
  } else {
    const value = `written at ${newest() + 1}`
    for (const key of keys) state.set(key, value)
    const success = keys.map((key) => ({
      request_put: { key: Buffer.from(key), value: Buffer.from(value) },
    }))
    await cluster.connection.kv.txn({ success })
  }
  states.push(state)
}

beforeAll(async () => {
  const step = fc.tuple(fc.noBias(fc.nat(900)), fc.integer({ min: 1, max: 40 }), fc.boolean())
  const steps = fc.sample(step, 200)
  const write = async (): Promise<void> => {
    for (const next of steps.splice(0, 40)) await applyStep(next)
  }
  for (let start = 0; start < 900; start += 100) await applyStep([start, 100, false])
  await write()
  await cluster.record(write)
  const after = newest()
  await write()
  gap = { after, to: newest() }
  await cluster.compact()
  await cluster.record(write)
  backupEnd = newest()
  await cluster.compact()
  await write()
})

/** Returns the model's deletions after `after`, of the keys that are missing at `to`. */
function expected({ after, to }: { after: number; to: number }): string[] {
  const rows = new Map<string, string>()
  const known = states
    .map((state, revision) => ({ state, revision }))
    .filter(({ revision }) => revision <= to && (revision <= gap.after || revision >= gap.to))
  for (const [index, { state, revision }] of known.entries()) {
    if (revision <= after) continue
    const deletion = revision === gap.to ? undefined : revision
    for (const [key, value] of known[index - 1]?.state ?? []) {
      if (!state.has(key)) rows.set(key, `${key}=${value} deleted at ${deletion}`)
    }
    for (const key of state.keys()) rows.delete(key)
  }
  return [...rows.values()].sort()
}

interface Search extends Partial<DeletedKeysQuery> {
  spec?: SourceSpec
  hasBackup?: boolean
}

async function search({ spec = { kind: 'cluster' }, hasBackup = true, ...query }: Search) {
  const deps = { openBucket: () => expect.unreachable(), call: {}, clock, files }
  const backup = hasBackup ? { path: cluster.folder, warn: expect.unreachable } : undefined
  const source = await (spec.kind === 'path'
    ? openPathSource(deps, spec)
    : openClusterSource(
        { ...deps, connection: cluster.connection },
        { ...spec, name: 'prod', backup },
      ))
  const directory = { prefix: Buffer.from('/app/'), separator: Buffer.from('/') }
  const deleted = await findDeletedKeys(source, {
    directory,
    now: clock.wall(),
    withValues: true,
    ...query,
  })
  const keys = []
  for await (const batch of deleted.read()) keys.push(...batch)
  await source.close()
  const rows = keys.map(
    ({ kv, deletion }) => `${kv.key}=${kv.value} deleted at ${deletion.revision}`,
  )
  return { ...deleted, keys, rows }
}

let fullSearch: ReturnType<typeof search> | undefined

/** Returns the result of a search with the default options, which the tests share. */
function searchAll(): ReturnType<typeof search> {
  fullSearch ??= search({})
  return fullSearch
}

test('joins the backup and the cluster, and finds keys that disappeared in a gap', async () => {
  const { rows, keys, afterRevision, warnings } = await searchAll()
  expect(rows).toEqual(expected({ after: 1, to: newest() }))
  expect(afterRevision).toBe(1)
  expect(warnings.join()).toContain(`revisions ${gap.after + 1} to ${gap.to} are not recorded`)
  expect(keys.some(({ deletion }) => deletion.revision === undefined)).toBe(true)
  const inBackup = keys.filter(({ deletion: { revision = 0 } }) => revision > gap.to)
  expect(inBackup.map(({ deletion }) => deletion.time !== undefined)).toEqual(
    inBackup.map(({ deletion: { revision = 0 } }) => revision <= backupEnd),
  )
})

test('a small window gives the same keys in several passes', async () => {
  const spec = { kind: 'path', path: cluster.folder } as const
  const { rows } = await search({ spec, windowBytesMax: repetitions({ always: 9000, all: 3000 }) })
  expect(rows).toEqual(expected({ after: 1, to: backupEnd }))
  expect(rows.length).toBeGreaterThan(200)
})

test('a small window also works on a cluster', async () => {
  const { rows } = await search({ hasBackup: false, windowBytesMax: 3000 })
  expect(rows).toEqual(expected({ after: backupEnd, to: newest() }))
})

test('`since` selects the deletions from a revision on', async () => {
  for (const revision of [20, gap.after - 5, gap.after + 5, gap.to + 1, backupEnd + 1, newest()]) {
    const { rows } = await search({ since: { revision } })
    expect(rows).toEqual(expected({ after: revision - 1, to: newest() }))
  }
})

test('without a backup, the search goes back to the compaction and refuses a time', async () => {
  const { rows, afterRevision } = await search({ hasBackup: false })
  expect([afterRevision, rows]).toEqual([backupEnd, expected({ after: backupEnd, to: newest() })])
  await expect(search({ hasBackup: false, since: { time: '2h' } })).rejects.toThrow(
    'prod does not record times',
  )
})

test('without values, the keys keep their sizes and revisions', async () => {
  const describe = ({ keys }: Awaited<ReturnType<typeof search>>) =>
    keys.map(({ kv }) => [String(kv.key), kv.valueSize, kv.modRevision])
  const withoutValues = await search({ withValues: false })
  expect(describe(withoutValues)).toEqual(describe(await searchAll()))
  expect(withoutValues.keys.filter(({ kv }) => kv.value.length > 0)).toEqual([])
})
