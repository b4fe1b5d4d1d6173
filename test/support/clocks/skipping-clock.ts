// This clock skips each delay instead of waiting for it, for code that calls only stubs.
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'

export function skippingClock(): Clock {
  let nowMs = 0
  return {
    ...systemClock,
    now: () => nowMs,
    after: (delayMs, callback) =>
      systemClock.after(0, () => {
        nowMs += delayMs
        callback()
      }),
  }
}
