// Tests when `watchForLoss` has a job terminated, and how much time it gives the job.
import { expect, test } from 'vitest'
import { watchForLoss } from '../../../../src/cli/commands/lock/loss.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'

function watch(ttlMs: number) {
  const clock = createManualClock()
  const lost = new AbortController()
  const session = { lost: lost.signal, ttlMs, expiresAtMs: ttlMs }
  return { clock, lost, session, loss: watchForLoss(session, clock) }
}

test.each([
  [60_000, 57_500, 2000],
  [10_000, 7500, 2000],
  [2000, 1500, 400],
])('a TTL of %i ms ends the job after %i ms, with %i ms to exit', async (ttlMs, atMs, graceMs) => {
  const { clock, loss } = watch(ttlMs)
  clock.advance(atMs - 1)
  expect(loss.isDetected).toBe(false)
  clock.advance(1)
  expect(await loss.detected).toEqual({ graceMs })
})

test('a renewal postpones the termination', () => {
  const { clock, session, loss } = watch(10_000)
  session.expiresAtMs = 17_000
  clock.advance(14_499)
  expect(loss.isDetected).toBe(false)
  clock.advance(1)
  expect(loss.isDetected).toBe(true)
})

test('a revoked lease ends the job at once, with the usual time to exit', async () => {
  const { lost, loss } = watch(2000)
  lost.abort()
  expect(await loss.detected).toEqual({ graceMs: 2000 })
})
