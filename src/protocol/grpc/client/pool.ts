// pool.ts: spreads the calls of a busy channel over all its addresses. The first calls go where the
// dialer found an answer first, so that a program with few calls dials no more than it needs. From
// then on each call goes to the next address in turn; one that cannot be reached is passed over,
// and tried again after a while. One that is silent while calls wait for it gets no more of them
// until it says something, unless all are.
import type { Clock } from '../../../platform/clock.js'
import type { Address } from '../address.js'
import type { ClientSession } from './client-session.js'

/** Calls that are not worth a connection to each address. */
const callsAlone = 10

/** Between attempts to reach one address. */
const pauseMs = 5000

interface PoolParts {
  readonly addresses: readonly Address[]
  readonly clock: Clock
  open(address: Address): ClientSession
}

interface PoolPlace {
  readonly address: Address
  connection: ClientSession | undefined
  /** When the address may be dialled again, on the clock. */
  notBefore: number
}

export class Pool {
  readonly #parts: PoolParts
  readonly #places: readonly PoolPlace[]
  #callCount = 0
  #turn = 0

  constructor(parts: PoolParts) {
    this.#parts = parts
    this.#places = parts.addresses.map((address) => {
      return { address, connection: undefined, notBefore: Number.NEGATIVE_INFINITY }
    })
  }

  /** The dialer found this one. */
  add(connection: ClientSession): void {
    const place = this.#places.find(({ address }) => address === connection.address)
    if (place !== undefined && !isAlive(place)) place.connection = connection
  }

  /** Where the next call goes; undefined: where the dialer says. */
  next(): ClientSession | undefined {
    this.#callCount++
    if (this.#callCount <= callsAlone) return undefined
    let silent: ClientSession | undefined
    for (let passed = 0; passed < this.#places.length; passed++) {
      this.#turn = (this.#turn + 1) % this.#places.length
      const place = this.#places[this.#turn]
      if (place === undefined) continue
      if (!isAlive(place)) this.#dial(place)
      const { connection } = place
      if (connection?.state !== 'ready' || !connection.hasRoom) continue
      if (!connection.isSilent) return connection
      silent ??= connection
    }
    return silent
  }

  /** Whether a call that is sent again goes elsewhere by itself. */
  get isSpread(): boolean {
    return this.#places.filter(({ connection }) => connection?.state === 'ready').length > 1
  }

  #dial(place: PoolPlace): void {
    const now = this.#parts.clock.now()
    if (now < place.notBefore) return
    place.notBefore = now + pauseMs
    place.connection = this.#parts.open(place.address)
  }
}

const isAlive = ({ connection }: PoolPlace): boolean => connection?.takesCalls === true
