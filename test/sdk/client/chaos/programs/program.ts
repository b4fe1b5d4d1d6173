// `ChaosProgram` is one program of the client's chaos run. It uses every long-running feature of
// the client, handles errors as the manual advises, and records what it believes to be true.
import assert from 'node:assert/strict'
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import type { Cache, Etcd, Lock, Registration } from '../../../../../src/sdk/client/client.js'
import { eventually } from '../../../../support/servers/cluster.js'
import type { WriteOutcome } from '../records/write-record.js'
import { type Scene, sharedLock } from '../scene.js'
import { Reader } from './reader.js'

export const writePrefix = 'app/writes/'
const workerPrefix = 'app/workers/'
const election = 'app/leader'

/** The shortest TTL that etcd grants. A restore brings back old locks, which last this long. */
const ttl = '2s'
/** The pause between two runs of a task, which keeps the processor time of the run low. */
const taskIntervalMs = 300
const holdMs = 60
const sampleIntervalMs = 10

/** On a busy machine, any call can fail and any lease can expire, whatever the fault. */
const outageCodes = [
  'timeout',
  'connectionLost',
  'noLeader',
  'leaderChanged',
  'stopped',
  'timeoutDueToLeaderFail',
  'timeoutDueToConnectionLost',
  'leaseNotFound',
  'keyNotFound',
]

export class ChaosProgram implements AsyncDisposable {
  readonly name: string
  readonly etcd: Etcd
  reader: Reader | undefined
  readonly #scene: Scene
  readonly #stop = new AbortController()
  #cache: Cache | undefined
  #registration: Registration | undefined
  #observedLeader: string | undefined
  #lockedAtMs = 0
  #wroteAtMs = 0
  #writeCount = 0
  #loops: Promise<void>[] = []

  constructor(name: string, scene: Scene) {
    this.name = name
    this.#scene = scene
    this.etcd = scene.createClient()
  }

  async start(): Promise<void> {
    const { etcd, name } = this
    const scene = this.#scene
    const timeout = '60s'
    const onError = (error: unknown): void => this.#report('cache', error)
    this.#cache = await etcd.cache(scene.data.prefix, { onError, timeout })
    // On a busy machine, the lease can expire before the key is written.
    this.#registration = await eventually('a registration', () =>
      etcd.register(workerPrefix + name, 'here', { ttl, timeout }),
    )
    this.reader = new Reader(`the watch of ${name}`, { scene, etcd, ledger: scene.data })
    this.#loops = [
      this.#repeat('lock', () => this.#holdLock()),
      this.#repeat('election', () => this.#lead()),
      this.#repeat('observer', () => this.#observe()),
      this.#repeat('write', () => this.#writeNext()),
    ]
  }

  /** Waits until every feature works again and agrees with the store, whose keys are `data`. */
  async verify({ data, sinceMs }: { data: ReadonlyMap<string, unknown>; sinceMs: number }) {
    const scene = this.#scene
    const waitFor = (feature: string, isDone: () => boolean | Promise<boolean>) =>
      scene.journal.waitFor(`the ${feature} of ${this.name} to recover`, isDone)
    await this.reader?.verify()
    const marker = scene.data.history.at(-1)
    const cache = this.#cache
    assert(cache !== undefined && marker !== undefined)
    await waitFor('cache', () => cache.isConnected && cache.get(marker.key) === marker.value)
    const cached = new Map(cache)
    const wrongKeys = [...cached.keys(), ...data.keys()].filter(
      (key) => cached.get(key) !== data.get(key),
    )
    assert(isDeepStrictEqual(cached, data), `the cache of ${this.name} is wrong for ${wrongKeys}`)
    await waitFor('lock', () => this.#lockedAtMs > sinceMs)
    await waitFor('writes', () => this.#wroteAtMs > sinceMs)
    await waitFor('registration', async () => {
      if (!this.#registration?.isThere) return false
      return (await scene.readKeys(workerPrefix + this.name)).length === 1
    })
    await waitFor('observer', async () => {
      const [leader] = await scene.readKeys(`${election}/`)
      return leader !== undefined && leader.value === this.#observedLeader
    })
  }

  /** Calls `send` with a new key, and records the outcome that the client reports. */
  async write(send: (key: string) => Promise<unknown>): Promise<WriteOutcome> {
    const key = `${writePrefix}${this.name}/${++this.#writeCount}`
    const fromMs = performance.now()
    let error: unknown
    try {
      await send(key)
      this.#wroteAtMs = fromMs
    } catch (caught) {
      error = caught
      this.#report(`write of ${key}`, error)
    }
    const outcome = this.#scene.writes.add(key, { fromMs, error })
    this.#scene.journal.count(`writes ${outcome}`)
    return outcome
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort()
    await this.reader?.[Symbol.asyncDispose]()
    await this.etcd.close()
    await Promise.all(this.#loops)
  }

  #writeNext(): Promise<unknown> {
    const { etcd } = this
    const settings = { timeout: '1s', retry: this.#writeCount % 2 === 0 } as const
    const kind = this.#writeCount % 3
    return this.write((key) => {
      if (kind === 0) return etcd.put(key, '', settings)
      if (kind === 1) return etcd.update(key, () => '', settings)
      return etcd.transact((t) => t.put(key, ''), settings)
    })
  }

  async #holdLock(): Promise<void> {
    const { locks, journal } = this.#scene
    const lock = await this.etcd.lock(sharedLock, { ttl })
    const fromMs = performance.now()
    let toMs: number | undefined
    // The time is read first, so the lock was certainly held at `toMs`.
    for (let nowMs = fromMs; !lock.lost.aborted; nowMs = performance.now()) {
      toMs = nowMs
      if (nowMs > fromMs + holdMs) break
      await delay(sampleIntervalMs)
    }
    if (toMs !== undefined) {
      locks.add({ holder: this.name, kind: 'library', token: lock.revision, fromMs, toMs })
      journal.count('locks held by programs')
      this.#lockedAtMs = fromMs
    }
    await this.#release('lock', lock)
  }

  async #lead(): Promise<void> {
    const leadership = await this.etcd.elect(election, this.name, { ttl })
    const { lost } = leadership
    if (!lost.aborted) await new Promise((resolve) => lost.addEventListener('abort', resolve))
    await this.#release('election', leadership)
  }

  async #release(feature: string, lock: Lock): Promise<void> {
    if (lock.lost.aborted) this.#report(feature, lock.lost.reason)
    await lock.release()
  }

  async #observe(): Promise<void> {
    for await (const leader of this.etcd.observe(election)) this.#observedLeader = leader
    throw new Error('the iteration ended without an error')
  }

  async #repeat(feature: string, task: () => Promise<unknown>): Promise<void> {
    const { signal } = this.#stop
    while (!signal.aborted) {
      if (!this.#scene.isQuiet) await task().catch((error) => this.#report(feature, error))
      await delay(taskIntervalMs, undefined, { signal }).catch(() => {})
    }
  }

  #report(feature: string, error: unknown): void {
    if (this.#stop.signal.aborted) return
    this.#scene.journal.reportError(`the ${feature} of ${this.name}`, error, outageCodes)
  }
}
