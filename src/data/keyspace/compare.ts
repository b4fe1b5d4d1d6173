// compare.ts: what differs between two sources, key by key. Both are read in key order and merged,
// so that memory stays flat; the answer is data, for whoever shows it or makes changes of it.
//
// Only values count: a key that was written again with the same value is no difference. Where both
// sources are of one history, keys that were not changed in between need no look at their values,
// and a cluster or its backup may know the others without reading all (touched-keys.ts).

import type { KeyRange } from '../../connection/key-range.js'
import type { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { lookUpKeys } from './key-lookup.js'
import type { ComparableSource } from './source.js'
import { restrictToKeys } from './touched-keys.js'

/** Both sides have their values. At least one is there. */
export interface Difference {
  readonly key: Buffer
  readonly before: KeyValueView | undefined
  readonly after: KeyValueView | undefined
}

interface Sides {
  before: ComparableSource
  after: ComparableSource
}

interface CompareOptions {
  /** A key that only one side has comes without its value. */
  keysOnly?: boolean
  /** Told how many keys more were compared. */
  onCompared?(count: number): void
}

/** In key order. Keys that are all the same come as an empty batch: somebody may wait, or stop. */
export async function* compareSources(
  { before, after }: Sides,
  range: KeyRange,
  options: CompareOptions = {},
): AsyncGenerator<readonly Difference[], void, undefined> {
  // A backup knows the cluster that it follows, and not the other way round.
  const [one, other] = before.running === undefined ? [before, after] : [after, before]
  const touched = await one.touched?.(range, other)
  if (touched !== undefined) {
    const sides = { before: restrictToKeys(before, touched), after: restrictToKeys(after, touched) }
    return yield* compareSources(sides, range, options)
  }
  const isSameHistory = before.timeline === after.timeline
  const detail = isSameHistory ? 'keys' : 'values'
  const sides = [before.pairs(range, { detail }), after.pairs(range, { detail })] as const
  for await (const entries of mergeByKey(...sides)) {
    const changed = entries.filter((one) => !isSame(one, isSameHistory))
    options.onCompared?.(entries.length)
    if (changed.length === 0) yield changed
    const batches = isSameHistory ? loadValues({ before, after }, changed, options) : [changed]
    for await (const batch of batches) {
      const confirmed = batch.filter((one) => !isSame(one, false))
      if (confirmed.length > 0) yield confirmed
    }
  }
}

function isSame({ before, after }: Difference, isSameHistory: boolean): boolean {
  if (before === undefined || after === undefined) return false
  if (isSameHistory) return before.modRevision === after.modRevision
  return before.value.equals(after.value)
}

/** As many at a time as their values allow. */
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
        // First goes what holds the values that were read last.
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

/** Every key of both sides, with what each has of it. */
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
      // Until one side has to read on: what comes next there may come before what the other has.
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

/** Below 0: the older side has the next key; 0: both have it. */
function compareKeys(older: KeyValueView | undefined, newer: KeyValueView | undefined): number {
  if (older === undefined) return 1
  if (newer === undefined) return -1
  return older.bytes.compare(newer.bytes, newer.keyFrom, newer.keyTo, older.keyFrom, older.keyTo)
}

class BatchCursor {
  readonly #batches: AsyncIterator<readonly (KeyValueView | undefined)[]>
  #batch: readonly (KeyValueView | undefined)[] = []
  #index = 0
  #isDone = false

  constructor(batches: AsyncIterable<readonly (KeyValueView | undefined)[]>) {
    this.#batches = batches[Symbol.asyncIterator]()
  }

  /** Whether `next` is known: the next pair, or undefined at the end. */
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
