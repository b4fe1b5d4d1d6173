// This module implements bcrypt, the password hash that etcd stores ("A Future-Adaptable Password
// Scheme", Provos and Mazières, 1999). It is Blowfish with a deliberately expensive key schedule. A
// hash looks like this (without the space):
//
//     $2a$10$N9qo8uLOickgx2ZMRZoMye IjZAgcfl7p92ldGxad68LJZdL17lhWy
//      |   |  salt, 16 bytes         digest, 23 bytes
//      |   cost: 2^10 rounds
//      version; all versions in use are equivalent for passwords of up to 72 bytes
//
// One hash takes tens of milliseconds, which is too long to block a server's event loop. The
// computation is therefore a generator that yields about every millisecond, so that the caller can
// run other work in between.

export const costMin = 4
export const costMax = 31
/** The maximum number of password bytes that bcrypt uses. It ignores any further bytes. */
export const passwordBytesMax = 72
export const saltBytes = 16

const digestBytes = 23
/** The number of key schedule rounds between two yields, which take about a millisecond. */
const roundsPerStep = 16
/**
 * How far the denominator `n` of the series in `arctanOfInverse` advances between two yields. `n`
 * grows by 2 per term, so the function yields every 256 terms, which take about a millisecond.
 */
const denominatorAdvancePerStep = 512n
const pArrayWords = 18
const sBoxWords = 4 * 256

export interface BcryptHash {
  cost: number
  salt: Buffer
  digest: Buffer
}

/**
 * Computes the digest of a password, yielding periodically. `cost` must be between `costMin` and
 * `costMax`.
 */
export function* bcryptSteps(
  password: Uint8Array,
  { cost, salt }: Omit<BcryptHash, 'digest'>,
): Generator<void, Buffer, void> {
  const key = toWords(Buffer.concat([password, Buffer.alloc(1)]), pArrayWords)
  const saltWords = toWords(salt, pArrayWords)
  const cipher = new Blowfish(yield* initialState())
  cipher.expand(key, saltWords)
  const rounds = 2 ** cost
  for (let round = 0; round < rounds; round++) {
    cipher.expand(key, noSalt)
    cipher.expand(saltWords, noSalt)
    if (round % roundsPerStep === 0) yield
  }
  return cipher.digest()
}

/** Formats a hash in the `$2a$` form that etcd writes and reads. */
export function formatHash({ cost, salt, digest }: BcryptHash): string {
  const paddedCost = String(cost).padStart(2, '0')
  return `$2a$${paddedCost}$${encodeBcryptBase64(salt)}${encodeBcryptBase64(digest)}`
}

export function parseHash(text: string): BcryptHash | undefined {
  const [, digits, salt, digest] = hashPattern.exec(text) ?? []
  const cost = Number(digits)
  if (salt === undefined || digest === undefined || cost < costMin || cost > costMax) {
    return undefined
  }
  return {
    cost,
    salt: decodeBcryptBase64(salt).subarray(0, saltBytes),
    digest: decodeBcryptBase64(digest).subarray(0, digestBytes),
  }
}

const hashPattern = /^\$2[a-z]?\$(\d\d)\$([./A-Za-z0-9]{22})([./A-Za-z0-9]{31})$/

class Blowfish {
  readonly #p: Int32Array
  readonly #s: Int32Array
  #left = 0
  #right = 0

  constructor({ p, s }: BlowfishState) {
    this.#p = p.slice()
    this.#s = s.slice()
  }

  /** Mixes an 18-word key and a repeating 4-word salt into the cipher state. */
  expand(key: Int32Array, salt: Int32Array): void {
    const p = this.#p
    for (let i = 0; i < pArrayWords; i++) p[i] = wordAt(p, i) ^ wordAt(key, i)
    this.#left = 0
    this.#right = 0
    this.#refill(p, salt, 0)
    this.#refill(this.#s, salt, pArrayWords)
  }

  /**
   * Returns the digest, which is the three blocks of the magic text after each has been encrypted
   * 64 times.
   */
  digest(): Buffer {
    const out = Buffer.alloc(magicWords.length * 4)
    for (let i = 0; i < magicWords.length; i += 2) {
      this.#left = wordAt(magicWords, i)
      this.#right = wordAt(magicWords, i + 1)
      for (let iteration = 0; iteration < 64; iteration++) this.#encrypt()
      out.writeInt32BE(this.#left, i * 4)
      out.writeInt32BE(this.#right, i * 4 + 4)
    }
    return out.subarray(0, digestBytes)
  }

  /**
   * Overwrites `target`, two words at a time, with successive encryptions of the current 64-bit
   * block (`#left` and `#right`).
   */
  #refill(target: Int32Array, salt: Int32Array, offset: number): void {
    for (let i = 0; i < target.length; i += 2) {
      this.#left ^= wordAt(salt, (offset + i) & 3)
      this.#right ^= wordAt(salt, (offset + i + 1) & 3)
      this.#encrypt()
      target[i] = this.#left
      target[i + 1] = this.#right
    }
  }

  /** Encrypts the current block (`#left` and `#right`) in 16 rounds, two per loop iteration. */
  #encrypt(): void {
    const p = this.#p
    const s = this.#s
    let left = this.#left ^ wordAt(p, 0)
    let right = this.#right
    for (let i = 1; i <= 16; i += 2) {
      right ^= roundFunction(s, left) ^ wordAt(p, i)
      left ^= roundFunction(s, right) ^ wordAt(p, i + 1)
    }
    this.#left = right ^ wordAt(p, 17)
    this.#right = left
  }
}

/** Blowfish's round function F. */
function roundFunction(s: Int32Array, word: number): number {
  const sum = wordAt(s, word >>> 24) + wordAt(s, 256 | ((word >>> 16) & 255))
  return ((sum ^ wordAt(s, 512 | ((word >>> 8) & 255))) + wordAt(s, 768 | (word & 255))) | 0
}

/** Reads an array element. Every index in this module is in bounds by construction. */
function wordAt(array: Int32Array, index: number): number {
  return array[index] as number
}

const noSalt = new Int32Array(4)

/** Returns `count` big-endian words, repeating `bytes` as often as necessary. */
function toWords(bytes: Uint8Array, count: number): Int32Array {
  const buffer = Buffer.alloc(count * 4, bytes)
  return Int32Array.from({ length: count }, (_, index) => buffer.readInt32BE(index * 4))
}

const magicWords = toWords(Buffer.from('OrpheanBeholderScryDoubt'), 6)

interface BlowfishState {
  readonly p: Int32Array
  readonly s: Int32Array
}

let cachedInitialState: BlowfishState | undefined

/**
 * Returns the initial P-array and S-boxes, which are the first 1042 words of the fractional part of
 * pi. They are computed on first use and then cached.
 */
function* initialState(): Generator<void, BlowfishState, void> {
  if (cachedInitialState !== undefined) return cachedInitialState
  const count = pArrayWords + sBoxWords
  const fraction = yield* piFraction(count * 32)
  const piWords = toWords(Buffer.from(fraction.toString(16).padStart(count * 8, '0'), 'hex'), count)
  cachedInitialState = { p: piWords.subarray(0, pArrayWords), s: piWords.subarray(pArrayWords) }
  return cachedInitialState
}

/**
 * Computes the fractional part of pi in fixed point with guard bits, using Machin's formula (1706):
 * pi = 16 arctan(1/5) - 4 arctan(1/239).
 */
function* piFraction(bits: number): Generator<void, bigint, void> {
  const guardBits = 64n
  const one = 1n << (BigInt(bits) + guardBits)
  const arctanOfFifth = yield* arctanOfInverse(5n, one)
  const pi = 16n * arctanOfFifth - 4n * (yield* arctanOfInverse(239n, one))
  return (pi - 3n * one) >> guardBits
}

/** Computes arctan(1/x) in fixed point, from the series 1/x - 1/(3x³) + 1/(5x⁵) - ... */
function* arctanOfInverse(x: bigint, one: bigint): Generator<void, bigint, void> {
  let sum = 0n
  let power = one / x
  for (let n = 1n; power > 0n; n += 2n) {
    sum += n % 4n === 1n ? power / n : -power / n
    power /= x * x
    if (n % denominatorAdvancePerStep === 1n) yield
  }
  return sum
}

/** bcrypt has its own base64 variant, with different digits in a different order and no padding. */
const bcryptAlphabet = './ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789'
const standardAlphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/'

function encodeBcryptBase64(bytes: Buffer): string {
  return translateAlphabet(
    bytes.toString('base64').replaceAll('=', ''),
    standardAlphabet,
    bcryptAlphabet,
  )
}

function decodeBcryptBase64(text: string): Buffer {
  return Buffer.from(translateAlphabet(text, bcryptAlphabet, standardAlphabet), 'base64')
}

function translateAlphabet(text: string, from: string, to: string): string {
  return text.replace(/./g, (digit) => to[from.indexOf(digit)] ?? '')
}
