// `CacheProgress` tracks how current a `Cache` is: its revision, whether its watch is connected,
// and when etcd last confirmed it. A watch receives no responses while its keys do not change, so
// this class also sends progress requests to the server.
//
// A forward jump of the wall clock counts towards the age, because the machine may have slept. A
// response of the watch may be from before that sleep, so it removes the jump from the age only
// after the server has responded to a read that was sent since.

import type { Connection, Watch } from '../../connection/connection.js'
import type { CallOptions } from '../../connection/contracts/calls.js'
import type { Clock } from '../../platform/time/clock.js'
import { readClocks } from '../../platform/time/clock-jumps.js'
import { waitAtMost } from '../../platform/time/pause.js'

/** The interval at which the cache expects a response from etcd. */
export const heartbeatIntervalMs = 1000

/** etcd's gRPC proxy ignores progress requests, so the cache waits only this long. */
const progressTimeoutMs = 250

interface ProgressDeps {
  readonly connection: Connection
  readonly clock: Clock
  /** A key that the user may read. */
  readonly key: Buffer
  readonly call: CallOptions
  /** Returns the server's revision if the cached keys match the server's, otherwise undefined. */
  fetchMatchingRevision(): Promise<number | undefined>
}

export class CacheProgress {
  /** The current watch of the cache. */
  watch: Watch | undefined
  readonly #deps: ProgressDeps
  readonly #waiters = new Set<() => void>()
  #revision = 0
  /** `loaded` lasts from a complete read of the keys until the watch has been created. */
  #state: 'loaded' | 'watching' | 'disconnected' = 'disconnected'
  #confirmedAt: { readonly now: number; readonly jumpedMs: number }
  /** The sum of the forward jumps that precede all responses from now on. */
  #pastJumpedMs: number
  #isRequesting = false
  /** The time of the first progress request since the watch's last response. */
  #requestedAtMs: number | undefined

  constructor(deps: ProgressDeps) {
    this.#deps = deps
    this.#confirmedAt = readClocks(deps.clock)
    this.#pastJumpedMs = this.#confirmedAt.jumpedMs
  }

  get revision(): number {
    return this.#revision
  }

  get isConnected(): boolean {
    return this.#state !== 'disconnected'
  }

  /**
   * Whether the watch is running, which implies that the cluster still has the history from which
   * the cache was loaded.
   */
  get isWatching(): boolean {
    return this.#state === 'watching'
  }

  get ageMs(): number {
    const { now, jumpedMs } = readClocks(this.#deps.clock)
    return now - this.#confirmedAt.now + (jumpedMs - this.#confirmedAt.jumpedMs)
  }

  /** Records that all keys were loaded at `revision`, which may be lower after a restore. */
  reset(revision: number): void {
    this.#revision = revision
    this.#state = 'loaded'
    this.#resetAge()
  }

  advanceTo(revision: number): void {
    this.#revision = Math.max(this.#revision, revision)
    for (const wake of this.#waiters) wake()
  }

  /** Records a response that shows that the cache is still in sync with the cluster. */
  confirm(): void {
    this.#state = 'watching'
    this.#requestedAtMs = undefined
    this.#resetAge()
    for (const wake of this.#waiters) wake()
  }

  disconnect(): void {
    this.#state = 'disconnected'
    this.#pastJumpedMs = readClocks(this.#deps.clock).jumpedMs
  }

  /** Sends a progress request, and waits up to `ms` for any response. */
  async poll(ms: number, signal: AbortSignal | undefined): Promise<void> {
    let wake = (): void => {}
    const woken = new Promise<void>((resolve) => {
      wake = resolve
    })
    this.#waiters.add(wake)
    this.#request(() => this.#requestProgress())
    await waitAtMost(woken, { clock: this.#deps.clock, ms, signal }).catch(() => {})
    this.#waiters.delete(wake)
  }

  /**
   * Confirms the cache with a read if the watch is silent or the clock has jumped. etcd does not
   * respond to the progress requests of a watch until the cluster has reached its start revision,
   * and its proxy never does.
   */
  checkSilence(): void {
    if (!this.#needsConfirmation) return
    this.#request(async () => {
      const { connection, clock, key, call } = this.#deps
      const { jumpedMs } = readClocks(clock)
      const { header } = await connection.kv.range({ key, count_only: true }, call)
      this.#pastJumpedMs = Math.max(this.#pastJumpedMs, jumpedMs)
      if (!this.isWatching) return
      if (Number(header?.revision) === this.#revision) this.confirm()
      else if (this.#needsConfirmation) await this.#compareWithServer()
    })
  }

  get #needsConfirmation(): boolean {
    const hasJumped = readClocks(this.#deps.clock).jumpedMs > this.#confirmedAt.jumpedMs
    return hasJumped || this.ageMs >= 1.5 * heartbeatIntervalMs
  }

  #resetAge(): void {
    this.#confirmedAt = { now: this.#deps.clock.now(), jumpedMs: this.#pastJumpedMs }
  }

  /** Runs one request at a time. A failure only means that the cache is not confirmed. */
  #request(send: () => Promise<void>): void {
    if (this.#isRequesting || !this.isWatching) return
    this.#isRequesting = true
    const finish = (): void => {
      this.#isRequesting = false
    }
    send().then(finish, finish)
  }

  async #requestProgress(): Promise<void> {
    const bugs = await this.watch?.fetchServerBugs?.()
    // The progress notifications of an older server can arrive before earlier events or not at all.
    if (bugs?.withholdsProgress !== false) return this.#compareWithServer()
    this.#requestedAtMs ??= this.#deps.clock.now()
    const isOverdue = this.#deps.clock.now() - this.#requestedAtMs >= progressTimeoutMs
    return isOverdue ? this.#compareWithServer() : this.watch?.requestProgress()
  }

  /** Advances to the server's revision if the cached keys match the server's. */
  async #compareWithServer(): Promise<void> {
    this.#requestedAtMs = undefined
    const startRevision = this.#revision
    const revision = await this.#deps.fetchMatchingRevision()
    if (revision === undefined || revision < startRevision) return
    if (!this.isWatching || this.#revision !== startRevision) return
    this.advanceTo(revision)
    this.confirm()
  }
}
