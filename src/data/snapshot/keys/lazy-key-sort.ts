// `LazySortedKeys` sorts millions of keys that are stored in one buffer, but only as far as the
// caller reads them.
//
// It is an MSD (most significant digit first) radix sort. Related keys share long prefixes, so the
// common prefix of a partition is skipped, and the next three bytes divide it further. A partition
// is divided only when a position in it is requested, so the first keys, or the keys around one
// position, are available long before all keys are sorted:
//
//     requested position                ▼
//     partitions by three bytes         ├────┤├──────────────────────┤├───────────┤├────────────┤
//     partitions by three more bytes    ├┤├──┤

import { countWhile } from '../../../platform/count-while.js'

/** The start and end of each key in `bytes`, by key ID. */
export interface KeySpans {
  readonly bytes: Uint8Array
  readonly starts: Uint32Array
  readonly ends: Uint32Array
}

/**
 * A range of sorted positions that already holds the right keys, though not necessarily in order.
 */
interface Partition {
  readonly from: number
  readonly to: number
  /** The length of the prefix that all its keys are known to share. */
  readonly depth: number
  /**
   * The sub-partitions from left to right, omitting those with a single key. Undefined if the
   * partition has not been divided yet.
   */
  children?: readonly Partition[]
}

/** Up to this many keys, insertion sort is faster. */
const insertionSortMax = 16
const stepBytes = 3
/**
 * The exclusive upper limit for key IDs. Keys are sorted by a rank, a 53-bit number that leaves 27
 * bits for the ID. It consists of three key bytes (24 bits), how many of those bytes the key has (2
 * bits), and the key ID (27 bits).
 */
const idLimit = 2 ** 27

/** Called with the IDs of two equal keys, the lower ID first. */
type OnDuplicate = (earlier: number, later: number) => void

export class LazySortedKeys {
  readonly #ids: Uint32Array
  readonly #spans: KeySpans
  readonly #onDuplicate: OnDuplicate
  readonly #root: Partition

  /**
   * Sorts the key IDs from 0 to `count` - 1. The sort is stable. `onDuplicate` is called for each
   * two adjacent equal keys, from left to right, before they are returned.
   */
  constructor(count: number, spans: KeySpans, onDuplicate: OnDuplicate) {
    this.#ids = new Uint32Array(count)
    for (let at = 0; at < count; at++) this.#ids[at] = at
    this.#spans = spans
    this.#onDuplicate = onDuplicate
    this.#root = { from: 0, to: count, depth: 0 }
  }

  get length(): number {
    return this.#ids.length
  }

  /** Returns the key IDs at the sorted positions from `from` to `to`. */
  slice(from: number, to: number): Uint32Array {
    if (from < to) this.#sortRange(this.#root, from, to)
    return this.#ids.subarray(from, to)
  }

  #sortRange(partition: Partition, from: number, to: number): void {
    partition.children ??= this.#divide(partition)
    const firstOverlapping = countWhile(partition.children, (child) => child.to <= from)
    for (let at = firstOverlapping; ; at++) {
      const child = partition.children[at]
      if (child === undefined || child.from >= to) return
      this.#sortRange(child, from, to)
    }
  }

  #divide({ from, to, depth: knownLength }: Partition): Partition[] {
    const ids = this.#ids.subarray(from, to)
    if (ids.length <= insertionSortMax) {
      this.#insertionSort(ids, knownLength)
      return []
    }
    const depth = commonPrefixLength(ids, this.#spans, knownLength)
    const ranks = computeRanks(ids, this.#spans, depth).sort()
    const partitions: Partition[] = []
    let [start, digit] = [0, -1]
    for (let at = 0; at <= ranks.length; at++) {
      const rank = ranks[at] ?? -1
      const nextDigit = Math.floor(rank / idLimit)
      if (at < ranks.length) ids[at] = rank - nextDigit * idLimit
      if (nextDigit === digit) {
        // `digit % 4` is the number of bytes that the key has in this step. With fewer than
        // `stepBytes`, both keys end here and are equal.
        if (digit % 4 < stepBytes) this.#onDuplicate(ids[at - 1] as number, ids[at] as number)
        continue
      }
      const needsDividing = at - start > 1 && digit % 4 === stepBytes
      if (needsDividing)
        partitions.push({ from: from + start, to: from + at, depth: depth + stepBytes })
      start = at
      digit = nextDigit
    }
    return partitions
  }

  /** Sorts by insertion. `ids` must be ascending on entry. */
  #insertionSort(ids: Uint32Array, depth: number): void {
    for (let next = 1; next < ids.length; next++) {
      const id = ids[next] as number
      let at = next
      for (; at > 0; at--) {
        const previous = ids[at - 1] as number
        const order = compareKeys(previous, id, this.#spans, depth)
        if (order === 0) this.#onDuplicate(previous, id)
        if (order <= 0) break
        ids[at] = previous
      }
      ids[at] = id
    }
  }
}

/** Returns the length of the common prefix of the keys, which is at least `knownLength`. */
function commonPrefixLength(
  ids: Uint32Array,
  { bytes, starts, ends }: KeySpans,
  knownLength: number,
): number {
  const first = starts[ids[0] as number] as number
  let shared = (ends[ids[0] as number] as number) - first
  for (let at = 1; at < ids.length && shared > knownLength; at++) {
    const id = ids[at] as number
    const start = starts[id] as number
    const limit = Math.min(shared, (ends[id] as number) - start)
    shared = knownLength
    while (shared < limit && bytes[first + shared] === bytes[start + shared]) shared++
  }
  return shared
}

/**
 * Returns numbers that sort like the next three bytes of the keys. A key that ends earlier sorts
 * first.
 */
function computeRanks(ids: Uint32Array, { bytes, starts, ends }: KeySpans, depth: number) {
  const ranks = new Float64Array(ids.length)
  for (let i = 0; i < ids.length; i++) {
    const id = ids[i] as number
    const at = (starts[id] as number) + depth
    const byteCount = Math.min(stepBytes, (ends[id] as number) - at)
    let digit = byteCount
    if (byteCount > 0) digit |= (bytes[at] as number) << 18
    if (byteCount > 1) digit |= (bytes[at + 1] as number) << 10
    if (byteCount > 2) digit |= (bytes[at + 2] as number) << 2
    ranks[i] = digit * idLimit + id
  }
  return ranks
}

/**
 * Returns a negative number if key `a` sorts before key `b`. The first `depth` bytes are known to
 * be equal.
 */
function compareKeys(
  a: number,
  b: number,
  { bytes, starts, ends }: KeySpans,
  depth: number,
): number {
  const [startA, startB] = [starts[a] as number, starts[b] as number]
  const [sizeA, sizeB] = [(ends[a] as number) - startA, (ends[b] as number) - startB]
  const commonLength = Math.min(sizeA, sizeB)
  for (let at = depth; at < commonLength; at++) {
    const order = (bytes[startA + at] as number) - (bytes[startB + at] as number)
    if (order !== 0) return order
  }
  return sizeA - sizeB
}
