// `ChaosProgram` is one program of the client's chaos run. It uses every long-running feature of
// the client, handles errors as the manual advises, and exposes what it believes to be true.
import { setTimeout as delay } from 'node:timers/promises'
import {
  type Cache,
  ConnectionError,
  Etcd,
  EtcdError,
  type EtcdOptions,
  type Registration,
  TimeoutError,
} from '../../../src/sdk/client/client.js'

export const dataPrefix = 'app/data/'
export const workerPrefix = 'app/workers/'

/** The shortest TTL that etcd grants. A restore brings back old locks, which last this long. */
const ttl = '2s'
const restartDelayMs = 50

/** The errors that the faults of the run can cause. A failed login may surface in any call. */
const expectedCodes: ReadonlySet<string> = new Set([
  'authFailed',
  'permissionDenied',
  'historyChanged',
  'compacted',
  'futureRevision',
  'timeout',
  'connectionLost',
])

export class ChaosProgram {
  readonly name: string
  /** The data as a plain watch has reported it. */
  readonly watched = new Map<string, string>()
  /** The number of errors that the client has reported, by code. */
  readonly errorCounts = new Map<string, number>()
  /** Errors that no fault explains. */
  readonly unexpectedErrors: unknown[] = []
  lockCount = 0
  observedLeader: string | undefined
  cache: Cache | undefined
  registration: Registration | undefined
  readonly #etcd: Etcd
  #isClosed = false
  #loops: Promise<void>[] = []

  constructor(name: string, options: EtcdOptions) {
    this.name = name
    this.#etcd = new Etcd(options)
  }

  async start(): Promise<void> {
    const etcd = this.#etcd
    this.cache = await etcd.cache(dataPrefix, { onError: (error) => this.#record(error) })
    this.registration = await etcd.register(workerPrefix + this.name, 'here', { ttl })
    const tasks = [this.#watch, this.#takeLock, this.#lead, this.#observe]
    this.#loops = tasks.map((task) => this.#repeat(task))
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#etcd.close()
    await Promise.all(this.#loops)
  }

  readonly #watch = async (): Promise<void> => {
    this.watched.clear()
    for await (const { type, key, value } of this.#etcd.watch(dataPrefix, { initial: true })) {
      if (type === 'put') this.watched.set(key, value)
      else this.watched.delete(key)
    }
  }

  readonly #takeLock = async (): Promise<void> => {
    await using lock = await this.#etcd.lock('app/lock', { ttl })
    this.lockCount++
    await delay(restartDelayMs, undefined, { signal: lock.lost }).catch(() => {})
  }

  readonly #lead = async (): Promise<void> => {
    await using leadership = await this.#etcd.elect('app/leader', this.name, { ttl })
    const { lost } = leadership
    if (!lost.aborted) await new Promise((resolve) => lost.addEventListener('abort', resolve))
  }

  readonly #observe = async (): Promise<void> => {
    for await (const leader of this.#etcd.observe('app/leader')) this.observedLeader = leader
  }

  async #repeat(task: () => Promise<void>): Promise<void> {
    while (!this.#isClosed) {
      await task().catch((error) => this.#record(error))
      await delay(restartDelayMs)
    }
  }

  #record(error: unknown): void {
    if (this.#isClosed) return
    const isOfClient =
      error instanceof EtcdError ||
      error instanceof TimeoutError ||
      error instanceof ConnectionError
    if (isOfClient && expectedCodes.has(error.code)) {
      this.errorCounts.set(error.code, (this.errorCounts.get(error.code) ?? 0) + 1)
    } else this.unexpectedErrors.push(error)
  }
}
