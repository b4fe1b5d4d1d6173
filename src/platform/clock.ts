// `Clock` makes time and timers injectable, so that a test can pass a clock that it advances
// manually.

/** A scheduled callback. Calling `cancel` before it is due prevents it from running. */
export interface Timer {
  cancel(): void
  /**
   * Keeps the process alive until the timer fires. Use it when a caller is waiting for the
   * callback. The system clock provides it only for timers from `after`.
   */
  hold?(): void
}

export interface Clock {
  /**
   * Returns monotonic milliseconds since an arbitrary start. Use it for durations and deadlines.
   */
  now(): number
  /**
   * Returns the Unix time in milliseconds. Use it for log lines and generated IDs, never for
   * durations.
   */
  wall(): number
  /** Calls `callback` once, after at least `delayMs`. */
  after(delayMs: number, callback: () => void): Timer
  /** Calls `callback` every `intervalMs` until the timer is canceled. */
  every(intervalMs: number, callback: () => void): Timer
}

// Captured at load time. Fake timers that a test installs later are meant for its own code and must
// not freeze the server that it uses.
const { setTimeout, setInterval, clearTimeout, clearInterval } = globalThis
const { hrtime } = process
const wall = Date.now.bind(Date)

/**
 * Returns monotonic milliseconds. It avoids performance.now(), because the first use of
 * `performance` loads modules and would slow down a short command such as `get`.
 */
function now(): number {
  const [seconds, nanoseconds] = hrtime()
  return seconds * 1000 + nanoseconds / 1e6
}

/** The system clock. Its timers do not keep the process alive unless `hold` is called. */
export const systemClock: Clock = {
  now,
  wall,
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs)
    timer.unref()
    return { cancel: () => clearTimeout(timer), hold: () => timer.ref() }
  },
  every(intervalMs, callback) {
    const timer = setInterval(callback, intervalMs)
    timer.unref()
    return { cancel: () => clearInterval(timer) }
  },
}
