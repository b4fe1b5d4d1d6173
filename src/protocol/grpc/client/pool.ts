// pool.ts: spreads the calls of a busy channel over all its addresses. The first calls go where the
// dialer found an answer first, so that a program with few calls dials no more than it needs. From
// then on each call goes to the next address in turn; one that cannot be reached is passed over,
// and tried again after a while. One that is silent while calls wait for it gets no more of them
// until it says something, unless all are.
import type { Clock } from '../../../platform/clock.js'
import type { Address } from '../address.js'
import type { ClientSession } from './client-session.js'

/** Calls that are not worth a connection to each address. */
const callsBeforeBalancing = 10

/** Between attempts to reach one address. */
const redialIntervalMs = 5000

interface PoolDeps {
  readonly addresses: readonly Address[]
  readonly clock: Clock
  open(address: Address): ClientSession
}

interface PoolEntry {
  readonly address: Address
  connection: ClientSession | undefined
  /** When the address may be dialled again, on the clock. */
  nextDialAt: number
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

  /** The dialer found this one. */
  add(connection: ClientSession): void {
    const entry = this.#entries.find(({ address }) => address === connection.address)
    if (entry !== undefined && !isAlive(entry)) entry.connection = connection
  }

  /** Where the next call goes; undefined: where the dialer says. */
  next(): ClientSession | undefined {
    this.#callCount++
    if (this.#callCount <= callsBeforeBalancing) return undefined
    let stalledConnection: ClientSession | undefined
    for (let visited = 0; visited < this.#entries.length; visited++) {
      this.#cursor = (this.#cursor + 1) % this.#entries.length
      const entry = this.#entries[this.#cursor]
      if (entry === undefined) continue
      if (!isAlive(entry)) this.#dial(entry)
      const { connection } = entry
      if (connection?.state !== 'ready' || !connection.hasCapacity) continue
      if (!connection.isStalled) return connection
      stalledConnection ??= connection
    }
    return stalledConnection
  }

  /** Whether a call that is sent again goes elsewhere by itself. */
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
