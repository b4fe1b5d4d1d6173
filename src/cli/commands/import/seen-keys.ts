// seen-keys.ts: Bloom filters find keys that come twice, in three bytes a key. Each key sets some
// bits of a table. One whose bits were all set may have come before, or look so: among forty
// million keys, ten thousand do. A fuller table would confuse many more, so there is another one.
import { KeyHash } from '../../../data/snapshot/key-table.js'

/** 16 MB. */
const bits = 27
const bitsOfKey = 6
const keysMaxDefault = 5_000_000

export class SeenKeys {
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
    if (this.#count++ % this.#keysMax === 0) this.#tables.push(new Uint32Array(2 ** (bits - 5)))
    this.#hash.take(key, 0, key.length)
    const last = this.#tables.length - 1
    let wasThere = false
    for (let at = 0; at <= last; at++) {
      if (this.#isIn(this.#tables[at] as Uint32Array, at === last)) wasThere = true
    }
    return wasThere
  }

  #isIn(table: Uint32Array, isSet: boolean): boolean {
    const { high, low } = this.#hash
    let isThere = true
    for (let at = 0; at < bitsOfKey && (isThere || isSet); at++) {
      const bit = (high + at * (low | 1)) >>> (32 - bits)
      const [word, mask] = [bit >>> 5, 1 << (bit & 31)]
      const found = table[word] ?? 0
      if ((found & mask) === 0) isThere = false
      if (isSet) table[word] = found | mask
    }
    return isThere
  }
}
