// These clocks keep the short built-in timeouts of commands and connections from expiring on a busy
// machine. Unlike a manual clock, they let the delays between retries and polls pass by themselves.
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'

const longTimeoutMs = 60_000

const extendDelaysAbove =
  (limitMs: number): Clock['after'] =>
  (delayMs, callback) =>
    systemClock.after(delayMs > limitMs ? Math.max(delayMs, longTimeoutMs) : delayMs, callback)

/**
 * A delay of more than a second lasts at least a minute. This clock is for agents, which poll every
 * second, and for servers, which also enforce the deadline of each call.
 */
export const longTimeoutClock: Clock = { ...systemClock, after: extendDelaysAbove(1000) }

/**
 * The monotonic time stands still, so no deadline passes and no progress line appears. A delay of
 * more than 200 ms lasts at least a minute. This clock does not suit code that holds a lease or
 * repeats something for a duration.
 */
export const frozenClock: Clock = { ...systemClock, now: () => 0, after: extendDelaysAbove(200) }
