// `RoundTrips` collects the round-trip times that a command's connections to one cluster measure.

import type { Connection } from '../../../connection/connect.js'

export class RoundTrips {
  readonly #open = new Set<Connection>()
  /** The last measurement of a closed connection, for each list of endpoints. */
  readonly #closed = new Map<string, number>()

  /** The round trip to the most distant endpoint, or undefined if none has responded. */
  get longestMs(): number | undefined {
    const open = [...this.#open].flatMap(({ roundTripMs }) => roundTripMs ?? [])
    const all = [...open, ...this.#closed.values()]
    return all.length === 0 ? undefined : Math.max(...all)
  }

  onOpen(connection: Connection): void {
    this.#open.add(connection)
  }

  onClose(connection: Connection, endpoints: readonly string[]): void {
    this.#open.delete(connection)
    const { roundTripMs } = connection
    if (roundTripMs !== undefined) this.#closed.set(endpoints.join(), roundTripMs)
  }
}
