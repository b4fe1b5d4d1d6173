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
export interface Spans {
  readonly bytes: Uint8Array
  readonly starts: Uint32Array
  readonly ends: Uint32Array
}

/** Places with the keys that belong there. */
interface Part {
  readonly from: number
  readonly to: number
  /** So many bytes of the keys are the same. */
  readonly depth: number
  /** From left to right, without those of one key; undefined: the keys are in no order yet. */
  parts?: readonly Part[]
}

/** So few are sorted faster one by one. */
const fewMax = 16
const stepBytes = 3
/** Three bytes and how many of them the key has, behind that the number, in 53 bits. */
const numberEnd = 2 ** 27

/** Told of two equal keys: the number of the first one is lower. */
type OnRepeat = (earlier: number, later: number) => void

export class SortedKeys {
  readonly #numbers: Uint32Array
  readonly #spans: Spans
  readonly #onRepeat: OnRepeat
  readonly #all: Part

  /**
   * Of the numbers from 0 on. Those of equal keys stay in their order, and `onRepeat` is called for
   * each two of them that are neighbours, from left to right, before they are handed out.
   */
  constructor(count: number, spans: Spans, onRepeat: OnRepeat) {
    this.#numbers = new Uint32Array(count)
    for (let at = 0; at < count; at++) this.#numbers[at] = at
    this.#spans = spans
    this.#onRepeat = onRepeat
    this.#all = { from: 0, to: count, depth: 0 }
  }

  get length(): number {
    return this.#numbers.length
  }

  /** The numbers at these places, in the order of their keys. */
  slice(from: number, to: number): Uint32Array {
    if (from < to) this.#settle(this.#all, from, to)
    return this.#numbers.subarray(from, to)
  }

  #settle(part: Part, from: number, to: number): void {
    part.parts ??= this.#partsOf(part)
    for (let at = firstBehind(part.parts, from); ; at++) {
      const inner = part.parts[at]
      if (inner === undefined || inner.from >= to) return
      this.#settle(inner, from, to)
    }
  }

  #partsOf({ from, to, depth: known }: Part): Part[] {
    const numbers = this.#numbers.subarray(from, to)
    if (numbers.length <= fewMax) {
      this.#sortFew(numbers, known)
      return []
    }
    const depth = sharedBytes(numbers, this.#spans, known)
    const ranks = ranksOf(numbers, this.#spans, depth).sort()
    const parts: Part[] = []
    let [start, word] = [0, -1]
    for (let at = 0; at <= ranks.length; at++) {
      const rank = ranks[at] ?? -1
      const found = Math.floor(rank / numberEnd)
      if (at < ranks.length) numbers[at] = rank - found * numberEnd
      if (found === word) {
        // Both keys end here.
        if (word % 4 < stepBytes) this.#onRepeat(numbers[at - 1] as number, numbers[at] as number)
        continue
      }
      const isPart = at - start > 1 && word % 4 === stepBytes
      if (isPart) parts.push({ from: from + start, to: from + at, depth: depth + stepBytes })
      start = at
      word = found
    }
    return parts
  }

  /** The numbers rise. */
  #sortFew(numbers: Uint32Array, depth: number): void {
    for (let next = 1; next < numbers.length; next++) {
      const number = numbers[next] as number
      let at = next
      for (; at > 0; at--) {
        const before = numbers[at - 1] as number
        const order = difference(before, number, this.#spans, depth)
        if (order === 0) this.#onRepeat(before, number)
        if (order <= 0) break
        numbers[at] = before
      }
      numbers[at] = number
    }
  }
}

/** Index of the first part that reaches behind the place. */
function firstBehind(parts: readonly Part[], place: number): number {
  let [low, high] = [0, parts.length]
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((parts[middle]?.to ?? 0) <= place) low = middle + 1
    else high = middle
  }
  return low
}

/** How many bytes all keys begin with alike, `known` at least. */
function sharedBytes(numbers: Uint32Array, { bytes, starts, ends }: Spans, known: number): number {
  const first = starts[numbers[0] as number] as number
  let shared = (ends[numbers[0] as number] as number) - first
  for (let at = 1; at < numbers.length && shared > known; at++) {
    const number = numbers[at] as number
    const start = starts[number] as number
    const most = Math.min(shared, (ends[number] as number) - start)
    shared = known
    while (shared < most && bytes[first + shared] === bytes[start + shared]) shared++
  }
  return shared
}

/** Numbers that sort as the next three bytes of the keys do. A key that ends comes first. */
function ranksOf(numbers: Uint32Array, { bytes, starts, ends }: Spans, depth: number) {
  const ranks = new Float64Array(numbers.length)
  for (let i = 0; i < numbers.length; i++) {
    const number = numbers[i] as number
    const at = (starts[number] as number) + depth
    const left = Math.min(stepBytes, (ends[number] as number) - at)
    let word = left
    if (left > 0) word |= (bytes[at] as number) << 18
    if (left > 1) word |= (bytes[at + 1] as number) << 10
    if (left > 2) word |= (bytes[at + 2] as number) << 2
    ranks[i] = word * numberEnd + number
  }
  return ranks
}

/** Below 0: the key of `a` comes first. So many bytes are known to be equal. */
function difference(a: number, b: number, { bytes, starts, ends }: Spans, depth: number): number {
  const [startA, startB] = [starts[a] as number, starts[b] as number]
  const [sizeA, sizeB] = [(ends[a] as number) - startA, (ends[b] as number) - startB]
  const common = Math.min(sizeA, sizeB)
  for (let at = depth; at < common; at++) {
    const found = (bytes[startA + at] as number) - (bytes[startB + at] as number)
    if (found !== 0) return found
  }
  return sizeA - sizeB
}
