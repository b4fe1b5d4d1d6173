// `Pool` balances the calls of a busy channel round-robin across all its addresses. The first few
// calls use the one connection that the channel's `Dialer` has established, so that a program that
// makes few calls opens no extra connections. An unreachable address is skipped and retried later.
// A server that could not serve a call, or has lost a race, is avoided for a while. If all are, one
// that would reject the next call too comes last.
import type { Clock } from '../../../platform/time/clock.js'
import type { Address } from '../address.js'
import type { ClientSession } from './client-session.js'

/** The number of initial calls that use only the dialer's connection. */
const callsBeforeBalancing = 10

/** The minimum interval between attempts to connect to one address. */
const redialIntervalMs = 5000

/** How long a server that could not serve a call gets no others, if there is an alternative. */
const avoidanceMs = 5000

export interface AvoidOptions {
  /** Whether the server will go on rejecting such calls, because of its role or its state. */
  readonly keepsRejecting?: boolean
}

interface PoolDeps {
  readonly addresses: readonly Address[]
  readonly clock: Clock
  open(address: Address): ClientSession
}

interface PoolEntry {
  readonly address: Address
  connection: ClientSession | undefined
  /** The earliest `clock.now()` time at which the address may be dialed again. */
  nextDialAt: number
  /** The `clock.now()` time until which the address is avoided, if it is. */
  avoidedUntil?: number | undefined
  /** Whether the reason for the last avoidance is a lasting one. */
  keepsRejecting?: boolean | undefined
}

export class Pool {
  readonly #deps: PoolDeps
  readonly #entries: readonly PoolEntry[]
  #callCount = 0
  #cursor = 0

  constructor(deps: PoolDeps) {
    this.#deps = deps
    this.#entries = deps.addresses.map((address) => {
      return { address, connection: undefined, nextDialAt: Number.NEGATIVE_INFINITY }
    })
  }

  /** Adds a connection that the dialer has established. */
  add(connection: ClientSession): void {
    const entry = this.#entries.find(({ address }) => address === connection.address)
    if (entry !== undefined && !isAlive(entry)) entry.connection = connection
  }

  /**
   * Returns the connection for the next call, or undefined if the dialer's current connection
   * should be used.
   */
  next(): ClientSession | undefined {
    this.#callCount++
    if (this.#callCount <= callsBeforeBalancing) return undefined
    let rejectingConnection: ClientSession | undefined
    // Of the avoided servers, the one whose failure is the oldest is the most likely to work.
    let avoided: { connection: ClientSession; until: number } | undefined
    for (let visited = 0; visited < this.#entries.length; visited++) {
      this.#cursor = (this.#cursor + 1) % this.#entries.length
      const entry = this.#entries[this.#cursor]
      if (entry === undefined) continue
      if (!isAlive(entry)) this.#dial(entry)
      const { connection } = entry
      if (connection?.state !== 'ready' || !connection.hasCapacity) continue
      const until = this.#avoidedUntil(entry)
      if (until === undefined) return connection
      if (entry.keepsRejecting) rejectingConnection ??= connection
      else if (avoided === undefined || until < avoided.until) avoided = { connection, until }
    }
    return avoided?.connection ?? rejectingConnection
  }

  find(address: Address): ClientSession | undefined {
    return this.#entries.find((entry) => entry.address === address)?.connection
  }

  /** Prefers the other addresses for a while. */
  avoid(address: Address, { keepsRejecting }: AvoidOptions = {}): void {
    const entry = this.#entries.find((candidate) => candidate.address === address)
    if (entry === undefined) return
    entry.avoidedUntil = this.#deps.clock.now() + avoidanceMs
    entry.keepsRejecting = keepsRejecting
  }

  #avoidedUntil(entry: PoolEntry): number | undefined {
    if (entry.avoidedUntil !== undefined && entry.avoidedUntil <= this.#deps.clock.now())
      entry.avoidedUntil = undefined
    return entry.avoidedUntil
  }

  /**
   * Whether several connections are ready, so that a retried call goes to another server without an
   * explicit switch.
   */
  get isBalancing(): boolean {
    return this.#entries.filter(({ connection }) => connection?.state === 'ready').length > 1
  }

  #dial(entry: PoolEntry): void {
    const now = this.#deps.clock.now()
    if (now < entry.nextDialAt) return
    entry.nextDialAt = now + redialIntervalMs
    entry.connection = this.#deps.open(entry.address)
  }
}

const isAlive = ({ connection }: PoolEntry): boolean => connection?.acceptsCalls === true
