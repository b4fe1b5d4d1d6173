// sort-by-bytes.ts: millions of keys that stand in one buffer, in order as far as somebody asks.
//
// Keys that belong together begin alike. So what all keys of a part begin with is passed over, and
// the next three bytes part them further. That is done when a place in the part is asked for: the
// first keys, or the next name on a level, are known long before all keys are in order.
//
//     asked for         ▼
//     by three bytes    ├────┤├───────────────────────────┤├───────────┤├─────────────────┤
//     by three more     ├┤├──┤

/** Keys by their number: where each begins and ends. */
export interface KeySpans {
  readonly bytes: Uint8Array
  readonly starts: Uint32Array
  readonly ends: Uint32Array
}

/** Places with the keys that belong there. */
interface Partition {
  readonly from: number
  readonly to: number
  /** So many bytes of the keys are the same. */
  readonly depth: number
  /** From left to right, without those of one key; undefined: the keys are in no order yet. */
  children?: readonly Partition[]
}

/** So few are sorted faster one by one. */
const insertionSortMax = 16
const stepBytes = 3
/** Three bytes and how many of them the key has, behind that the number, in 53 bits. */
const idLimit = 2 ** 27

/** Told of two equal keys: the number of the first one is lower. */
type OnDuplicate = (earlier: number, later: number) => void

export class LazySortedKeys {
  readonly #ids: Uint32Array
  readonly #spans: KeySpans
  readonly #onDuplicate: OnDuplicate
  readonly #root: Partition

  /**
   * Of the numbers from 0 on. Those of equal keys stay in their order, and `onRepeat` is called for
   * each two of them that are neighbours, from left to right, before they are handed out.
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

  /** The numbers at these places, in the order of their keys. */
  slice(from: number, to: number): Uint32Array {
    if (from < to) this.#sortRange(this.#root, from, to)
    return this.#ids.subarray(from, to)
  }

  #sortRange(partition: Partition, from: number, to: number): void {
    partition.children ??= this.#divide(partition)
    for (let at = firstEndingAfter(partition.children, from); ; at++) {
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
        // Both keys end here.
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

  /** The numbers rise. */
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

/** Index of the first part that reaches behind the place. */
function firstEndingAfter(partitions: readonly Partition[], position: number): number {
  let [low, high] = [0, partitions.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((partitions[middle]?.to ?? 0) <= position) low = middle + 1
    else high = middle
  }
  return low
}

/** How many bytes all keys begin with alike, `known` at least. */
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

/** Numbers that sort as the next three bytes of the keys do. A key that ends comes first. */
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

/** Below 0: the key of `a` comes first. So many bytes are known to be equal. */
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
