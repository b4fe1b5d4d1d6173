// changed-keys.ts: which keys were changed between two revisions of a backup, so that these two can
// be compared by them alone. Of a finished file its index tells them: the changes of hours need not
// be read.
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { type Interval, isInInterval } from '../snapshot/interval.js'
import { keyAt } from '../snapshot/key-bucket.js'
import { BrokenListError } from '../snapshot/merge-key-lists.js'
import type { Run, Segment } from './chain.js'
import { openIndex } from './key-index.js'
import { lastRevisionOf } from './moment.js'
import { changeAt, changeBlocks, revisionAt } from './records.js'
import type { Store } from './store.js'

interface ChangeQuery {
  readonly interval: Interval
  /** The first change that counts is of the next revision. */
  readonly after: number
  readonly to: number
  readonly maxKeys: number
}

/**
 * With a character for each byte. Undefined: the backup does not have all of the changes, or they
 * are of more keys.
 */
export async function changedKeys(
  store: Store,
  runs: readonly Run[],
  query: ChangeQuery,
): Promise<ReadonlySet<string> | undefined> {
  const { after, to, maxKeys } = query
  const keys = new Set<string>()
  const segments = segmentsBetween(runs, query)
  if (segments === undefined) return after < to ? undefined : keys
  for (const segment of segments) {
    for await (const key of changedKeysInSegment(store, segment, query)) {
      keys.add(key)
      if (keys.size > maxKeys) return undefined
    }
  }
  return keys
}

/** Those with the changes behind one revision and up to another. Undefined: some are missing. */
export function segmentsBetween(
  runs: readonly Run[],
  { after, to }: Pick<ChangeQuery, 'after' | 'to'>,
): readonly Segment[] | undefined {
  const run = runs.find(
    (candidate) =>
      (candidate.segments[0]?.header.after ?? to) <= after && lastRevisionOf(candidate) >= to,
  )
  return run?.segments.filter((segment) => segment.last > after && segment.header.after < to)
}

/** The changes themselves, by revision. */
export async function* changesBetween(
  store: Store,
  segments: readonly Segment[],
  { interval, after, to }: Omit<ChangeQuery, 'maxKeys'>,
): AsyncGenerator<readonly Change[], void, undefined> {
  for (const segment of segments) {
    const records = { file: `${store.name}/${segment.name}` }
    for await (const block of changeBlocks(store, segment, { after, baseOffset: 0 })) {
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

async function* changedKeysInSegment(
  store: Store,
  segment: Segment,
  { interval, after, to }: ChangeQuery,
): AsyncGenerator<string, void, undefined> {
  const { name, header, end, last } = segment
  // An index does not say when a key was deleted.
  const isFullyInRange = header.after >= after && last <= to
  const index = isFullyInRange ? await openIndex(store, { name, size: end }) : undefined
  try {
    if (index !== undefined) return yield* index.keys(interval)
  } catch (error) {
    if (!(error instanceof BrokenListError)) throw error
  } finally {
    await index?.close()
  }
  for await (const changes of changesBetween(store, [segment], { interval, after, to })) {
    for (const { pair } of changes) yield pair.key.toString('latin1')
  }
}
