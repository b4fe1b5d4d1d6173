// compare.ts: what differs between two sources, key by key. Both are read in key order and merged,
// so that memory stays flat; the answer is data, for whoever shows it or makes changes of it.
//
// Only values count: a key that was written again with the same value is no difference. Where both
// sources are of one history, keys that were not changed in between need no look at their values,
// and a cluster or its backup may know the others without reading all (touched-keys.ts).

import type { KeyRange } from '../../connection/key-range.js'
import type { Pair } from '../../protocol/etcd/pair.js'
import { eachOf } from './each-key.js'
import type { Compared } from './source.js'
import { narrowed } from './touched-keys.js'

/** Both sides have their values. At least one is there. */
export interface Difference {
  readonly key: Buffer
  readonly before: Pair | undefined
  readonly after: Pair | undefined
}

interface Sides {
  before: Compared
  after: Compared
}

interface CompareOptions {
  /** A key that only one side has comes without its value. */
  keysOnly?: boolean
  /** Told how many keys more were compared. */
  onCompared?(count: number): void
}

/** In key order. Keys that are all the same come as an empty batch: somebody may wait, or stop. */
export async function* differences(
  { before, after }: Sides,
  range: KeyRange,
  options: CompareOptions = {},
): AsyncGenerator<readonly Difference[], void, undefined> {
  // A backup knows the cluster that it follows, and not the other way round.
  const [one, other] = before.running === undefined ? [before, after] : [after, before]
  const touched = await one.touched?.(range, other)
  if (touched !== undefined) {
    const sides = { before: narrowed(before, touched), after: narrowed(after, touched) }
    return yield* differences(sides, range, options)
  }
  const isOneHistory = before.timeline === after.timeline
  const detail = isOneHistory ? 'keys' : 'values'
  const sides = [before.pairs(range, { detail }), after.pairs(range, { detail })] as const
  for await (const both of merged(...sides)) {
    const changed = both.filter((one) => !isSame(one, isOneHistory))
    options.onCompared?.(both.length)
    if (changed.length === 0) yield changed
    const whole = isOneHistory ? withValues({ before, after }, changed, options) : [changed]
    for await (const some of whole) {
      const found = some.filter((one) => !isSame(one, false))
      if (found.length > 0) yield found
    }
  }
}

function isSame({ before, after }: Difference, isOneHistory: boolean): boolean {
  if (before === undefined || after === undefined) return false
  if (isOneHistory) return before.modRevision === after.modRevision
  return before.value.equals(after.value)
}

/** As many at a time as their values allow. */
async function* withValues(
  { before, after }: Sides,
  changed: readonly Difference[],
  { keysOnly = false }: CompareOptions,
): AsyncGenerator<readonly Difference[], void, undefined> {
  const needsValues = (one: Difference): boolean =>
    !keysOnly || (one.before !== undefined && one.after !== undefined)
  const wanted = changed.filter(needsValues)
  const keysOf = (side: 'before' | 'after'): Buffer[] =>
    wanted.filter((one) => one[side] !== undefined).map(({ key }) => key)
  const older = new Side(eachOf(before, keysOf('before')))
  const newer = new Side(eachOf(after, keysOf('after')))
  let whole: Difference[] = []
  try {
    for (const one of changed) {
      if (!needsValues(one)) {
        whole.push(one)
        continue
      }
      if (!older.isReady || !newer.isReady) {
        // First goes what holds the values that were read last.
        if (whole.length > 0) yield whole
        whole = []
        await Promise.all([older.fill(), newer.fill()])
      }
      const { key } = one
      whole.push({ key, before: one.before && older.take(), after: one.after && newer.take() })
    }
    if (whole.length > 0) yield whole
  } finally {
    await Promise.all([older.close(), newer.close()])
  }
}

/** Every key of both sides, with what each has of it. */
export async function* merged(
  before: AsyncIterable<readonly Pair[]>,
  after: AsyncIterable<readonly Pair[]>,
): AsyncGenerator<readonly Difference[], void, undefined> {
  const sides = [new Side(before), new Side(after)] as const
  const [older, newer] = sides
  try {
    for (;;) {
      await Promise.all(sides.map((side) => side.fill()))
      const found: Difference[] = []
      // Until one side has to read on: what comes next there may come before what the other has.
      while (older.isReady && newer.isReady && (older.next || newer.next)) {
        const order = difference(older.next, newer.next)
        const [one, other] = [
          order <= 0 ? older.take() : undefined,
          order >= 0 ? newer.take() : undefined,
        ]
        const key = one?.key ?? other?.key
        if (key !== undefined) found.push({ key, before: one, after: other })
      }
      if (found.length > 0) yield found
      if (older.isReady && newer.isReady) return
    }
  } finally {
    await Promise.all(sides.map((side) => side.close()))
  }
}

/** Below 0: the older side has the next key; 0: both have it. */
function difference(older: Pair | undefined, newer: Pair | undefined): number {
  if (older === undefined) return 1
  if (newer === undefined) return -1
  return older.bytes.compare(newer.bytes, newer.keyFrom, newer.keyTo, older.keyFrom, older.keyTo)
}

class Side {
  readonly #batches: AsyncIterator<readonly (Pair | undefined)[]>
  #batch: readonly (Pair | undefined)[] = []
  #at = 0
  #isDone = false

  constructor(batches: AsyncIterable<readonly (Pair | undefined)[]>) {
    this.#batches = batches[Symbol.asyncIterator]()
  }

  /** Whether `next` is known: the next pair, or undefined at the end. */
  get isReady(): boolean {
    return this.#isDone || this.#at < this.#batch.length
  }

  get next(): Pair | undefined {
    return this.#batch[this.#at]
  }

  take(): Pair | undefined {
    return this.#batch[this.#at++]
  }

  async fill(): Promise<void> {
    while (!this.isReady) {
      const { done = false, value = [] } = await this.#batches.next()
      this.#isDone = done
      this.#batch = done ? [] : value
      this.#at = 0
    }
  }

  async close(): Promise<void> {
    await this.#batches.return?.()
  }
}
