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
// run other work in between. A caller can also run the rounds elsewhere, between
// `startKeySchedule` and `digestOf`.

import { createBlowfish, type KeySchedule, pArrayWords, stateWords } from './blowfish.js'

export const costMin = 4
export const costMax = 31
/** The maximum number of password bytes that bcrypt uses. It ignores any further bytes. */
export const passwordBytesMax = 72
export const saltBytes = 16

const digestBytes = 23
/** The number of key schedule rounds between two yields, which take about a millisecond. */
const roundsPerStep = 2 ** costMin
/**
 * How far the denominator `n` of the series in `arctanOfInverse` advances between two yields. `n`
 * grows by 2 per term, so the function yields every 256 terms, which take about a millisecond.
 */
const denominatorAdvancePerStep = 512n

const blowfish = /* @__PURE__ */ createBlowfish()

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
  const schedule = yield* startKeySchedule(password, salt)
  for (let round = 0; round < 2 ** cost; round += roundsPerStep) {
    blowfish.runRounds(schedule, roundsPerStep)
    yield
  }
  return digestOf(schedule.state)
}

/** Returns the key schedule before its first round. */
export function* startKeySchedule(
  password: Uint8Array,
  salt: Buffer,
): Generator<void, KeySchedule, void> {
  const state = (yield* initialState()).slice()
  const key = toWords(Buffer.concat([password, Buffer.alloc(1)]), pArrayWords)
  blowfish.expandKey(state, key, toWords(salt, stateWords))
  return { state, key, salt: toWords(salt, pArrayWords) }
}

/** Returns the digest, which is the magic text after each block has been encrypted 64 times. */
export function digestOf(state: Int32Array): Buffer {
  const text = Buffer.from('OrpheanBeholderScryDoubt')
  for (let at = 0; at < text.length; at += 8) {
    const block = toWords(text.subarray(at), 2)
    for (let iteration = 0; iteration < 64; iteration++) blowfish.encryptBlock(state, block)
    for (const [index, word] of block.entries()) text.writeInt32BE(word, at + index * 4)
  }
  return text.subarray(0, digestBytes)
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

/** Returns `count` big-endian words, repeating `bytes` as often as necessary. */
function toWords(bytes: Uint8Array, count: number): Int32Array {
  const buffer = Buffer.alloc(count * 4, bytes)
  return Int32Array.from({ length: count }, (_, index) => buffer.readInt32BE(index * 4))
}

let cachedInitialState: Int32Array | undefined

/**
 * Returns the initial P-array and S-boxes, which are the first 1042 words of the fractional part of
 * pi. They are computed on first use and then cached.
 */
function* initialState(): Generator<void, Int32Array, void> {
  if (cachedInitialState !== undefined) return cachedInitialState
  const digits = (yield* piFraction(stateWords * 32)).toString(16).padStart(stateWords * 8, '0')
  cachedInitialState = toWords(Buffer.from(digits, 'hex'), stateWords)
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
