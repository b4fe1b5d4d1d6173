// `VirtualTime` is the scheduler of a simulation. It runs events one at a time in time order, and
// lets all resulting promises settle before the next event. Nothing in a simulation waits for real
// I/O, so the same calls always produce the same order.
import type { Clock, Timer } from '../../src/platform/time/clock.js'

interface ScheduledEvent {
  readonly at: number
  readonly order: number
  readonly callback: () => void
  isCancelled: boolean
}

/** After one turn of the event loop, all promises that can make progress have done so. */
const drainMicrotasks = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

export class VirtualTime {
  now = 0
  /** The number of events run so far. */
  eventCount = 0
  /** Called after each event, once its promises have settled. */
  onEvent: () => void = () => {}
  readonly #heap: ScheduledEvent[] = []
  #order = 0

  after(delayMs: number, callback: () => void): Timer {
    const at = this.now + Math.max(0, delayMs)
    const due: ScheduledEvent = { at, order: this.#order++, callback, isCancelled: false }
    this.#push(due)
    return {
      cancel: () => {
        due.isCancelled = true
      },
    }
  }

  async runUntil(ms: number, isDone: () => boolean = () => false): Promise<void> {
    while (!isDone()) {
      const due = this.#heap[0]
      if (due === undefined || due.at > ms) break
      this.#pop()
      if (due.isCancelled) continue
      this.now = due.at
      this.eventCount++
      due.callback()
      await drainMicrotasks()
      this.onEvent()
    }
    if (!isDone()) this.now = Math.max(this.now, ms)
  }

  #push(due: ScheduledEvent): void {
    const heap = this.#heap
    let at = heap.push(due) - 1
    while (at > 0) {
      const parent = (at - 1) >> 1
      const above = heap[parent]
      if (above === undefined || isBefore(above, due)) break
      heap[at] = above
      heap[parent] = due
      at = parent
    }
  }

  #pop(): void {
    const heap = this.#heap
    const last = heap.pop()
    if (last === undefined || heap.length === 0) return
    let at = 0
    for (;;) {
      const child = this.#smallerChild(at)
      const below = heap[child]
      if (below === undefined || isBefore(last, below)) break
      heap[at] = below
      at = child
    }
    heap[at] = last
  }

  #smallerChild(at: number): number {
    const left = this.#heap[2 * at + 1]
    const right = this.#heap[2 * at + 2]
    if (left !== undefined && right !== undefined && isBefore(right, left)) return 2 * at + 2
    return 2 * at + 1
  }
}

const isBefore = (a: ScheduledEvent, b: ScheduledEvent): boolean =>
  a.at < b.at || (a.at === b.at && a.order < b.order)

/** The lifetime of one run of a member. A crash ends it, and a pause defers its callbacks. */
export class Lifetime {
  hasEnded = false
  readonly startedMs: number
  #pausedUntil = 0
  readonly #time: VirtualTime
  readonly #random: (limit: number) => number
  readonly #endCallbacks: (() => void)[] = []

  constructor(time: VirtualTime, random: (limit: number) => number) {
    this.#time = time
    this.#random = random
    this.startedMs = time.now
  }

  get isPaused(): boolean {
    return this.#pausedUntil > this.#time.now
  }

  pause(forMs: number): void {
    this.#pausedUntil = this.#time.now + forMs
  }

  resume(): void {
    this.#pausedUntil = this.#time.now
  }

  end(): void {
    this.hasEnded = true
    for (const callback of this.#endCallbacks.splice(0)) callback()
  }

  /** Registers a callback for the end of this lifetime. */
  onEnd(callback: () => void): void {
    this.#endCallbacks.push(callback)
  }

  /**
   * Schedules a callback that runs only during this lifetime. Callbacks that fall due during a
   * pause run after it in random order, as if they had arrived over several connections.
   */
  after(delayMs: number, callback: () => void): Timer {
    let timer: Timer
    const due = (): void => {
      if (this.hasEnded) return
      if (this.isPaused) {
        const restMs = this.#pausedUntil - this.#time.now
        timer = this.#time.after(restMs + this.#random(3), due)
      } else callback()
    }
    timer = this.#time.after(delayMs, due)
    return { cancel: () => timer.cancel() }
  }
}

/** A date in 2020, so that IDs derived from the time look realistic. */
const wallStartMs = 1_600_000_000_000

/** Returns the clock for one run of a member. */
export function clockOf(life: Lifetime, time: VirtualTime): Clock {
  return {
    now: () => time.now,
    wall: () => wallStartMs + time.now,
    after: (delayMs, callback) => life.after(delayMs, callback),
    every(intervalMs, callback) {
      let timer: Timer
      const schedule = (): void => {
        timer = life.after(intervalMs, () => {
          schedule()
          callback()
        })
      }
      schedule()
      return { cancel: () => timer.cancel() }
    },
  }
}
