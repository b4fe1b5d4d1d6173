// `KeyFilter` is a Bloom filter with one hash and a fixed size. Most changes concern keys that are
// not deleted, and it rejects those without creating a string or an object for them.
import { KeyHash } from '../../snapshot/keys/key-table.js'

/** The filter has 2^23 bits, or 1 MB. With 700,000 keys, 8% of all other keys pass it too. */
const indexBits = 23

export class KeyFilter {
  readonly #bits = new Uint8Array(2 ** indexBits / 8)
  readonly #hash = new KeyHash()

  /** Adds the key that is stored in `bytes` from `start` to `end`. */
  add(bytes: Uint8Array, start: number, end: number): void {
    const bit = this.#bitOf(bytes, start, end)
    this.#bits[bit >>> 3] = (this.#bits[bit >>> 3] ?? 0) | (1 << (bit & 7))
  }

  clear(): void {
    this.#bits.fill(0)
  }

  mayHave(bytes: Uint8Array, start: number, end: number): boolean {
    const bit = this.#bitOf(bytes, start, end)
    return ((this.#bits[bit >>> 3] ?? 0) & (1 << (bit & 7))) !== 0
  }

  #bitOf(bytes: Uint8Array, start: number, end: number): number {
    this.#hash.compute(bytes, start, end)
    return this.#hash.high >>> (32 - indexBits)
  }
}
