// This module compares two sources key by key. Both are read in key order and merged, so memory use
// is constant. The result is plain data that the caller can print or turn into a plan of writes.
//
// By default, only values count: a key that was rewritten with the same value is not a difference.
// If both sources belong to the same history (they have the same `timeline`), keys with equal mod
// revisions are skipped without reading their values. A cluster or a backup may also be able to
// list the keys that changed (`Source.findChangedKeys`), and then only those are read.

import type { KeyRange } from '../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { restrictToKeys } from '../history/touched-keys.js'
import { lookUpKeys } from '../sources/key-lookup.js'
import type { ComparableSource } from '../sources/source.js'

/**
 * A key and its state on each side, with values. At least one of `before` and `after` is defined.
 */
export interface Difference {
  readonly key: Buffer
  readonly before: KeyValueView | undefined
  readonly after: KeyValueView | undefined
}

interface Sides {
  before: ComparableSource
  after: ComparableSource
}

export interface CompareOptions {
  /** Replaces the comparison of values. */
  isEqual?(difference: Difference): boolean
  /** If true, the value of a key that exists on only one side need not be read. */
  keysOnly?: boolean
  /** Reports progress: called with the number of keys compared since the last call. */
  onCompared?(count: number): void
}

/**
 * Yields the differences in key order. A batch of identical keys yields an empty array, so that the
 * caller can still pause or stop.
 */
export async function* compareSources(
  { before, after }: Sides,
  range: KeyRange,
  options: CompareOptions = {},
): AsyncGenerator<readonly Difference[], void, undefined> {
  // If only one side is a running cluster, get the changed keys from the other side. A backup can
  // check that it was taken from a given cluster, whereas a cluster has no information about its
  // backups.
  const [one, other] = before.liveCluster === undefined ? [before, after] : [after, before]
  const changedKeys = await one.findChangedKeys?.(range, other)
  if (changedKeys !== undefined) {
    const sides = {
      before: restrictToKeys(before, changedKeys),
      after: restrictToKeys(after, changedKeys),
    }
    return yield* compareSources(sides, range, options)
  }
  const isSameHistory = before.timeline === after.timeline
  const { isEqual = hasSameValue } = options
  const isSame = isSameHistory ? hasSameRevision : isEqual
  const detail = isSameHistory ? 'keys' : 'values'
  const sides = [before.keyValues(range, { detail }), after.keyValues(range, { detail })] as const
  for await (const entries of mergeByKey(...sides)) {
    const changed = entries.filter((one) => !isSame(one))
    options.onCompared?.(entries.length)
    if (changed.length === 0) yield changed
    const batches = isSameHistory ? loadValues({ before, after }, changed, options) : [changed]
    for await (const batch of batches) {
      const confirmed = batch.filter((one) => !isEqual(one))
      if (confirmed.length > 0) yield confirmed
    }
  }
}

const hasSameRevision = ({ before, after }: Difference): boolean =>
  before?.modRevision === after?.modRevision

const hasSameValue = ({ before, after }: Difference): boolean =>
  before !== undefined && after !== undefined && before.value.equals(after.value)

/**
 * Reads the values of the `changed` keys from both sides, in batches whose size depends on the size
 * of the values.
 */
async function* loadValues(
  { before, after }: Sides,
  changed: readonly Difference[],
  { keysOnly = false }: CompareOptions,
): AsyncGenerator<readonly Difference[], void, undefined> {
  const needsValues = (entry: Difference): boolean =>
    !keysOnly || (entry.before !== undefined && entry.after !== undefined)
  const toRead = changed.filter(needsValues)
  const keysOf = (side: 'before' | 'after'): Buffer[] =>
    toRead.filter((entry) => entry[side] !== undefined).map(({ key }) => key)
  const older = new BatchCursor(lookUpKeys(before, keysOf('before')))
  const newer = new BatchCursor(lookUpKeys(after, keysOf('after')))
  let completed: Difference[] = []
  try {
    for (const entry of changed) {
      if (!needsValues(entry)) {
        completed.push(entry)
        continue
      }
      if (!older.isReady || !newer.isReady) {
        // Yield the finished differences before reading more, so that their values can be freed.
        if (completed.length > 0) yield completed
        completed = []
        await Promise.all([older.fill(), newer.fill()])
      }
      const { key } = entry
      completed.push({
        key,
        before: entry.before && older.take(),
        after: entry.after && newer.take(),
      })
    }
    if (completed.length > 0) yield completed
  } finally {
    await Promise.all([older.close(), newer.close()])
  }
}

/** Merges two sorted streams. Yields every key of either side with its state on both. */
export async function* mergeByKey(
  before: AsyncIterable<readonly KeyValueView[]>,
  after: AsyncIterable<readonly KeyValueView[]>,
): AsyncGenerator<readonly Difference[], void, undefined> {
  const sides = [new BatchCursor(before), new BatchCursor(after)] as const
  const [older, newer] = sides
  try {
    for (;;) {
      await Promise.all(sides.map((side) => side.fill()))
      const entries: Difference[] = []
      // Stop when one side has used up its batch, because its next key may sort before the other
      // side's.
      while (older.isReady && newer.isReady && (older.next || newer.next)) {
        const order = compareKeys(older.next, newer.next)
        const [olderKv, newerKv] = [
          order <= 0 ? older.take() : undefined,
          order >= 0 ? newer.take() : undefined,
        ]
        const key = olderKv?.key ?? newerKv?.key
        if (key !== undefined) entries.push({ key, before: olderKv, after: newerKv })
      }
      if (entries.length > 0) yield entries
      if (older.isReady && newer.isReady) return
    }
  } finally {
    await Promise.all(sides.map((side) => side.close()))
  }
}

/**
 * Returns a negative number if the older side has the next key, 0 if both have it, and a positive
 * number otherwise.
 */
function compareKeys(older: KeyValueView | undefined, newer: KeyValueView | undefined): number {
  if (older === undefined) return 1
  if (newer === undefined) return -1
  return older.bytes.compare(newer.bytes, newer.keyFrom, newer.keyTo, older.keyFrom, older.keyTo)
}

/** A cursor over a stream of key-value batches. */
class BatchCursor {
  readonly #batches: AsyncIterator<readonly (KeyValueView | undefined)[]>
  #batch: readonly (KeyValueView | undefined)[] = []
  #index = 0
  #isDone = false

  constructor(batches: AsyncIterable<readonly (KeyValueView | undefined)[]>) {
    this.#batches = batches[Symbol.asyncIterator]()
  }

  /** Whether `next` is valid: either the next key-value, or undefined at the end of the stream. */
  get isReady(): boolean {
    return this.#isDone || this.#index < this.#batch.length
  }

  get next(): KeyValueView | undefined {
    return this.#batch[this.#index]
  }

  take(): KeyValueView | undefined {
    return this.#batch[this.#index++]
  }

  async fill(): Promise<void> {
    while (!this.isReady) {
      const { done = false, value = [] } = await this.#batches.next()
      this.#isDone = done
      this.#batch = done ? [] : value
      this.#index = 0
    }
  }

  async close(): Promise<void> {
    await this.#batches.return?.()
  }
}
