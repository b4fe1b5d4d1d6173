// seen-keys.ts: Bloom filters find keys that come twice, in three bytes a key. Each key sets some
// bits of a table. One whose bits were all set may have come before, or look so: among forty
// million keys, ten thousand do. A fuller table would confuse many more, so there is another one.
import { KeyHash } from '../../../data/snapshot/key-table.js'

/** 16 MB. */
const indexBits = 27
const bitsPerKey = 6
const keysMaxDefault = 5_000_000

export class KeyBloomFilter {
  readonly #keysMax: number
  /** The last one takes the keys. */
  readonly #tables: Uint32Array[] = []
  #count = 0
  readonly #hash = new KeyHash()

  /** `keysMax`: of a table. */
  constructor(keysMax = keysMaxDefault) {
    this.#keysMax = keysMax
  }

  /** Whether the key may have come before. */
  add(key: Uint8Array): boolean {
    if (this.#count++ % this.#keysMax === 0)
      this.#tables.push(new Uint32Array(2 ** (indexBits - 5)))
    this.#hash.compute(key, 0, key.length)
    const lastIndex = this.#tables.length - 1
    let wasSeen = false
    for (let index = 0; index <= lastIndex; index++) {
      if (this.#probe(this.#tables[index] as Uint32Array, index === lastIndex)) wasSeen = true
    }
    return wasSeen
  }

  #probe(table: Uint32Array, shouldSet: boolean): boolean {
    const { high, low } = this.#hash
    let allBitsSet = true
    for (let index = 0; index < bitsPerKey && (allBitsSet || shouldSet); index++) {
      const bit = (high + index * (low | 1)) >>> (32 - indexBits)
      const [wordIndex, mask] = [bit >>> 5, 1 << (bit & 31)]
      const wordValue = table[wordIndex] ?? 0
      if ((wordValue & mask) === 0) allBitsSet = false
      if (shouldSet) table[wordIndex] = wordValue | mask
    }
    return allBitsSet
  }
}
