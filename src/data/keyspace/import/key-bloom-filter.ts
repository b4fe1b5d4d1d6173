// `KeyBloomFilter` detects possible duplicate keys with about three bytes of memory per key. Each
// key sets a few bits in a table. If all of those bits were already set, the key is either a
// duplicate or a false positive (about 10,000 in 40 million keys). The false positive rate rises
// quickly as a table fills, so a new table is started whenever the current one holds `keysMax`
// keys.
import { KeyHash } from '../../snapshot/keys/key-table.js'

/** The width of an index into a table. Each table thus has 2^27 bits, which is 16 MB. */
const indexBits = 27
const bitsPerKey = 6
const keysMaxDefault = 5_000_000

export class KeyBloomFilter {
  readonly #keysMax: number
  /** The bit tables, oldest first. A key is looked up in all of them and added to the last one. */
  readonly #tables: Uint32Array[] = []
  #count = 0
  readonly #hash = new KeyHash()

  /** `keysMax` is the number of keys per table. */
  constructor(keysMax = keysMaxDefault) {
    this.#keysMax = keysMax
  }

  /** Adds `key` and returns whether it may have been added before. */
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

  /**
   * Returns whether all bits of the current hash were already set in `table`. With `shouldSet`, it
   * also sets them.
   */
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
