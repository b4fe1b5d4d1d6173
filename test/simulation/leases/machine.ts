// `Machine` is the clock of a simulated client. Its wall clock can be set, and it can be suspended
// with its monotonic clock stopped (a sleep) or running (SIGSTOP).
import { type Clock, repeatAfter, type Timer } from '../../../src/platform/time/clock.js'
import type { VirtualTime } from '../virtual-time.js'

export class Machine implements Clock {
  /** The true time at which the last suspension ends. */
  resumesAtMs = 0
  readonly #time: VirtualTime
  readonly #below: (limit: number) => number
  #sleptMs = 0
  #wallOffsetMs = 1_600_000_000_000

  constructor(time: VirtualTime, below: (limit: number) => number) {
    this.#time = time
    this.#below = below
  }

  readonly now = (): number => this.#time.now - this.#sleptMs
  readonly wall = (): number => this.#time.now + this.#wallOffsetMs
  readonly every = (ms: number, callback: () => void): Timer => repeatAfter(this, ms, callback)

  /** Callbacks that are due after a suspension run in random order. */
  readonly after = (delayMs: number, callback: () => void): Timer => {
    const dueMs = this.now() + Math.ceil(delayMs)
    const fire = (): void => {
      const suspendedMs = this.resumesAtMs - this.#time.now
      if (suspendedMs > 0) timer = this.#time.after(suspendedMs + this.#below(3), fire)
      else if (this.now() < dueMs) timer = this.#time.after(dueMs - this.now(), fire)
      else callback()
    }
    let timer = this.#time.after(Math.ceil(delayMs), fire)
    return { cancel: () => timer.cancel() }
  }

  /** Runs `callback` as soon as the machine is running, as for a packet that has arrived. */
  receive(callback: () => void): void {
    const suspendedMs = this.resumesAtMs - this.#time.now
    if (suspendedMs <= 0) callback()
    else this.#time.after(suspendedMs + this.#below(3), () => this.receive(callback))
  }

  step(ms: number): void {
    this.#wallOffsetMs += ms
  }

  stop(ms: number): void {
    this.resumesAtMs = this.#time.now + ms
  }

  sleep(ms: number): void {
    this.stop(ms)
    this.#sleptMs += ms
  }
}
