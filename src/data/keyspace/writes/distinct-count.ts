// `DistinctCount` counts different keys in bounded memory. It keeps their hashes, and when it has
// too many, only those below a limit that is halved each time. The count is exact up to
// `hashCountMax` keys, and has a standard error of about 4% above that.

const hashCountMax = 1024

/** V8 stores integers of this size without an allocation. */
const hashBits = 30

export class DistinctCount {
  #hashes = new Set<number>()
  #limit = 2 ** hashBits

  get count(): number {
    return this.#hashes.size * (2 ** hashBits / this.#limit)
  }

  get isExact(): boolean {
    return this.#limit === 2 ** hashBits
  }

  /** Adds a key by its unsigned 32-bit hash. */
  add(hash: number): void {
    this.#insert(hash >>> (32 - hashBits))
  }

  addAll(other: DistinctCount): void {
    if (other.#limit < this.#limit) this.#lowerLimit(other.#limit)
    for (const hash of other.#hashes) this.#insert(hash)
  }

  #insert(hash: number): void {
    if (hash >= this.#limit) return
    this.#hashes.add(hash)
    while (this.#hashes.size > hashCountMax) this.#lowerLimit(this.#limit / 2)
  }

  #lowerLimit(limit: number): void {
    this.#limit = limit
    this.#hashes = new Set([...this.#hashes].filter((hash) => hash < limit))
  }
}
