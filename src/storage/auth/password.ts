// `PasswordHasher` creates and verifies bcrypt hashes without blocking the server. It computes one
// hash at a time itself, so even a thousand concurrent logins delay only each other. Hashes that
// would have to wait go to worker threads, if it has any.

import { timingSafeEqual } from 'node:crypto'
import { OperatingError } from '../../platform/operating-error.js'
import type { Random } from '../../platform/random.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { costMax, costMin, formatHash, parseHash, passwordBytesMax, saltBytes } from './bcrypt.js'
import { bcryptEngine, type HashRequest } from './bcrypt-engine.js'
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

interface HashJob extends HashRequest {
  /** If it is aborted before the job starts, the hash is not computed. */
  readonly signal: AbortSignal | undefined
  resolve(hash: string): void
  reject(error: unknown): void
}

export class PasswordHasher {
  readonly #cost: number
  readonly #random: Random
  readonly #threads: readonly BcryptThread[]
  readonly #queuedHashesMax: number
  readonly #waiting: HashJob[] = []
  #queuedCount = 0
  #isHashingWithoutThread = false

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
    if (Buffer.byteLength(password) > passwordBytesMax) {
      throw new PasswordError(`bcrypt: password length exceeds ${passwordBytesMax} bytes`)
    }
    return await this.#enqueue(this.#createRequest(password))
  }

  /**
   * Returns whether `password` matches `hash`. A malformed hash matches no password.
   * @throws EtcdError tooManyRequests if too many hashes are queued.
   * @throws the reason of `signal` if it is aborted before the hash has started.
   */
  async matches(password: string, hash: string, signal?: AbortSignal): Promise<boolean> {
    const expected = parseHash(hash)
    if (expected === undefined) return false
    const { cost, salt } = expected
    const expectedHash = formatHash(expected)
    const request = { password: Buffer.from(password), cost, salt, expectedHash }
    const result = await this.#enqueue(request, signal)
    if (result.length !== expectedHash.length) return false
    return timingSafeEqual(Buffer.from(result), Buffer.from(expectedHash))
  }

  /**
   * Hashes a password synchronously. This is needed for log entries of etcd before 3.5, which
   * contain plaintext passwords, because applying an entry is synchronous.
   */
  hashSync(password: string): string {
    return bcryptEngine.hashSync(this.#createRequest(password))
  }

  /** Generates a password of 256 random bits, which is short enough for bcrypt to hash in full. */
  generate(): string {
    return this.#random.bytes(32).toString('base64url')
  }

  #createRequest(password: string): HashRequest {
    return {
      password: Buffer.from(password),
      cost: this.#cost,
      salt: this.#random.bytes(saltBytes),
    }
  }

  async #enqueue(request: HashRequest, signal?: AbortSignal): Promise<string> {
    if (this.#queuedCount >= this.#queuedHashesMax) throw new EtcdError('tooManyRequests')
    this.#queuedCount++
    return new Promise<string>((resolve, reject) => {
      this.#waiting.push({ ...request, signal, resolve, reject })
      this.#startWaitingJobs()
    }).finally(() => this.#queuedCount--)
  }

  /** Starts jobs in call order. A lone login needs no worker thread. */
  #startWaitingJobs(): void {
    for (let job = this.#waiting[0]; job !== undefined; job = this.#waiting[0]) {
      if (job.signal?.aborted) {
        this.#waiting.shift()
        job.reject(job.signal.reason)
        continue
      }
      const running = this.#isHashingWithoutThread
        ? this.#tryThread(job)
        : this.#runWithoutThread(job)
      if (running === undefined) return
      this.#waiting.shift()
      running.catch(job.reject).finally(() => this.#startWaitingJobs())
    }
  }

  async #runWithoutThread(job: HashJob): Promise<void> {
    this.#isHashingWithoutThread = true
    try {
      job.resolve(await bcryptEngine.hash(job))
    } finally {
      this.#isHashingWithoutThread = false
    }
  }

  #tryThread(job: HashJob): Promise<void> | undefined {
    const thread =
      job.cost >= threadCostMin ? this.#threads.find((each) => each.tryReserve()) : undefined
    return thread && this.#runOnThread(job, thread)
  }

  /** If the thread fails, the job returns to the head of the queue. */
  async #runOnThread(job: HashJob, thread: BcryptThread): Promise<void> {
    const hash = await thread.hash(job)
    if (hash === undefined) this.#waiting.unshift(job)
    else job.resolve(hash)
  }
}
