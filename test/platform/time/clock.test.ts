// Tests the system clock's timers with native timers that fire early, and with delays above the
// 24.8 days of a native timer. Vitest's fake timers have the same limit as Node's.
import { afterAll, afterEach, expect, test, vi } from 'vitest'

// The clock captures the timer functions when it is loaded. The query loads a separate copy,
// because later test files share this worker's modules and need real timers.
vi.useFakeTimers()
/** How far the monotonic clock is behind the time that the native timers count. */
let lagMs = 0
const timerTime = process.hrtime.bigint
const laggingTime = (): [number, number] => [0, Number(timerTime()) - lagMs * 1e6]
const fakeHrtime = process.hrtime
process.hrtime = Object.assign(laggingTime, { bigint: timerTime })
const separateCopy = '../../../src/platform/time/clock.ts?fake-timers'
const { systemClock }: typeof import('../../../src/platform/time/clock.js') = await import(
  separateCopy
)
process.hrtime = fakeHrtime
afterEach(() => {
  vi.clearAllTimers()
  lagMs = 0
})
afterAll(() => void vi.useRealTimers())

const dayMs = 86_400_000

test.each([1, 2 ** 31 - 1, 2 ** 31, 30 * dayMs, 365 * dayMs])('fires once after %d ms', (ms) => {
  const callback = vi.fn()
  systemClock.after(ms, callback)
  vi.advanceTimersByTime(ms - 1)
  expect(callback).not.toHaveBeenCalled()
  vi.advanceTimersByTime(1)
  expect(callback).toHaveBeenCalledOnce()
  expect(vi.getTimerCount()).toBe(0)
})

test.each([0.25, 1, 2])('waits for the rest if the native timer fires %d ms early', (earlyMs) => {
  const callback = vi.fn()
  systemClock.after(100, callback)
  lagMs = earlyMs
  vi.advanceTimersByTime(100)
  expect(callback).not.toHaveBeenCalled()
  vi.advanceTimersByTime(Math.ceil(earlyMs))
  expect(callback).toHaveBeenCalledOnce()
  expect(vi.getTimerCount()).toBe(0)
})

test('can be canceled while it waits for the rest', () => {
  const timer = systemClock.after(100, () => {})
  lagMs = 1
  vi.advanceTimersByTime(100)
  expect(vi.getTimerCount()).toBe(1)
  timer.cancel()
  expect(vi.getTimerCount()).toBe(0)
})

test('an infinite timer never fires, and can be canceled after the first native timer', () => {
  const callback = vi.fn()
  const timer = systemClock.after(Number.POSITIVE_INFINITY, callback)
  vi.advanceTimersByTime(100 * dayMs)
  timer.cancel()
  expect(callback).not.toHaveBeenCalled()
  expect(vi.getTimerCount()).toBe(0)
})

test('repeats a long interval until its callback cancels it', () => {
  const days: number[] = []
  const startMs = Date.now()
  const timer = systemClock.every(30 * dayMs, () => {
    if (days.push((Date.now() - startMs) / dayMs) === 2) timer.cancel()
  })
  vi.advanceTimersByTime(100 * dayMs)
  expect(days).toEqual([30, 60])
})
