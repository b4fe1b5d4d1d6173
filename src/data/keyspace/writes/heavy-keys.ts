// `HeavyKeys` finds the key that has most of the writes or bytes of a prefix, in bounded memory. It
// is the summary of Misra and Gries: when a new key finds no free entry, the same weight is taken
// from it and from all entries, until one has none left. A key with more than half of the total
// weight is therefore never lost, and its counts are too low by at most a ninth of that total.

export interface KeyWrites {
  /** A latin1 string, with one character for each byte. */
  readonly key: string
  readonly writes: number
  readonly bytes: number
}

interface Entry {
  readonly key: string
  writes: number
  bytes: number
  weight: number
}

const entryCountMax = 8

export class HeavyKeys {
  readonly #measure: 'writes' | 'bytes'
  #entries: Entry[] = []

  constructor(measure: 'writes' | 'bytes') {
    this.#measure = measure
  }

  add(added: KeyWrites, weight = added[this.#measure]): void {
    const { key, writes, bytes } = added
    const existing = this.#entries.find((entry) => entry.key === key)
    if (existing !== undefined) {
      existing.writes += writes
      existing.bytes += bytes
      existing.weight += weight
      return
    }
    this.#entries.push({ key, writes, bytes, weight })
    if (this.#entries.length <= entryCountMax) return
    const lightest = Math.min(...this.#entries.map((entry) => entry.weight))
    for (const entry of this.#entries) entry.weight -= lightest
    this.#entries = this.#entries.filter((entry) => entry.weight > 0)
  }

  addAll(other: HeavyKeys): void {
    for (const entry of other.#entries) this.add(entry, entry.weight)
  }

  /** Returns the key that has more than half of `total`. */
  majorityOf(total: number): KeyWrites | undefined {
    return this.#entries.find((entry) => 2 * entry[this.#measure] > total)
  }
}
