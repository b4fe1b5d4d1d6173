// `PasswordHasher` creates and verifies bcrypt hashes without blocking the server. It computes one
// hash at a time on the event loop, for about a millisecond per turn, so even a thousand concurrent
// logins delay only each other. Hashes that would have to wait go to worker threads, if it has any.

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
  digestOf,
  formatHash,
  parseHash,
  passwordBytesMax,
  saltBytes,
  startKeySchedule,
} from './bcrypt.js'
import type { BcryptThread } from './bcrypt-thread.js'

/** etcd's default bcrypt cost. It also replaces a cost that is outside bcrypt's valid range. */
export const defaultCost = 10

/** This many queued hashes are over a minute of work for one core at the default cost. */
const defaultQueuedHashesMax = 1_000

/** A hash of a lower cost, such as the test server's, takes too little time to start a thread. */
const threadCostMin = 8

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

interface HasherOptions {
  threads?: readonly BcryptThread[]
  /** The limit for the hashes that are waiting or being computed. */
  queuedHashesMax?: number
}

interface HashJob extends Omit<BcryptHash, 'digest'> {
  password: Buffer
  resolve(digest: Buffer): void
  reject(error: unknown): void
}

export class PasswordHasher {
  readonly #cost: number
  readonly #random: Random
  readonly #threads: readonly BcryptThread[]
  readonly #queuedHashesMax: number
  readonly #waiting: HashJob[] = []
  #queuedCount = 0
  #isEventLoopHashing = false

  /** `cost` is the bcrypt cost. Each increment doubles the work needed to guess a password. */
  constructor(cost: number, random: Random, options: HasherOptions = {}) {
    this.#cost = cost >= costMin && cost <= costMax ? cost : defaultCost
    this.#random = random
    this.#threads = options.threads ?? []
    this.#queuedHashesMax = options.queuedHashesMax ?? defaultQueuedHashesMax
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
    return formatHash({ ...params, digest: await this.#enqueue(bytes, params) })
  }

  /**
   * Returns whether `password` matches `hash`. A malformed hash matches no password.
   * @throws EtcdError tooManyRequests if too many hashes are queued.
   */
  async matches(password: string, hash: string): Promise<boolean> {
    const expected = parseHash(hash)
    if (expected === undefined) return false
    const digest = await this.#enqueue(Buffer.from(password), expected)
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

  async #enqueue(password: Buffer, { cost, salt }: Omit<BcryptHash, 'digest'>): Promise<Buffer> {
    if (this.#queuedCount >= this.#queuedHashesMax) throw new EtcdError('tooManyRequests')
    this.#queuedCount++
    return new Promise<Buffer>((resolve, reject) => {
      this.#waiting.push({ password, cost, salt, resolve, reject })
      this.#startWaitingJobs()
    }).finally(() => this.#queuedCount--)
  }

  /** Starts jobs in call order. The event loop comes first, so a lone login needs no thread. */
  #startWaitingJobs(): void {
    for (let job = this.#waiting[0]; job !== undefined; job = this.#waiting[0]) {
      const running = this.#isEventLoopHashing ? this.#tryThread(job) : this.#runOnEventLoop(job)
      if (running === undefined) return
      this.#waiting.shift()
      running.catch(job.reject).finally(() => this.#startWaitingJobs())
    }
  }

  async #runOnEventLoop(job: HashJob): Promise<void> {
    this.#isEventLoopHashing = true
    try {
      job.resolve(await runSteps(bcryptSteps(job.password, job)))
    } finally {
      this.#isEventLoopHashing = false
    }
  }

  #tryThread(job: HashJob): Promise<void> | undefined {
    const thread =
      job.cost >= threadCostMin ? this.#threads.find((each) => each.tryReserve()) : undefined
    return thread && this.#runOnThread(job, thread)
  }

  /** If the thread fails, the job returns to the head of the queue. */
  async #runOnThread(job: HashJob, thread: BcryptThread): Promise<void> {
    const schedule = await runSteps(startKeySchedule(job.password, job.salt))
    const state = await thread.runRounds(schedule, 2 ** job.cost)
    if (state === undefined) this.#waiting.unshift(job)
    else job.resolve(digestOf(state))
  }
}

async function runSteps<T>(steps: Generator<void, T, void>): Promise<T> {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
    await nextTurn()
  }
}
