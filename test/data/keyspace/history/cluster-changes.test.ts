// Tests between which revisions `readClusterChanges` reads, with and without a compaction.
import { expect, test } from 'vitest'
import type { PastSpan } from '../../../../src/connection/contracts/watch.js'
import { CompactedError } from '../../../../src/connection/errors.js'
import { readClusterChanges } from '../../../../src/data/keyspace/history/cluster-changes.js'
import { prefixRange } from '../../../../src/protocol/etcd/key-range.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'

/** In this cluster, each revision N from 2 on has created the key `kN`. */
const pairsBetween = (from: number, to: number) =>
  [2, 3, 4, 5, 6]
    .filter((revision) => revision >= from && revision <= to)
    .map((modRevision) => ({
      key: Buffer.from(`k${modRevision}`),
      modRevision,
      value: Buffer.alloc(0),
    }))

function sourceAt(revision: number) {
  const pairs = pairsBetween(2, revision)
  return {
    name: 'the cluster',
    revision: async () => revision,
    get: async (keys: readonly Buffer[]) =>
      keys.map((wanted) => pairs.find(({ key }) => key.equals(wanted))),
    async *keyValues() {
      yield pairs
    },
  } as never
}

/** Returns the revisions of the changes, and the span of each watch that has read them. */
async function read({ revision = 5, after = 0, oldest = 0, key = '' }) {
  const watches: string[] = []
  async function* readChanges({ from, to }: PastSpan) {
    if (from < oldest) throw new CompactedError(oldest)
    watches.push(`${from}-${to}`)
    yield pairsBetween(from, to)
      .filter((pair) => key === '' || `${pair.key}` === key)
      .map((pair) => ({ revision: pair.modRevision, isDeletion: false, pair }) as never)
  }
  const range = key
    ? { key: Buffer.from(key), range_end: Buffer.alloc(0) }
    : prefixRange(Buffer.from('k'))
  const deps = { readChanges, sourceAt, clock: createManualClock() }
  const revisions: number[] = []
  for await (const changes of readClusterChanges(sourceAt(revision), deps, range, after))
    revisions.push(...changes.map((change) => change.revision))
  return { revisions, watches }
}

test.each([
  ['an empty store', { revision: 1 }, [], []],
  ['a store with one change', { revision: 2 }, [2], ['1-2']],
  ['all revisions', {}, [2, 3, 4, 5], ['1-5']],
  ['the last revision', { after: 4 }, [5], ['5-5']],
  ['nothing after the last revision', { after: 5 }, [], []],
  ['a key, up to its last change', { key: 'k3' }, [3], ['1-3']],
  ['a missing key, up to the last revision', { key: 'k9' }, [], ['1-5']],
  ['a compacted history', { oldest: 4 }, [2, 3, 4, 5], ['5-5']],
  ['the later part of a compacted history', { oldest: 4, after: 2 }, [3, 4, 5], ['5-5']],
  ['a history that is compacted at its last revision', { oldest: 5 }, [2, 3, 4, 5], []],
])('reads %s', async (_what, options, revisions, watches) => {
  expect(await read(options)).toEqual({ revisions, watches })
})

test('fails if the revision of the source is compacted', async () => {
  await expect(read({ oldest: 6 })).rejects.toThrow(/compacted/)
})
