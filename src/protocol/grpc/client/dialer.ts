// dialer.ts: finds, among several addresses, one connection that works, and gives it to the calls
// that wait for one.
//
// A round tries the addresses in turn, the next one a moment after the last, or at once when the
// last failed; the first that answers in HTTP/2 wins and the others are dropped. A round in which
// all failed is repeated after a growing pause, for as long as a call waits. Nothing is dialed
// for nobody.
import type { Timer } from '../../../platform/clock.js'
import type { Random } from '../../../platform/random.js'
import type { Address } from '../address.js'
import { closingError, RpcError, Status } from '../status.js'
import { backoffMs } from './backoff.js'
import { ClientSession, type ClientSessionOptions, type SessionObserver } from './client-session.js'
import { DialError, type DialFault, toDialError } from './dial-error.js'
import { Pool } from './pool.js'

/** A healthy server on the other side of the world still answers first. */
const staggerMs = 250

/** How long one address may take to show that it speaks HTTP/2 before it counts as failed. */
const dialTimeoutMs = 20_000

/** Calls that wait hold their request in memory. */
const maxWaitingCalls = 100_000

/** Why an address failed, and whether it will go on to, however long one waits. */
export interface DialDiagnosis {
  readonly error: Error
  readonly isPermanent: boolean
}

/** Looks closer at failures, and answers for each of them. */
export type DialDiagnoser = (failures: readonly DialError[]) => Promise<readonly DialDiagnosis[]>

/** A call in search of a connection. */
export interface WaitingCall {
  /** May be sent before the peer has shown that it speaks HTTP/2. */
  readonly isEager: boolean
  start(connection: ClientSession): void
  end(error: RpcError): void
}

export interface DialerOptions extends Omit<ClientSessionOptions, 'address' | 'hasOtherAddresses'> {
  /** At least one. The first that answers is used; the others stand by. */
  readonly addresses: readonly Address[]
  /** Many calls go to all addresses in turn. */
  readonly isSpread: boolean
  readonly random: Random
  /**
   * Asked after each round in which all addresses failed, until one answers. Calls that wait end
   * when it sees no hope for any of them. Absent: they wait until their deadline.
   */
  readonly diagnose?: DialDiagnoser | undefined
}

export class Dialer {
  everConnected = false
  isClosed = false
  readonly #options: DialerOptions
  readonly #waitingCalls = new Set<WaitingCall>()
  readonly #connections = new Set<ClientSession>() // all that are not closed
  readonly #attempts = new Map<ClientSession, Timer>() // those of the round, with their time limits
  readonly #errors = new Map<Address, DialError>() // the last failure of each address
  readonly #diagnoses = new Map<Address, { fault: DialFault; diagnosis: DialDiagnosis }>()
  #isDiagnosing = false
  readonly #pool: Pool | undefined
  #untriedAddresses: Address[] = [] // of the round
  #isRoundActive = false
  current: ClientSession | undefined
  #firstAddressIndex = 0 // index of the address that a round begins with
  #failedRounds = 0
  #nextRoundAt = Number.NEGATIVE_INFINITY // when the next round may begin, on the clock
  #staggerTimer: Timer | undefined
  #backoffTimer: Timer | undefined
  readonly #closeCallbacks: (() => void)[] = []

  constructor(options: DialerOptions) {
    this.#options = options
    const { addresses, clock, isSpread } = options
    if (isSpread && addresses.length > 1) {
      this.#pool = new Pool({ addresses, clock, open: (address) => this.#openPooled(address) })
    }
    this.#startRound()
  }

  /** Why nothing can be reached, one reason an address; undefined when nothing failed yet. */
  get lastError(): Error | undefined {
    return this.#combineErrors(this.#errors)
  }

  /**
   * The same for a call that gives up. Where somebody judges failures, an address that has not
   * answered yet is one, too.
   */
  get timeoutCause(): Error | undefined {
    if (this.#options.diagnose === undefined) return this.lastError
    const errors = new Map(this.#errors)
    for (const connection of this.#attempts.keys()) {
      const { address } = connection
      if (!errors.has(address)) errors.set(address, this.#noResponseError(connection))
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

  /** Starts the call on a connection, now or when there is one. */
  schedule(call: WaitingCall): void {
    if (this.isClosed) {
      call.end(closingError({ unprocessed: true }))
      return
    }
    // A connection may be gone before its close event says so.
    if (this.current?.acceptsCalls === false) this.#onConnectionLost(this.current)
    const connection = this.#pool?.next() ?? this.current
    if (this.#waitingCalls.size === 0 && connection?.hasCapacity === true) {
      call.start(connection)
      return
    }
    if (this.#waitingCalls.size >= maxWaitingCalls) {
      const details = `more than ${maxWaitingCalls} calls wait for a connection`
      call.end(new RpcError(Status.resourceExhausted, details, { unprocessed: true }))
      return
    }
    this.#waitingCalls.add(call)
    if (this.current !== undefined) return // onRoom() tells of its turn
    if (!this.#isRoundActive) this.#scheduleRound()
    else if (call.isEager) this.#startEagerCalls()
  }

  /** The call gave up waiting. */
  unschedule(call: WaitingCall): void {
    this.#waitingCalls.delete(call)
    if (this.#waitingCalls.size === 0) this.#cancelBackoff()
  }

  switchAddress(): void {
    if (this.current !== undefined && !this.#pool?.isBalancing) this.#switchFrom(this.current)
  }

  /** Later calls go to the next address; those under way stay where they are. */
  #switchFrom(connection: ClientSession): void {
    const { addresses } = this.#options
    if (connection !== this.current || addresses.length === 1) return
    this.#firstAddressIndex = (addresses.indexOf(connection.address) + 1) % addresses.length
    this.#onConnectionLost(connection)
    connection.drain()
  }

  #connectionOptions(address: Address): ClientSessionOptions {
    return { ...this.#options, address, hasOtherAddresses: this.#options.addresses.length > 1 }
  }

  /** Resolves when every connection is gone. */
  close(): Promise<void> {
    this.isClosed = true
    this.#endRound()
    this.#cancelBackoff()
    this.current = undefined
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
    const connection = new ClientSession(this.#connectionOptions(address), this.#observer)
    this.#connections.add(connection)
    const timeout = clock.after(dialTimeoutMs, () =>
      connection.close(this.#noResponseError(connection)),
    )
    this.#attempts.set(connection, timeout)
    if (this.#untriedAddresses.length > 0) {
      this.#staggerTimer = clock.after(staggerMs, () => this.#tryNext())
    }
  }

  readonly #observer: SessionObserver = {
    onOpen: () => this.#startEagerCalls(),
    onReady: (connection) => this.#onAttemptSucceeded(connection),
    onCapacity: (connection) => this.#startWaitingCalls(connection),
    onDraining: (connection) => this.#onConnectionLost(connection),
    onStall: (connection) => this.#switchFrom(connection),
    onClosed: (connection, error) => {
      this.#connections.delete(connection)
      if (this.#attempts.has(connection)) this.#onAttemptFailed(connection, error)
      else this.#onConnectionLost(connection)
      this.#notifyIfAllClosed()
    },
  }

  /** One of the pool is found by the calls that need it, and missed by nobody. */
  #openPooled(address: Address): ClientSession {
    const ignore = (): void => {}
    const connection = new ClientSession(this.#connectionOptions(address), {
      onOpen: ignore,
      onReady: ignore,
      onCapacity: ignore,
      onDraining: ignore,
      onStall: ignore,
      onClosed: () => {
        this.#connections.delete(connection)
        this.#notifyIfAllClosed()
      },
    })
    this.#connections.add(connection)
    return connection
  }

  #notifyIfAllClosed(): void {
    if (this.#connections.size > 0) return
    for (const resolve of this.#closeCallbacks.splice(0)) resolve()
  }

  /** Calls that may be sent twice do not wait for the peer's first words. */
  #startEagerCalls(): void {
    for (const connection of this.#attempts.keys()) {
      if (connection.state !== 'open' || !connection.acceptsCalls) continue
      this.#startWaitingCalls(connection)
      return
    }
  }

  /** Calls that wait, in their order and as long as there is room. */
  #startWaitingCalls(connection: ClientSession): void {
    const isCurrent = connection === this.current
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
    this.everConnected = true
    this.current = connection
    this.#pool?.add(connection)
    this.#startWaitingCalls(connection)
  }

  #onAttemptFailed(connection: ClientSession, error: unknown): void {
    this.#attempts.get(connection)?.cancel()
    this.#attempts.delete(connection)
    const { tls } = this.#options
    this.#errors.set(connection.address, toDialError(connection.address, error, tls !== undefined))
    if (this.#untriedAddresses.length > 0) {
      this.#tryNext()
      return
    }
    if (this.#attempts.size > 0) return
    this.#isRoundActive = false
    this.#backOff()
    if (this.#waitingCalls.size > 0) this.#scheduleRound()
    if (!this.everConnected) void this.#diagnoseFailures()
  }

  #noResponseError({ address, state }: ClientSession): DialError {
    const fault = state === 'dialing' ? 'noAnswer' : 'silent'
    const usesTls = this.#options.tls !== undefined
    return new DialError(address, { fault, reason: 'does not answer', usesTls })
  }

  /** A server that has answered once may do so again, whatever it says meanwhile. */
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
    if (this.everConnected || this.isClosed || failures.length < addresses.length) return
    if (failures.some((failure) => this.#cachedDiagnosis(failure)?.isPermanent !== true)) return
    const cause = this.lastError
    const calls = [...this.#waitingCalls]
    this.#waitingCalls.clear()
    this.#cancelBackoff()
    for (const call of calls) {
      const errorOptions = { cause, unprocessed: true }
      call.end(new RpcError(Status.failedPrecondition, 'no address can be used', errorOptions))
    }
  }

  /** What was found out about such a failure of that address before. */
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
    // Nothing else may keep the process alive now, yet a call waits for this.
    this.#backoffTimer.hold?.()
  }

  #onConnectionLost(connection: ClientSession): void {
    if (this.current !== connection) return
    this.current = undefined
    if (connection.wasUsed) this.#failedRounds = 0
    else this.#backOff() // a server that takes no call is no better than none
    if (this.#waitingCalls.size > 0) this.#scheduleRound()
  }

  /** The round came to nothing. */
  #backOff(): void {
    const { clock, random } = this.#options
    this.#failedRounds++
    this.#nextRoundAt = clock.now() + backoffMs(this.#failedRounds, random)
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
