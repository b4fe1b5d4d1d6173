// Tests the clock of `ignoreStalls()` on a base clock whose process can be stalled.
import { expect, test } from 'vitest'
import { createManualClock } from './manual-clock.js'
import { createStallFreeClock, stepMsMax } from './stalls.js'

/** During a stall, the time passes without any callback. The due ones run at its end. */
function createStallingClock() {
  const manual = createManualClock()
  let stallEndMs = 0
  const now = (): number => Math.max(manual.now(), stallEndMs)
  return {
    ...manual,
    now,
    after: (delayMs: number, callback: () => void) =>
      manual.after(now() - manual.now() + delayMs, callback),
    stall(ms: number): void {
      stallEndMs = manual.now() + ms
      manual.advance(ms)
    },
  }
}

test('a stall counts as one step, for the time and for timers', () => {
  const base = createStallingClock()
  using clock = createStallFreeClock(base)
  const firedAtMs: number[] = []
  clock.after(1000, () => firedAtMs.push(clock.now()))
  const canceled = clock.after(900, () => firedAtMs.push(-1))
  base.advance(500)
  base.stall(5000)
  expect([clock.now(), firedAtMs]).toEqual([500 + stepMsMax, []])
  canceled.cancel()
  base.advance(500)
  expect(firedAtMs).toEqual([1000])
})

test('a timer that outlives the clock still fires', () => {
  const base = createStallingClock()
  const clock = createStallFreeClock(base)
  let hasFired = false
  clock.after(1000, () => (hasFired = true))
  base.stall(5000)
  clock[Symbol.dispose]()
  base.advance(1000)
  expect([hasFired, base.pending()]).toEqual([true, []])
})
