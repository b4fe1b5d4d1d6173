// `Dialer` establishes a working connection to one of several addresses and assigns it to waiting
// calls.
//
// A round tries the addresses in order. Each attempt starts shortly after the previous one, or
// immediately if that one has failed. The first connection to become ready is used and the others
// are closed. If all attempts fail, the round is repeated with exponential backoff, but only while
// a call is waiting.

import { GeneralError } from '../../../platform/operating-error.js'
import type { Random } from '../../../platform/random.js'
import type { Timer } from '../../../platform/time/clock.js'
import type { Address } from '../address.js'
import { closingError, RpcError, Status } from '../status.js'
import { dialBackoffMs } from './backoff.js'
import { ClientSession, type ClientSessionOptions, type SessionObserver } from './client-session.js'
import { DialError, type DialFault, toDialError } from './dial-error.js'
import { type AvoidOptions, Pool } from './pool.js'
import type { Rivals } from './probe-race.js'

/**
 * The delay between the attempts of a round. It is long enough for a healthy server on the other
 * side of the world to respond first.
 */
const staggerMs = 250

/** How long an attempt may take to receive the server's SETTINGS before it counts as failed. */
const dialTimeoutMs = 20_000

/**
 * A handshake of this length shows a distant server before its first response. A shorter one shows
 * nothing, because it may have ended at a local tunnel.
 */
const distantHandshakeMs = 200

/** The limit on waiting calls, each of which holds its request in memory. */
const maxWaitingCalls = 100_000

/**
 * The reason why an address failed, and whether the failure is permanent, so that retrying cannot
 * help.
 */
export interface DialDiagnosis {
  readonly error: Error
  readonly isPermanent: boolean
}

/** Investigates connection failures, and returns one diagnosis for each, in the same order. */
export type DialDiagnoser = (failures: readonly DialError[]) => Promise<readonly DialDiagnosis[]>

/** A call that is waiting for a connection. */
export interface WaitingCall {
  /**
   * Whether the call is eager: it is idempotent, so it may be sent before the peer's SETTINGS have
   * confirmed that it supports HTTP/2.
   */
  readonly isEager: boolean
  start(connection: ClientSession): void
  end(error: RpcError): void
}

export interface DialerOptions extends Omit<ClientSessionOptions, 'address' | 'rivals'> {
  /**
   * The addresses to try, at least one. The first to respond is used, and the others are fallbacks.
   */
  readonly addresses: readonly Address[]
  /** If true, calls after the first few are balanced round-robin across all addresses. */
  readonly isSpread: boolean
  /** If true, calls fail after the first established connection has been lost. */
  readonly isPinned?: boolean | undefined
  readonly random: Random
  /**
   * Called after each round in which all addresses failed, until the first successful connection.
   * Waiting calls fail if this function reports every failure as permanent. If it is not set, they
   * wait until their deadline.
   */
  readonly diagnose?: DialDiagnoser | undefined
  /** Returns a problem with the local TLS settings, which is added to the reason of a failure. */
  readonly getTlsProblem?: (() => string | undefined) | undefined
}

const pinnedConnectionLostError = (): RpcError =>
  new RpcError(Status.aborted, 'the connection to this server was lost', { unprocessed: true })

export class Dialer {
  #everConnected = false
  #isClosed = false
  #disconnectCount = 0
  #lossCount = 0
  #streamLimit: number | undefined
  readonly #options: DialerOptions
  readonly #waitingCalls = new Set<WaitingCall>()
  readonly #connections = new Set<ClientSession>() // All connections that are not closed.
  // The current round's attempts and their timeouts.
  readonly #attempts = new Map<ClientSession, Timer>()
  readonly #errors = new Map<Address, DialError>() // The last failure of each address.
  readonly #diagnoses = new Map<Address, { fault: DialFault; diagnosis: DialDiagnosis }>()
  readonly #failedConnections = new WeakMap<RpcError, ClientSession>()
  #isDiagnosing = false
  readonly #pool: Pool | undefined
  readonly #pooledConnections = new WeakSet<ClientSession>() // Those that are not the current one.
  readonly #rivals: Rivals<ClientSession>
  #untriedAddresses: Address[] = [] // The current round has yet to try these.
  #isRoundActive = false
  #currentConnection: ClientSession | undefined
  #lastConnection: ClientSession | undefined // The current one, or the one that was lost last.
  #firstAddressIndex = 0 // The index of the address that a round starts with.
  #failedRounds = 0
  #nextRoundAt = Number.NEGATIVE_INFINITY // In `clock.now()` time.
  #staggerTimer: Timer | undefined
  #backoffTimer: Timer | undefined
  readonly #closeCallbacks: (() => void)[] = []

  constructor(options: DialerOptions) {
    this.#options = options
    const { addresses, clock, isSpread } = options
    if (isSpread && addresses.length > 1) {
      this.#pool = new Pool({ addresses, clock, open: (address) => this.#openPooled(address) })
    }
    this.#rivals = {
      addresses,
      find: (address) => this.#pool?.find(address),
      open: (address) => this.#open(address),
    }
    this.#startRound()
  }

  get everConnected(): boolean {
    return this.#everConnected
  }

  get disconnectCount(): number {
    return this.#disconnectCount
  }

  get lossCount(): number {
    return this.#lossCount
  }

  get streamLimit(): number | undefined {
    return this.#streamLimit
  }

  get roundTripMs(): number | undefined {
    if (this.#lastConnection !== undefined) return this.#lastConnection.roundTripMs
    const handshakeMs = Math.max(...[...this.#attempts.keys()].map((it) => it.handshakeMs))
    return handshakeMs >= distantHandshakeMs ? handshakeMs : undefined
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  get currentConnection(): ClientSession | undefined {
    return this.#currentConnection
  }

  /**
   * An error with the last failure of each address, or undefined if none has failed since the last
   * successful connection.
   */
  get lastError(): Error | undefined {
    return this.#combineErrors(this.#errors)
  }

  /**
   * The error to report as the cause when a call times out before it is sent. It names the stream
   * limit if that was reached. Otherwise it is like `lastError`, but a pending DNS lookup also
   * counts as a failure, and if `diagnose` is set, so does any other attempt that is pending.
   */
  get timeoutCause(): Error | undefined {
    const current = this.#currentConnection
    if (current?.isAtStreamLimit) {
      const limit = `its limit of ${current.streamLimit} streams (--max-concurrent-streams)`
      return new GeneralError(
        `${current.name}: the request was not sent, because the connection has reached ${limit}`,
      )
    }
    const errors = new Map(this.#errors)
    for (const connection of this.#attempts.keys()) {
      const { address, isResolving } = connection
      const counts = isResolving || this.#options.diagnose !== undefined
      if (counts && !errors.has(address)) errors.set(address, this.#noResponseError(connection))
    }
    return this.#combineErrors(errors)
  }

  #combineErrors(failures: ReadonlyMap<Address, DialError>): Error | undefined {
    const errors = [...failures.values()].map(
      (failure) => this.#cachedDiagnosis(failure)?.error ?? failure,
    )
    if (errors.length <= 1) return errors[0]
    return new AggregateError(errors, errors.map((error) => error.message).join('; '))
  }

  /** Starts the call on a connection, either now or as soon as one is available. */
  schedule(call: WaitingCall): void {
    if (this.#isClosed) {
      call.end(closingError({ unprocessed: true }))
      return
    }
    // A connection can become unusable before its close event is emitted.
    if (this.#currentConnection?.acceptsCalls === false)
      this.#onConnectionLost(this.#currentConnection)
    if (this.#options.isPinned && this.#disconnectCount > 0) {
      call.end(pinnedConnectionLostError())
      return
    }
    const connection = this.#pool?.next() ?? this.#currentConnection
    if (this.#waitingCalls.size === 0 && connection?.hasCapacity === true) {
      call.start(connection)
      return
    }
    if (this.#waitingCalls.size >= maxWaitingCalls) {
      const details = `more than ${maxWaitingCalls} calls are waiting for a connection`
      call.end(new RpcError(Status.resourceExhausted, details, { unprocessed: true }))
      return
    }
    this.#waitingCalls.add(call)
    if (this.#currentConnection !== undefined) return // `onCapacity` will start the call.
    if (!this.#isRoundActive) this.#scheduleRound()
    else if (call.isEager) this.#startEagerCalls()
  }

  /** Removes a call that no longer waits for a connection. */
  unschedule(call: WaitingCall): void {
    this.#waitingCalls.delete(call)
    if (this.#waitingCalls.size === 0) this.#cancelBackoff()
  }

  /** Records the connection on which a call failed, for `switchAddress`. */
  recordFailure(error: RpcError, connection: ClientSession): void {
    this.#failedConnections.set(error, connection)
    // A proxy has lost its server. It gets more calls only if a new connection passes the probe.
    const { probePath, addresses } = this.#options
    const hasLostServer = error.origin === 'http' && error.code === Status.unavailable
    if (hasLostServer && probePath !== undefined && addresses.length > 1 && connection.wasReady)
      connection.drain()
  }

  /**
   * Directs later calls away from the server that caused `failure`, or else from the current one.
   * Many calls that fail on one server therefore cause only one switch.
   */
  switchAddress(failure?: RpcError, options?: AvoidOptions): void {
    const connection = failure ? this.#failedConnections.get(failure) : this.#currentConnection
    if (connection === undefined) return
    if (failure !== undefined) this.#pool?.avoid(connection.address, options)
    if (!this.#pool?.isBalancing) this.#switchFrom(connection)
  }

  /** Directs later calls to the next address. Calls in progress stay on `connection`. */
  #switchFrom(connection: ClientSession): void {
    const { addresses } = this.#options
    if (connection !== this.#currentConnection || addresses.length === 1) return
    this.#firstAddressIndex = (addresses.indexOf(connection.address) + 1) % addresses.length
    this.#releaseCurrent(connection)
    connection.drain()
  }

  #onLostRace(loser: ClientSession, winner: ClientSession): boolean {
    this.#pool?.avoid(loser.address)
    if (this.#pooledConnections.delete(loser)) {
      this.#disconnectCount++
      loser.drain()
    }
    if (loser !== this.#currentConnection) return false
    if (winner.state !== 'ready' || !winner.acceptsCalls) {
      this.#switchFrom(loser)
      return false
    }
    this.#disconnectCount++
    this.#firstAddressIndex = this.#options.addresses.indexOf(winner.address)
    this.#makeCurrent(winner)
    loser.drain()
    return true
  }

  #open(address: Address): ClientSession {
    const options = { ...this.#options, address, rivals: this.#rivals }
    const connection = new ClientSession(options, this.#observer)
    this.#connections.add(connection)
    return connection
  }

  #openPooled(address: Address): ClientSession {
    const connection = this.#open(address)
    this.#pooledConnections.add(connection)
    return connection
  }

  /** Fails all waiting calls, and resolves when every connection has closed. */
  close(): Promise<void> {
    this.#isClosed = true
    this.#endRound()
    this.#cancelBackoff()
    this.#currentConnection = undefined
    const calls = [...this.#waitingCalls]
    this.#waitingCalls.clear()
    for (const call of calls) call.end(closingError({ unprocessed: true }))
    for (const connection of this.#connections) connection.close()
    if (this.#connections.size === 0) return Promise.resolve()
    return new Promise((resolve) => {
      this.#closeCallbacks.push(resolve)
    })
  }

  #startRound(): void {
    const { addresses } = this.#options
    this.#isRoundActive = true
    this.#untriedAddresses = [
      ...addresses.slice(this.#firstAddressIndex),
      ...addresses.slice(0, this.#firstAddressIndex),
    ]
    this.#tryNext()
  }

  #tryNext(): void {
    this.#staggerTimer?.cancel()
    this.#staggerTimer = undefined
    const address = this.#untriedAddresses.shift()
    if (address === undefined) return
    const { clock } = this.#options
    // This timer is set first, so that it precedes the attempt's second DNS lookup after any stall.
    if (this.#untriedAddresses.length > 0) {
      this.#staggerTimer = clock.after(staggerMs, () => this.#tryNext())
    }
    const connection = this.#open(address)
    const timeout = clock.after(dialTimeoutMs, () =>
      connection.close(this.#noResponseError(connection)),
    )
    this.#attempts.set(connection, timeout)
  }

  readonly #observer: SessionObserver = {
    onOpen: () => this.#startEagerCalls(),
    onReady: (connection) => this.#onAttemptSucceeded(connection),
    // If no address has a server, the calls report the response of the last one.
    isLastResort: (connection) =>
      this.#untriedAddresses.length === 0 &&
      this.#attempts.size === 1 &&
      this.#attempts.has(connection),
    onCapacity: (connection) => {
      if (connection === this.#currentConnection || this.#attempts.has(connection))
        this.#startWaitingCalls(connection)
    },
    onDraining: (connection) => this.#onConnectionLost(connection),
    onLostRace: (connection, winner) => this.#onLostRace(connection, winner),
    onClosed: (connection, error) => {
      this.#connections.delete(connection)
      if (this.#attempts.has(connection)) this.#onAttemptFailed(connection, error)
      else this.#onConnectionLost(connection)
      this.#notifyIfAllClosed()
    },
  }

  #notifyIfAllClosed(): void {
    if (this.#connections.size > 0) return
    for (const resolve of this.#closeCallbacks.splice(0)) resolve()
  }

  /**
   * Starts the eager (idempotent) calls on a connection that is open but has not yet received the
   * peer's SETTINGS.
   */
  #startEagerCalls(): void {
    for (const connection of this.#attempts.keys()) {
      if (connection.state !== 'open' || !connection.acceptsCalls) continue
      this.#startWaitingCalls(connection)
      return
    }
  }

  /**
   * Starts waiting calls in order, for as long as the connection has capacity. A connection that is
   * not yet ready gets only eager calls.
   */
  #startWaitingCalls(connection: ClientSession): void {
    const isCurrent = connection === this.#currentConnection
    for (const call of this.#waitingCalls) {
      if (!isCurrent && !call.isEager) continue
      if (!connection.hasCapacity) return
      this.#waitingCalls.delete(call)
      call.start(connection)
    }
  }

  #onAttemptSucceeded(connection: ClientSession): void {
    const timeout = this.#attempts.get(connection)
    if (timeout === undefined) return
    timeout.cancel()
    this.#attempts.delete(connection)
    this.#endRound()
    this.#errors.clear()
    this.#everConnected = true
    this.#makeCurrent(connection)
  }

  #makeCurrent(connection: ClientSession): void {
    this.#pooledConnections.delete(connection)
    this.#streamLimit = connection.streamLimit
    this.#currentConnection = connection
    this.#lastConnection = connection
    this.#pool?.add(connection)
    this.#startWaitingCalls(connection)
  }

  #onAttemptFailed(connection: ClientSession, error: unknown): void {
    this.#attempts.get(connection)?.cancel()
    this.#attempts.delete(connection)
    const { tls, getTlsProblem } = this.#options
    const failure = toDialError(connection.address, error, {
      usesTls: tls !== undefined,
      hasConnected: this.#everConnected,
    })
    const problem = getTlsProblem?.()
    this.#errors.set(connection.address, problem ? failure.withNote(problem) : failure)
    if (this.#untriedAddresses.length > 0) {
      this.#tryNext()
      return
    }
    if (this.#attempts.size > 0) return
    this.#isRoundActive = false
    if (this.#everConnected) this.#lossCount++
    this.#backOff()
    if (this.#waitingCalls.size > 0) this.#scheduleRound()
    if (!this.#everConnected) void this.#diagnoseFailures()
  }

  #noResponseError({ address, isResolving, wasAccepted }: ClientSession): DialError {
    const usesTls = this.#options.tls !== undefined
    if (isResolving) {
      const reason = 'the DNS lookup timed out'
      return new DialError(address, { fault: 'noNameServer', reason, usesTls })
    }
    const fault = wasAccepted ? 'silent' : 'noAnswer'
    return new DialError(address, { fault, reason: 'does not respond', usesTls })
  }

  /**
   * Diagnoses new failures, and fails the waiting calls if all are permanent. This applies only
   * before the first successful connection, because a server that was reachable once may recover
   * from any error.
   */
  async #diagnoseFailures(): Promise<void> {
    const { addresses, diagnose } = this.#options
    if (diagnose === undefined || this.#isDiagnosing) return
    this.#isDiagnosing = true
    const failures = [...this.#errors.values()]
    const newFailures = failures.filter((failure) => this.#cachedDiagnosis(failure) === undefined)
    const diagnoses = await diagnose(newFailures)
    newFailures.forEach(({ address, fault }, index) => {
      const diagnosis = diagnoses[index]
      if (diagnosis !== undefined) this.#diagnoses.set(address, { fault, diagnosis })
    })
    this.#isDiagnosing = false
    if (this.#everConnected || this.#isClosed || failures.length < addresses.length) return
    if (failures.some((failure) => this.#cachedDiagnosis(failure)?.isPermanent !== true)) return
    const cause = this.lastError
    const calls = [...this.#waitingCalls]
    this.#waitingCalls.clear()
    this.#cancelBackoff()
    for (const call of calls) {
      const errorOptions = { cause, unprocessed: true }
      call.end(
        new RpcError(Status.failedPrecondition, 'none of the endpoints is usable', errorOptions),
      )
    }
  }

  /** Returns the cached diagnosis for this address, if it was made for the same kind of failure. */
  #cachedDiagnosis({ address, fault }: DialError): DialDiagnosis | undefined {
    const cached = this.#diagnoses.get(address)
    return cached?.fault === fault ? cached.diagnosis : undefined
  }

  #scheduleRound(): void {
    const { clock } = this.#options
    const delayMs = this.#nextRoundAt - clock.now()
    if (delayMs <= 0) {
      this.#startRound()
      return
    }
    if (this.#backoffTimer !== undefined) return
    this.#backoffTimer = clock.after(delayMs, () => {
      this.#backoffTimer = undefined
      this.#startRound()
    })
    // A call is waiting for this timer, so it must keep the process alive even if nothing else
    // does.
    this.#backoffTimer.hold?.()
  }

  #onConnectionLost(connection: ClientSession): void {
    if (connection === this.#currentConnection) {
      this.#lossCount++
      this.#releaseCurrent(connection)
    } else if (this.#pooledConnections.delete(connection) && connection.wasReady) {
      this.#lossCount++
      this.#disconnectCount++
    }
  }

  #releaseCurrent(connection: ClientSession): void {
    this.#currentConnection = undefined
    this.#disconnectCount++
    if (connection.wasUsed) this.#failedRounds = 0
    else this.#backOff() // A connection that never carried a call counts as a failure.
    if (this.#options.isPinned)
      for (const call of this.#waitingCalls) call.end(pinnedConnectionLostError())
    if (this.#waitingCalls.size > 0) this.#scheduleRound()
  }

  /** Records a failed round and computes when the next one may start. */
  #backOff(): void {
    const { clock, random } = this.#options
    this.#failedRounds++
    this.#nextRoundAt = clock.now() + dialBackoffMs(this.#failedRounds, random)
  }

  #endRound(): void {
    this.#isRoundActive = false
    this.#untriedAddresses = []
    this.#staggerTimer?.cancel()
    this.#staggerTimer = undefined
    for (const [connection, timeout] of this.#attempts) {
      timeout.cancel()
      connection.close()
    }
    this.#attempts.clear()
  }

  #cancelBackoff(): void {
    this.#backoffTimer?.cancel()
    this.#backoffTimer = undefined
  }
}
