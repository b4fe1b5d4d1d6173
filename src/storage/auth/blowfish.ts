// This module has the parts of Blowfish that bcrypt needs. A state of the cipher is one array: the
// 18 words of the P-array, followed by four S-boxes of 256 words.

export const pArrayWords = 18
export const stateWords = pArrayWords + 4 * 256

/** bcrypt's key schedule in progress. `key` and `salt` are repeated to the size of the P-array. */
export interface KeySchedule {
  readonly state: Int32Array
  readonly key: Int32Array
  readonly salt: Int32Array
}

interface Blowfish {
  /** Mixes `key` into the P-array, and then replaces the state with the encryption of `salt`. */
  expandKey(state: Int32Array, key: Int32Array, salt: Int32Array): void
  /** Advances the key schedule by `count` rounds. Nearly all of bcrypt's time is spent here. */
  runRounds(schedule: KeySchedule, count: number): void
  /** Encrypts a block of two words in place. */
  encryptBlock(state: Int32Array, block: Int32Array): void
}

/**
 * Returns the cipher's operations. Call it once in each thread, because V8 treats the arrays as
 * constants only while there is a single instance.
 *
 * Worker threads run the source text of this function, because a bundled program has no file that a
 * thread could load. It may therefore use only JavaScript's globals. Its inner functions must be
 * methods, because tsx and other tools wrap other functions in a helper of their own.
 */
export function createBlowfish(): Blowfish {
  // Each operation works on a copy of its state, because lookups in constant arrays take an eighth
  // less time. Every index is in bounds by construction.
  const current = new Int32Array(18 + 4 * 256)
  const s0 = current.subarray(18)
  const s1 = s0.subarray(256)
  const s2 = s1.subarray(256)
  const s3 = s2.subarray(256)
  const zeros = new Int32Array(current.length)

  const cipher = {
    /** Blowfish's round function F. */
    f(word: number): number {
      const sum = (s0[word >>> 24] as number) + (s1[(word >>> 16) & 255] as number)
      return ((sum ^ (s2[(word >>> 8) & 255] as number)) + (s3[word & 255] as number)) | 0
    },

    /**
     * Encrypts `input` into `output` in CBC mode, with an IV of zero. If `output` is `current`,
     * each block changes the cipher for the next one.
     */
    encryptCbc(input: Int32Array, output: Int32Array): void {
      let left = 0
      let right = 0
      for (let at = 0; at < input.length; at += 2) {
        left ^= (input[at] as number) ^ (current[0] as number)
        right ^= input[at + 1] as number
        // F comes last, so that only one operation waits for its lookups.
        for (let i = 1; i <= 16; i += 2) {
          right = right ^ (current[i] as number) ^ cipher.f(left)
          left = left ^ (current[i + 1] as number) ^ cipher.f(right)
        }
        const swapped = right ^ (current[17] as number)
        right = left
        left = swapped
        output[at] = left
        output[at + 1] = right
      }
    },
  }

  return {
    expandKey(state, key, salt) {
      current.set(state)
      for (let i = 0; i < key.length; i++) current[i] = (state[i] as number) ^ (key[i] as number)
      cipher.encryptCbc(salt, current)
      state.set(current)
    },
    runRounds({ state, key, salt }, count) {
      for (let round = 0; round < count; round++) {
        this.expandKey(state, key, zeros)
        this.expandKey(state, salt, zeros)
      }
    },
    encryptBlock(state, block) {
      current.set(state)
      cipher.encryptCbc(block, block)
    },
  }
}
