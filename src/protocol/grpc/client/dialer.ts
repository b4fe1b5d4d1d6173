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
import { ClientSession, type ConnectionOptions, type ConnectionWatcher } from './client-session.js'
import { DialError, type DialFault, dialError } from './dial-error.js'
import { Pool } from './pool.js'

/** A healthy server on the other side of the world still answers first. */
const staggerMs = 250

/** How long one address may take to show that it speaks HTTP/2 before it counts as failed. */
const dialTimeoutMs = 20_000

/** Calls that wait hold their request in memory. */
const waitersMax = 100_000

/** Why an address failed, and whether it will go on to, however long one waits. */
export interface Verdict {
  readonly error: Error
  readonly isLasting: boolean
}

/** Looks closer at failures, and answers for each of them. */
export type Judge = (failures: readonly DialError[]) => Promise<readonly Verdict[]>

/** A call in search of a connection. */
export interface Waiter {
  /** May be sent before the peer has shown that it speaks HTTP/2. */
  readonly isEager: boolean
  start(connection: ClientSession): void
  end(error: RpcError): void
}

export interface DialerOptions extends Omit<ConnectionOptions, 'address' | 'hasOthers'> {
  /** At least one. The first that answers is used; the others stand by. */
  readonly addresses: readonly Address[]
  /** Many calls go to all addresses in turn. */
  readonly isSpread: boolean
  readonly random: Random
  /**
   * Asked after each round in which all addresses failed, until one answers. Calls that wait end
   * when it sees no hope for any of them. Absent: they wait until their deadline.
   */
  readonly judge?: Judge | undefined
}

export class Dialer {
  everConnected = false
  isClosed = false
  readonly #options: DialerOptions
  readonly #waiters = new Set<Waiter>()
  readonly #connections = new Set<ClientSession>() // all that are not closed
  readonly #attempts = new Map<ClientSession, Timer>() // those of the round, with their time limits
  readonly #errors = new Map<Address, DialError>() // the last failure of each address
  readonly #verdicts = new Map<Address, { fault: DialFault; verdict: Verdict }>()
  #isJudging = false
  readonly #pool: Pool | undefined
  #untried: Address[] = [] // of the round
  #isRound = false
  current: ClientSession | undefined
  #first = 0 // index of the address that a round begins with
  #failedRounds = 0
  #notBefore = Number.NEGATIVE_INFINITY // when the next round may begin, on the clock
  #stagger: Timer | undefined
  #backoff: Timer | undefined
  readonly #whenEmpty: (() => void)[] = []

  constructor(options: DialerOptions) {
    this.#options = options
    const { addresses, clock, isSpread } = options
    if (isSpread && addresses.length > 1) {
      this.#pool = new Pool({ addresses, clock, open: (address) => this.#openPooled(address) })
    }
    this.#dial()
  }

  /** Why nothing can be reached, one reason an address; undefined when nothing failed yet. */
  get lastError(): Error | undefined {
    return this.#together(this.#errors)
  }

  /**
   * The same for a call that gives up. Where somebody judges failures, an address that has not
   * answered yet is one, too.
   */
  get obstacle(): Error | undefined {
    if (this.#options.judge === undefined) return this.lastError
    const errors = new Map(this.#errors)
    for (const connection of this.#attempts.keys()) {
      const { address } = connection
      if (!errors.has(address)) errors.set(address, this.#silence(connection))
    }
    return this.#together(errors)
  }

  #together(failures: ReadonlyMap<Address, DialError>): Error | undefined {
    const errors = [...failures.values()].map((one) => this.#verdictOn(one)?.error ?? one)
    if (errors.length <= 1) return errors[0]
    return new AggregateError(errors, errors.map((error) => error.message).join('; '))
  }

  /** Starts the call on a connection, now or when there is one. */
  serve(waiter: Waiter): void {
    if (this.isClosed) {
      waiter.end(closingError({ unprocessed: true }))
      return
    }
    // A connection may be gone before its close event says so.
    if (this.current?.takesCalls === false) this.#lose(this.current)
    const next = this.#pool?.next() ?? this.current
    if (this.#waiters.size === 0 && next?.hasRoom === true) {
      waiter.start(next)
      return
    }
    if (this.#waiters.size >= waitersMax) {
      const details = `more than ${waitersMax} calls wait for a connection`
      waiter.end(new RpcError(Status.resourceExhausted, details, { unprocessed: true }))
      return
    }
    this.#waiters.add(waiter)
    if (this.current !== undefined) return // onRoom() tells of its turn
    if (!this.#isRound) this.#dialWhenDue()
    else if (waiter.isEager) this.#startEager()
  }

  /** The call gave up waiting. */
  forget(waiter: Waiter): void {
    this.#waiters.delete(waiter)
    if (this.#waiters.size === 0) this.#cancelBackoff()
  }

  switchAddress(): void {
    if (this.current !== undefined && !this.#pool?.isSpread) this.#leave(this.current)
  }

  /** Later calls go to the next address; those under way stay where they are. */
  #leave(connection: ClientSession): void {
    const { addresses } = this.#options
    if (connection !== this.current || addresses.length === 1) return
    this.#first = (addresses.indexOf(connection.address) + 1) % addresses.length
    this.#lose(connection)
    connection.drain()
  }

  #connectionOptions(address: Address): ConnectionOptions {
    return { ...this.#options, address, hasOthers: this.#options.addresses.length > 1 }
  }

  /** Resolves when every connection is gone. */
  close(): Promise<void> {
    this.isClosed = true
    this.#endRound()
    this.#cancelBackoff()
    this.current = undefined
    const waiters = [...this.#waiters]
    this.#waiters.clear()
    for (const waiter of waiters) waiter.end(closingError({ unprocessed: true }))
    for (const connection of this.#connections) connection.close()
    if (this.#connections.size === 0) return Promise.resolve()
    return new Promise((resolve) => {
      this.#whenEmpty.push(resolve)
    })
  }

  #dial(): void {
    const { addresses } = this.#options
    this.#isRound = true
    this.#untried = [...addresses.slice(this.#first), ...addresses.slice(0, this.#first)]
    this.#tryNext()
  }

  #tryNext(): void {
    this.#stagger?.cancel()
    this.#stagger = undefined
    const address = this.#untried.shift()
    if (address === undefined) return
    const { clock } = this.#options
    const connection = new ClientSession(this.#connectionOptions(address), this.#watcher)
    this.#connections.add(connection)
    const limit = clock.after(dialTimeoutMs, () => connection.close(this.#silence(connection)))
    this.#attempts.set(connection, limit)
    if (this.#untried.length > 0) {
      this.#stagger = clock.after(staggerMs, () => this.#tryNext())
    }
  }

  readonly #watcher: ConnectionWatcher = {
    onOpen: () => this.#startEager(),
    onReady: (connection) => this.#win(connection),
    onRoom: (connection) => this.#start(connection),
    onDraining: (connection) => this.#lose(connection),
    onSilence: (connection) => this.#leave(connection),
    onClosed: (connection, error) => {
      this.#connections.delete(connection)
      if (this.#attempts.has(connection)) this.#fail(connection, error)
      else this.#lose(connection)
      this.#tellIfEmpty()
    },
  }

  /** One of the pool is found by the calls that need it, and missed by nobody. */
  #openPooled(address: Address): ClientSession {
    const ignore = (): void => {}
    const connection = new ClientSession(this.#connectionOptions(address), {
      onOpen: ignore,
      onReady: ignore,
      onRoom: ignore,
      onDraining: ignore,
      onSilence: ignore,
      onClosed: () => {
        this.#connections.delete(connection)
        this.#tellIfEmpty()
      },
    })
    this.#connections.add(connection)
    return connection
  }

  #tellIfEmpty(): void {
    if (this.#connections.size > 0) return
    for (const tell of this.#whenEmpty.splice(0)) tell()
  }

  /** Calls that may be sent twice do not wait for the peer's first words. */
  #startEager(): void {
    for (const connection of this.#attempts.keys()) {
      if (connection.state !== 'open' || !connection.takesCalls) continue
      this.#start(connection)
      return
    }
  }

  /** Calls that wait, in their order and as long as there is room. */
  #start(connection: ClientSession): void {
    const isTrusted = connection === this.current
    for (const waiter of this.#waiters) {
      if (!isTrusted && !waiter.isEager) continue
      if (!connection.hasRoom) return
      this.#waiters.delete(waiter)
      waiter.start(connection)
    }
  }

  #win(connection: ClientSession): void {
    const limit = this.#attempts.get(connection)
    if (limit === undefined) return
    limit.cancel()
    this.#attempts.delete(connection)
    this.#endRound()
    this.#errors.clear()
    this.everConnected = true
    this.current = connection
    this.#pool?.add(connection)
    this.#start(connection)
  }

  #fail(connection: ClientSession, error: unknown): void {
    this.#attempts.get(connection)?.cancel()
    this.#attempts.delete(connection)
    const { tls } = this.#options
    this.#errors.set(connection.address, dialError(connection.address, error, tls !== undefined))
    if (this.#untried.length > 0) {
      this.#tryNext()
      return
    }
    if (this.#attempts.size > 0) return
    this.#isRound = false
    this.#putOff()
    if (this.#waiters.size > 0) this.#dialWhenDue()
    if (!this.everConnected) void this.#judge()
  }

  #silence({ address, state }: ClientSession): DialError {
    const fault = state === 'dialing' ? 'noAnswer' : 'silent'
    const usesTls = this.#options.tls !== undefined
    return new DialError(address, { fault, reason: 'does not answer', usesTls })
  }

  /** A server that has answered once may do so again, whatever it says meanwhile. */
  async #judge(): Promise<void> {
    const { addresses, judge } = this.#options
    if (judge === undefined || this.#isJudging) return
    this.#isJudging = true
    const failures = [...this.#errors.values()]
    const news = failures.filter((failure) => this.#verdictOn(failure) === undefined)
    const verdicts = await judge(news)
    news.forEach(({ address, fault }, at) => {
      const verdict = verdicts[at]
      if (verdict !== undefined) this.#verdicts.set(address, { fault, verdict })
    })
    this.#isJudging = false
    if (this.everConnected || this.isClosed || failures.length < addresses.length) return
    if (failures.some((failure) => this.#verdictOn(failure)?.isLasting !== true)) return
    const cause = this.lastError
    const waiters = [...this.#waiters]
    this.#waiters.clear()
    this.#cancelBackoff()
    for (const waiter of waiters) {
      const more = { cause, unprocessed: true }
      waiter.end(new RpcError(Status.failedPrecondition, 'no address can be used', more))
    }
  }

  /** What was found out about such a failure of that address before. */
  #verdictOn({ address, fault }: DialError): Verdict | undefined {
    const judged = this.#verdicts.get(address)
    return judged?.fault === fault ? judged.verdict : undefined
  }

  #dialWhenDue(): void {
    const { clock } = this.#options
    const delayMs = this.#notBefore - clock.now()
    if (delayMs <= 0) {
      this.#dial()
      return
    }
    if (this.#backoff !== undefined) return
    this.#backoff = clock.after(delayMs, () => {
      this.#backoff = undefined
      this.#dial()
    })
    // Nothing else may keep the process alive now, yet a call waits for this.
    this.#backoff.hold?.()
  }

  #lose(connection: ClientSession): void {
    if (this.current !== connection) return
    this.current = undefined
    if (connection.wasUsed) this.#failedRounds = 0
    else this.#putOff() // a server that takes no call is no better than none
    if (this.#waiters.size > 0) this.#dialWhenDue()
  }

  /** The round came to nothing. */
  #putOff(): void {
    const { clock, random } = this.#options
    this.#failedRounds++
    this.#notBefore = clock.now() + backoffMs(this.#failedRounds, random)
  }

  #endRound(): void {
    this.#isRound = false
    this.#untried = []
    this.#stagger?.cancel()
    this.#stagger = undefined
    for (const [connection, limit] of this.#attempts) {
      limit.cancel()
      connection.close()
    }
    this.#attempts.clear()
  }

  #cancelBackoff(): void {
    this.#backoff?.cancel()
    this.#backoff = undefined
  }
}
