// `PasswordHasher` creates and verifies bcrypt hashes without blocking the server. It computes one
// hash at a time, for about a millisecond per turn of the event loop, so even a thousand concurrent
// logins delay only each other.

import { timingSafeEqual } from 'node:crypto'
// `nextTurn` is imported instead of using the global `setImmediate`, so that logins keep working in
// tests that use fake timers.
import { setImmediate as nextTurn } from 'node:timers/promises'
import { OperatingError } from '../../platform/operating-error.js'
import type { Random } from '../../platform/random.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import {
  type BcryptHash,
  bcryptSteps,
  costMax,
  costMin,
  formatHash,
  parseHash,
  passwordBytesMax,
  saltBytes,
} from './bcrypt.js'

/** etcd's default bcrypt cost. It also replaces a cost that is outside bcrypt's valid range. */
export const defaultCost = 10

/** This many queued hashes are about a minute and a half of work at the default cost. */
const defaultQueuedHashesMax = 1_000

/** Reports a password that is too long for bcrypt to hash in full. */
export class PasswordError extends OperatingError {
  readonly code = 'passwordTooLong'
}

/**
 * Decodes the field `hashedPassword` as strictly as Go does: padding is required, and only line
 * breaks are ignored. Returns undefined if the text is not valid base64.
 */
export function decodePasswordHash(base64: string): Buffer | undefined {
  const text = base64.replace(/[\r\n]/g, '')
  const isValid = text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text)
  return isValid ? Buffer.from(text, 'base64') : undefined
}

export class PasswordHasher {
  readonly #cost: number
  readonly #random: Random
  readonly #queuedHashesMax: number
  #queuedCount = 0
  #queueTail: Promise<unknown> = Promise.resolve()

  /** `cost` is the bcrypt cost. Each increment doubles the work needed to guess a password. */
  constructor(cost: number, random: Random, { queuedHashesMax = defaultQueuedHashesMax } = {}) {
    this.#cost = cost >= costMin && cost <= costMax ? cost : defaultCost
    this.#random = random
    this.#queuedHashesMax = queuedHashesMax
  }

  /**
   * Hashes a password with a random salt.
   * @throws PasswordError if the password is too long.
   * @throws EtcdError tooManyRequests if too many hashes are queued.
   */
  async hash(password: string): Promise<string> {
    const bytes = Buffer.from(password)
    if (bytes.length > passwordBytesMax) {
      throw new PasswordError(`bcrypt: password length exceeds ${passwordBytesMax} bytes`)
    }
    const params = this.#createHashParams()
    return formatHash({ ...params, digest: await this.#enqueue(() => bcryptSteps(bytes, params)) })
  }

  /**
   * Returns whether `password` matches `hash`. A malformed hash matches no password.
   * @throws EtcdError tooManyRequests if too many hashes are queued.
   */
  async matches(password: string, hash: string): Promise<boolean> {
    const expected = parseHash(hash)
    if (expected === undefined) return false
    const digest = await this.#enqueue(() => bcryptSteps(Buffer.from(password), expected))
    return timingSafeEqual(digest, expected.digest)
  }

  /**
   * Hashes a password synchronously. This is needed for log entries of etcd before 3.5, which
   * contain plaintext passwords, because applying an entry is synchronous.
   */
  hashSync(password: string): string {
    const params = this.#createHashParams()
    const steps = bcryptSteps(Buffer.from(password), params)
    for (;;) {
      const step = steps.next()
      if (step.done) return formatHash({ ...params, digest: step.value })
    }
  }

  /** Generates a password of 256 random bits, which is short enough for bcrypt to hash in full. */
  generate(): string {
    return this.#random.bytes(32).toString('base64url')
  }

  #createHashParams(): Omit<BcryptHash, 'digest'> {
    return { cost: this.#cost, salt: this.#random.bytes(saltBytes) }
  }

  #enqueue(createSteps: () => Generator<void, Buffer, void>): Promise<Buffer> {
    if (this.#queuedCount >= this.#queuedHashesMax)
      return Promise.reject(new EtcdError('tooManyRequests'))
    this.#queuedCount++
    const result = this.#queueTail
      .then(() => runSteps(createSteps()))
      .finally(() => this.#queuedCount--)
    // The caller receives any error through the returned promise.
    this.#queueTail = result.catch(() => {})
    return result
  }
}

async function runSteps(steps: Generator<void, Buffer, void>): Promise<Buffer> {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
    await nextTurn()
  }
}
