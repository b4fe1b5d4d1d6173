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
  /** Calls `callback` once, when `now()` has advanced by at least `delayMs`. */
  after(delayMs: number, callback: () => void): Timer
  /**
   * Calls `callback` about every `intervalMs` until the timer is canceled. A call may be slightly
   * early, so a callback that enforces a deadline must compare it with `now()`.
   */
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

/**
 * The longest delay of a native timer: 31 bits of milliseconds, or 24.8 days. A native timer with a
 * longer delay fires immediately.
 */
const nativeDelayMsMax = 2 ** 31 - 1

/**
 * Starts native timers until `now()` has reached the due time. One is not always enough: its delay
 * is limited, and it counts whole milliseconds, so it can fire a millisecond or two early.
 */
function after(delayMs: number, callback: () => void): Timer {
  const dueAtMs = now() + delayMs
  let isHeld = false
  let timer: NodeJS.Timeout
  const start = (remainingMs: number): void => {
    timer = setTimeout(check, Math.min(Math.ceil(remainingMs), nativeDelayMsMax))
    if (!isHeld) timer.unref()
  }
  const check = (): void => {
    const remainingMs = dueAtMs - now()
    if (remainingMs > 0) start(remainingMs)
    else callback()
  }
  start(delayMs)
  return {
    cancel: () => clearTimeout(timer),
    hold() {
      isHeld = true
      timer.ref()
    },
  }
}

function every(intervalMs: number, callback: () => void): Timer {
  if (intervalMs > nativeDelayMsMax) return repeatAfter({ after }, intervalMs, callback)
  const timer = setInterval(callback, intervalMs)
  timer.unref()
  return { cancel: () => clearInterval(timer) }
}

/** Implements `Clock.every` with `clock.after`. */
export function repeatAfter(
  clock: Pick<Clock, 'after'>,
  intervalMs: number,
  callback: () => void,
): Timer {
  const tick = (): void => {
    timer = clock.after(intervalMs, tick)
    callback()
  }
  let timer = clock.after(intervalMs, tick)
  return { cancel: () => timer.cancel() }
}

/**
 * The system clock. Its timers accept any delay, including `Infinity`, and do not keep the process
 * alive unless `hold` is called.
 */
export const systemClock: Clock = { now, wall, after, every }
