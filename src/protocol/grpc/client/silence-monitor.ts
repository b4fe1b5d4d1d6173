// `SilenceMonitor` observes the calls of one connection that wait for a response. Silence only
// starts a race (see `probe-race.ts`), because a slow server looks like a dead one. Calls are
// repeated on evidence alone:
//
//   evidence                          repeated                  on
//   the server has lost the race      every repeatable call     another server
//   the server is in a new term       every forwarded call      the same server
//
// A unary call is observed until its status arrives. Once its response has begun, it needs no
// quorum and may be large, so it is silent only while its connection receives no response data.
//
// One timer serves all calls, and it runs only while a call is observed.
import type { Clock, Timer } from '../../../platform/time/clock.js'
import { afterPendingInput } from '../../../platform/time/pending-input.js'
import { type Contestant, Race, type Rivals } from './probe-race.js'
import type { Probes } from './server-probe.js'

/** A race starts when a call has waited for both of these. */
const silence = { minMs: 300, roundTrips: 3 }

/** Chunks arrive far apart on a narrow link, so a pause must be this many times the longest one. */
const pauseFactor = 2

/** The time between two races, which limits the load that probes add to a slow cluster. */
const raceIntervalMs = 1000

/** A call that is waiting for a response. */
export interface PendingCall {
  /** Whether the server passes the call on to its leader, which may lose it. */
  readonly isForwarded: boolean
  /** Whether its status follows its response at once. A stream may pause for any time. */
  readonly isUnary: boolean
  /** Sends the call again, if that is allowed. */
  repeat(): void
  /** Reports that the server serves other calls, but not this one. */
  onOverdue(): void
}

interface MonitoredConnection extends Contestant {
  readonly wasReady: boolean
  recordRoundTrip(sentAtMs: number): void
}

interface SilenceMonitorDeps<Connection> {
  readonly clock: Clock
  readonly probes: Probes
  readonly rivals: Rivals<Connection>
  /** Directs later calls away from the loser, and returns whether they use `winner`. */
  onLostRace(winner: Connection): boolean
}

export class SilenceMonitor<Connection extends MonitoredConnection> {
  readonly #connection: Connection
  readonly #deps: SilenceMonitorDeps<Connection>
  /** The waiting calls, oldest first, with the `clock.now()` since which each has waited. */
  readonly #waitingCalls = new Map<PendingCall, number>()
  /** The unary calls whose response has begun. Only another server can help them. */
  readonly #receivingCalls = new Set<PendingCall>()
  /** When data last arrived while calls were receiving, and the longest pause in that data. */
  #arrival = { atMs: 0, longestPauseMs: 0 }
  #timer: Timer | undefined
  #race: Race<Connection> | undefined
  #nextRaceAtMs = Number.NEGATIVE_INFINITY
  #progress = 0
  /** The highest term in the server's responses, or 0 if it is unknown. */
  #term = 0

  constructor(connection: Connection, deps: SilenceMonitorDeps<Connection>) {
    this.#connection = connection
    this.#deps = deps
  }

  add(call: PendingCall): void {
    if (this.#waitingCalls.has(call)) return
    this.#waitingCalls.set(call, this.#deps.clock.now())
    this.#ensureTimer()
  }

  delete(call: PendingCall): void {
    this.#waitingCalls.delete(call)
    this.#receivingCalls.delete(call)
  }

  /** Reports that a part of a response message has arrived for `call`. */
  recordData(call: PendingCall, { isFirst }: { isFirst: boolean }): void {
    this.#progress++
    // This corrects the first measurement, which is too long if the server was busy at the time.
    const sinceMs = isFirst ? this.#waitingCalls.get(call) : undefined
    if (sinceMs !== undefined) this.#connection.recordRoundTrip(sinceMs)
    this.#waitingCalls.delete(call)
    const isObserved = call.isUnary && this.#deps.rivals.addresses.length > 1
    if (isObserved || this.#receivingCalls.size > 0) this.#recordArrival()
    if (isObserved) this.#receivingCalls.add(call)
  }

  #recordArrival(): void {
    const atMs = this.#deps.clock.now()
    const last = this.#arrival
    const longestPauseMs =
      this.#receivingCalls.size === 0 ? 0 : Math.max(last.longestPauseMs, atMs - last.atMs)
    this.#arrival = { atMs, longestPauseMs }
    if (this.#race?.isWithinResponse) this.#race.end()
    this.#ensureTimer()
  }

  /** Takes the term from a unary response. */
  recordResponse(response: Buffer): void {
    const lastTerm = this.#term
    this.#term = Math.max(lastTerm, this.#deps.probes.readTerm(response))
    if (lastTerm > 0 && this.#term > lastTerm) this.#repeatForwardedCalls()
  }

  stop(): void {
    this.#waitingCalls.clear()
    this.#receivingCalls.clear()
    this.#race?.end()
    this.#timer?.cancel()
  }

  #ensureTimer(): void {
    if (this.#timer === undefined && this.#race === undefined) this.#startTimer(silence.minMs)
  }

  #startTimer(delayMs: number): void {
    this.#timer = this.#deps.clock.after(delayMs, () => afterPendingInput(() => this.#check()))
  }

  #check(): void {
    this.#timer = undefined
    if (this.#waitingCalls.size === 0 && this.#receivingCalls.size === 0) return
    const { roundTripMs = 0, wasReady } = this.#connection
    const silenceMs = Math.max(silence.minMs, silence.roundTrips * roundTripMs)
    const [waitingSinceMs] = this.#waitingCalls.values()
    const isWithinResponse = waitingSinceMs === undefined
    const dueAtMs = isWithinResponse
      ? this.#arrival.atMs + Math.max(silenceMs, pauseFactor * this.#arrival.longestPauseMs)
      : waitingSinceMs + silenceMs
    const remainingMs = Math.max(dueAtMs, this.#nextRaceAtMs) - this.#deps.clock.now()
    // Until the connection is ready, the dialer tries the other addresses.
    if (!wasReady) this.#startTimer(silence.minMs)
    // A call that is added in the meantime may be due earlier.
    else if (remainingMs > 0) this.#startTimer(Math.min(remainingMs, silenceMs))
    else this.#race = this.#startRace({ isWithinResponse })
  }

  #startRace({ isWithinResponse }: { isWithinResponse: boolean }): Race<Connection> {
    const { clock, probes, rivals, onLostRace } = this.#deps
    // The loser of any other race may still be sending its responses, so those are not repeated.
    const getSilentCalls = (): PendingCall[] => [
      ...this.#waitingCalls.keys(),
      ...(isWithinResponse ? this.#receivingCalls : []),
    ]
    return new Race(this.#connection, {
      clock,
      probes,
      rivals,
      isWithinResponse,
      hasWaitingCalls: () => getSilentCalls().length > 0,
      getProgress: () => this.#progress,
      onServed: (result) => void this.#onServed(result),
      onLost: (winner) => {
        const isKept = onLostRace(winner)
        const calls = getSilentCalls()
        for (const call of calls) this.delete(call)
        for (const call of calls) call.repeat()
        return isKept
      },
      onEnd: () => {
        this.#race = undefined
        this.#nextRaceAtMs = clock.now() + raceIntervalMs
        this.#startTimer(raceIntervalMs)
      },
    })
  }

  async #onServed(result: {
    response: Buffer | undefined
    hasSeenElection: boolean
  }): Promise<void> {
    const calls = [...this.#waitingCalls.keys()]
    for (const call of calls) call.onOverdue()
    if (result.hasSeenElection) {
      // The next response has the new term, which must not repeat the calls a second time.
      this.#term = 0
      this.#repeatForwardedCalls()
    }
    let { response } = result
    if (!response && this.#connection.hasCapacity && calls.some((call) => call.isForwarded))
      response = (await this.#connection.probe(this.#deps.probes.term)).response
    if (response !== undefined) this.recordResponse(response)
  }

  #repeatForwardedCalls(): void {
    for (const call of [...this.#waitingCalls.keys()]) if (call.isForwarded) call.repeat()
  }
}
