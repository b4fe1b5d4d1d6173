// password.ts: makes and checks hashes of passwords beside everything else that a server does.
// One hash is worked on at a time, a millisecond of it in a turn of the event loop, so that neither
// a login nor a thousand of them hold up anybody but each other.
import { timingSafeEqual } from 'node:crypto'
// Not the global one: a test that stops time must not stop logins.
import { setImmediate as nextTurn } from 'node:timers/promises'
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

/** As etcd; also in the place of one that bcrypt does not know. */
export const defaultCost = 10

/** Hashes that may wait: about a minute and a half of work at the default cost. */
const queuedHashesMax = 1_000

/** A password that cannot be hashed as a whole. */
export class PasswordError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'PasswordError'
  }
}

export class PasswordHasher {
  readonly #cost: number
  readonly #random: Random
  #queuedCount = 0
  #queueTail: Promise<unknown> = Promise.resolve()

  /** `cost`: each step doubles the work of a guess. */
  constructor(cost: number, random: Random) {
    this.#cost = cost >= costMin && cost <= costMax ? cost : defaultCost
    this.#random = random
  }

  /** @throws PasswordError when it is too long, EtcdError tooManyRequests */
  async hash(password: string): Promise<string> {
    const bytes = Buffer.from(password)
    if (bytes.length > passwordBytesMax) {
      throw new PasswordError(`bcrypt: password length exceeds ${passwordBytesMax} bytes`)
    }
    const params = this.#newHashParams()
    return formatHash({ ...params, digest: await this.#enqueue(() => bcryptSteps(bytes, params)) })
  }

  /** False also for a hash that no password has. @throws EtcdError tooManyRequests */
  async matches(password: string, hash: string): Promise<boolean> {
    const expected = parseHash(hash)
    if (expected === undefined) return false
    const digest = await this.#enqueue(() => bcryptSteps(Buffer.from(password), expected))
    return timingSafeEqual(digest, expected.digest)
  }

  /** In one piece, for the application of old log entries, which cannot wait. */
  hashSync(password: string): string {
    const params = this.#newHashParams()
    const steps = bcryptSteps(Buffer.from(password), params)
    for (;;) {
      const step = steps.next()
      if (step.done) return formatHash({ ...params, digest: step.value })
    }
  }

  #newHashParams(): Omit<BcryptHash, 'digest'> {
    return { cost: this.#cost, salt: this.#random.bytes(saltBytes) }
  }

  #enqueue(createSteps: () => Generator<void, Buffer, void>): Promise<Buffer> {
    if (this.#queuedCount >= queuedHashesMax)
      return Promise.reject(new EtcdError('tooManyRequests'))
    this.#queuedCount++
    const result = this.#queueTail
      .then(() => runSteps(createSteps()))
      .finally(() => this.#queuedCount--)
    this.#queueTail = result.catch(() => {}) // whoever asked is told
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
