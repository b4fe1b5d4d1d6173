// This module finds the keys that changed between two revisions of a backup, so that a comparison
// of the two revisions needs to read only those keys. Where possible it uses the key index of a
// segment (a file of changes) instead of reading hours of changes.
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { type Interval, isInInterval } from '../../snapshot/keys/interval.js'
import { keyAt } from '../../snapshot/keys/key-bucket.js'
import { BrokenListError } from '../../snapshot/keys/merge-key-lists.js'
import type { Run, Segment } from '../chain/runs.js'
import { openIndex } from '../format/key-index.js'
import { changeAt, readChangeBlocks, revisionAt } from '../format/records.js'
import type { Store } from '../store/store.js'

interface ChangeQuery {
  readonly interval: Interval
  /** Only changes after this revision are included. */
  readonly after: number
  readonly to: number
  readonly maxKeys: number
}

/**
 * Returns the changed keys as latin1 strings, or undefined if the backup lacks some of the changes
 * or more than `maxKeys` keys changed.
 */
export async function findChangedKeys(
  store: Store,
  runs: readonly Run[],
  query: ChangeQuery,
): Promise<ReadonlySet<string> | undefined> {
  const { after, to, maxKeys } = query
  const keys = new Set<string>()
  const segments = segmentsBetween(runs, query)
  if (segments === undefined) return after < to ? undefined : keys
  for (const segment of segments) {
    for await (const key of readChangedKeysInSegment(store, segment, query)) {
      keys.add(key)
      if (keys.size > maxKeys) return undefined
    }
  }
  return keys
}

/**
 * Returns the segments that hold the changes in the revision range (`after`, `to`], or undefined if
 * some changes are missing.
 */
export function segmentsBetween(
  runs: readonly Run[],
  { after, to }: Pick<ChangeQuery, 'after' | 'to'>,
): readonly Segment[] | undefined {
  const run = runs.find((candidate) => candidate.after <= after && candidate.lastRevision >= to)
  return run?.segments.filter(
    (segment) => segment.lastRevision > after && segment.header.after < to,
  )
}

/**
 * Yields the changes to keys in `interval` in the revision range (`after`, `to`], in revision
 * order.
 */
export async function* readChangesBetween(
  store: Store,
  segments: readonly Segment[],
  { interval, after, to }: Omit<ChangeQuery, 'maxKeys'>,
): AsyncGenerator<readonly Change[], void, undefined> {
  for (const segment of segments) {
    const records = { file: `${store.name}/${segment.name}` }
    for await (const block of readChangeBlocks(store, segment, { after, baseOffset: 0 })) {
      const changes: Change[] = []
      for (let index = 0; index < block.count; index++) {
        if (revisionAt(block, index) > to) return yield changes
        if (isInInterval(block.bytes, keyAt(records, block, index), interval)) {
          changes.push(changeAt(block, index))
        }
      }
      yield changes
    }
  }
}

async function* readChangedKeysInSegment(
  store: Store,
  segment: Segment,
  { interval, after, to }: ChangeQuery,
): AsyncGenerator<string, void, undefined> {
  const { name, header, validSize, lastRevision } = segment
  // An index does not record the revision at which a key was deleted, so use it only if the whole
  // segment lies in the revision range.
  const isFullyInRange = header.after >= after && lastRevision <= to
  const index = isFullyInRange ? await openIndex(store, { name, size: validSize }) : undefined
  try {
    if (index !== undefined) return yield* index.keys(interval)
  } catch (error) {
    if (!(error instanceof BrokenListError)) throw error
  } finally {
    await index?.close()
  }
  for await (const changes of readChangesBetween(store, [segment], { interval, after, to })) {
    for (const { pair } of changes) yield pair.key.toString('latin1')
  }
}
