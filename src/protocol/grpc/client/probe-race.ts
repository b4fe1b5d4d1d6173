// A race finds out whether a silent server is worse than the others. The same probe goes to that
// server, and while it has no response, to one rival after another:
//
//     silent server   |-- probe ------------------------------------ ...
//     first rival     |   one step   |-- connect, probe --|  one step  | lost
//
// The silent server loses only if a rival has served the probe, and it has not done so itself one
// step later. It always starts first, so servers that are equally distant or slow tie. Without a
// quorum no probe is served, and the race continues for as long as calls are waiting.
//
// While other responses arrive, that to the probe may be queued behind them on a slow link, so the
// race pauses. But a server without a quorum serves some calls too. The race therefore continues if
// the server has rejected the probe, or has responded to a later one that needs no quorum.
//
// If a response has stopped halfway, a probe on its connection would be queued behind the rest of
// it. The silent server then gets the probe on a new connection.
import { backoffMs } from '../../../platform/time/backoff.js'
import type { Clock, Timer } from '../../../platform/time/clock.js'
import { afterPendingInput } from '../../../platform/time/pending-input.js'
import type { Address } from '../address.js'
import type { ProbeRequest, ProbeResult, Probes } from './server-probe.js'

/** The shortest step. A busy server usually responds within two of them. */
const minStepMs = 125

/** The delays before a failed probe is sent again. They are short, because elections are. */
const probeBackoff = { minMs: 125, maxMs: 500 }

/** What a race needs of a `ClientSession`. */
export interface Contestant {
  readonly address: Address
  readonly roundTripMs: number | undefined
  readonly acceptsCalls: boolean
  readonly hasCapacity: boolean
  probe(request: ProbeRequest, signal?: AbortSignal): Promise<ProbeResult>
  pingNow(): void
  close(): void
}

/** The connections that a channel provides for a race. */
export interface Rivals<Connection> {
  readonly addresses: readonly Address[]
  /** Returns the connection that the channel already has to this address, if there is one. */
  find(address: Address): Connection | undefined
  open(address: Address): Connection
}

interface RaceDeps<Connection> {
  readonly clock: Clock
  readonly probes: Probes
  readonly rivals: Rivals<Connection>
  /** Whether the server has fallen silent after the beginning of a response. */
  readonly isWithinResponse: boolean
  hasWaitingCalls(): boolean
  /** Returns a number that grows while response data arrives, behind which a probe may queue. */
  getProgress(): number
  /** The server has served the probe. `response` is undefined if it has rejected it. */
  onServed(result: { response: Buffer | undefined; hasSeenElection: boolean }): void
  /** The server has lost. Returns whether the channel keeps the connection of the winner. */
  onLost(winner: Connection): boolean
  /** Follows each outcome, and also ends a race that has none. */
  onEnd(): void
}

export class Race<Connection extends Contestant> {
  readonly #own: Connection
  readonly #deps: RaceDeps<Connection>
  readonly #controller = new AbortController()
  /** The addresses that have not been probed yet, in the order in which the channel would try. */
  readonly #untried: Address[]
  /** The connections that were opened for this race. */
  readonly #opened = new Map<Address, Connection>()
  #winner: Connection | undefined
  #hasSeenElection = false
  /** Whether the silent server has rejected the probe. */
  #isRejected = false
  /** The later probe, whose response would be queued behind that to the first one. */
  #queueCheck: { hasResponse: boolean } | undefined
  #timer: Timer | undefined

  constructor(own: Connection, deps: RaceDeps<Connection>) {
    this.#own = own
    this.#deps = deps
    const { addresses } = deps.rivals
    const index = addresses.indexOf(own.address)
    this.#untried = [...addresses.slice(index + 1), ...addresses.slice(0, index)]
    this.#scheduleStep()
    void this.#probe(own.address)
  }

  get isWithinResponse(): boolean {
    return this.#deps.isWithinResponse
  }

  end(): void {
    if (this.#controller.signal.aborted) return
    this.#controller.abort()
    this.#timer?.cancel()
    for (const connection of this.#opened.values()) connection.close()
    this.#deps.onEnd()
  }

  /** Sends the probe to one address until it is served or the race has ended. */
  async #probe(address: Address, failureCount = 0): Promise<void> {
    const { probes, clock, onServed } = this.#deps
    const { signal } = this.#controller
    if (signal.aborted) return
    const connection = this.#connectionTo(address)
    const { error, response } = await connection.probe(probes.service, signal)
    if (signal.aborted) return
    const isOwn = address === this.#own.address
    if (isOwn && error !== undefined && probes.showsElection(error)) this.#hasSeenElection = true
    if (error !== undefined && !probes.isServed(error)) {
      if (isOwn) this.#isRejected = true
      const delayMs = backoffMs(probeBackoff, failureCount + 1)
      clock.after(delayMs, () => void this.#probe(address, failureCount + 1))
    } else if (isOwn) {
      this.end()
      onServed({ response, hasSeenElection: this.#hasSeenElection })
    } else if (this.#winner === undefined) {
      this.#winner = connection
      // A server that is as slow as the winner had nothing to queue at the time of the last check.
      this.#queueCheck = undefined
      this.#scheduleStep()
    }
  }

  /** A silent connection that is full says nothing about its server, so it is not used. */
  #connectionTo(address: Address): Connection {
    const { rivals } = this.#deps
    const isOwn = address === this.#own.address
    const existing = isOwn ? this.#own : rivals.find(address)
    if (existing?.hasCapacity && !(isOwn && this.isWithinResponse)) return existing
    const opened = this.#opened.get(address)
    if (opened?.acceptsCalls) return opened
    const connection = rivals.open(address)
    this.#opened.set(address, connection)
    return connection
  }

  #scheduleStep(): void {
    const { clock, getProgress } = this.#deps
    const progress = getProgress()
    // Once there is a winner, the silent server has already had time for a round trip.
    const roundTripMs = this.#winner === undefined ? (this.#own.roundTripMs ?? 0) : 0
    const stepMs = Math.max(minStepMs, 1.5 * roundTripMs)
    this.#timer?.cancel()
    const timer = clock.after(stepMs, () =>
      afterPendingInput(() => {
        if (timer !== this.#timer || this.#controller.signal.aborted) return
        this.#step({ isPaused: getProgress() !== progress && this.#mayBeQueued() })
      }),
    )
    this.#timer = timer
  }

  /** Returns whether other responses may be delaying that to the probe, and starts to find out. */
  #mayBeQueued(): boolean {
    if (this.#isRejected) return false
    if (this.#own.hasCapacity) this.#queueCheck ??= this.#startQueueCheck()
    return this.#queueCheck?.hasResponse !== true
  }

  #startQueueCheck(): { hasResponse: boolean } {
    const check = { hasResponse: false }
    void this.#own.probe(this.#deps.probes.term, this.#controller.signal).then(() => {
      check.hasResponse = true
    })
    return check
  }

  #step({ isPaused }: { isPaused: boolean }): void {
    const winner = this.#winner
    if (winner !== undefined && !isPaused) {
      if (this.#deps.onLost(winner)) this.#opened.delete(winner.address)
      this.end()
      return
    }
    const rival = isPaused ? undefined : this.#untried.shift()
    if (rival !== undefined) {
      // If the network has changed, every old connection is dead, and only a ping shows that.
      this.#own.pingNow()
      void this.#probe(rival)
    }
    if (rival !== undefined || this.#deps.hasWaitingCalls()) this.#scheduleStep()
    else this.end()
  }
}
