// `RacingSocket` stands for whichever socket wins the race among the addresses of a host name,
// because a client attaches its listeners before the winner is known.
import type { Socket } from 'node:net'
import { type OpenSocket, type RaceOptions, raceAddresses } from './address-race.js'
import type { ClientSocket } from './client-socket.js'
import type { ZeroCopyReads } from './read-buffer.js'

type Listener = Parameters<Socket['off']>[1]

/** Before `connect`, a client may only add listeners, call `setNoDelay()` and destroy it. */
export class RacingSocket<S extends Socket & ZeroCopyReads> implements ClientSocket {
  isResolving = true
  #current: S
  #noDelay = false
  readonly #listeners: [event: string, Listener][] = []

  constructor(options: RaceOptions, open: OpenSocket<S>) {
    this.#current = raceAddresses(options, { open, onReplace: (winner) => this.#replace(winner) })
    this.#current.once('lookup', () => {
      this.isResolving = false
    })
  }

  #replace(winner: S): void {
    for (const [event, listener] of this.#listeners) {
      this.#current.off(event, listener)
      winner.on(event, listener)
    }
    this.#current = winner.setNoDelay(this.#noDelay)
    // The winner is already emitting `connect`, so it does not call the new listeners.
    for (const [event, listener] of [...this.#listeners]) if (event === 'connect') listener()
  }

  /** The winner, once `connect` has been emitted. */
  get current(): S {
    return this.#current
  }

  get destroyed(): boolean {
    return this.#current.destroyed
  }

  get bytesRead(): number {
    return this.#current.bytesRead
  }

  get writableLength(): number {
    return this.#current.writableLength
  }

  get writableHighWaterMark(): number {
    return this.#current.writableHighWaterMark
  }

  on(event: string, listener: Listener): void {
    this.#listeners.push([event, listener])
    this.#current.on(event, listener)
  }

  /** The same as `on()`, because the events that are passed to `once()` occur only once. */
  once(event: string, listener: Listener): void {
    this.on(event, listener)
  }

  setNoDelay(noDelay: boolean): void {
    this.#noDelay = noDelay
    this.#current.setNoDelay(noDelay)
  }

  readonly write = (chunk: Buffer) => this.#current.write(chunk)
  readonly cork = () => this.#current.cork()
  readonly uncork = () => this.#current.uncork()
  readonly pause = () => this.#current.pause()
  readonly resume = () => this.#current.resume()
  readonly end = () => this.#current.end()
  readonly destroy = () => this.#current.destroy()
  readonly enableZeroCopy = () => this.#current.enableZeroCopy()
}
