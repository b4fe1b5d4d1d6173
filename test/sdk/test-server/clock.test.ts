// Tests that the timers of an `AdvancingClock` follow the time that it reports.
import { expect, test, vi } from 'vitest'
import { AdvancingClock } from '../../../src/sdk/test-server/clock.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

test('after a shift, a timer waits only for the rest of its delay', () => {
  const base = createManualClock()
  const clock = new AdvancingClock(base)
  const times: number[] = []
  clock.after(1000, () => times.push(clock.now()))
  clock.shift(900)
  clock.runDueTimers()
  base.advance(5000)
  expect(times).toEqual([1000])
})

test('a timer can be canceled after a shift', () => {
  const base = createManualClock()
  const clock = new AdvancingClock(base)
  const timer = clock.after(1000, vi.fn())
  clock.shift(900)
  timer.cancel()
  expect(base.pending()).toEqual([])
})
