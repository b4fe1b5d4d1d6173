// Tests the delays between attempts.
import { expect, test } from 'vitest'
import { systemRandom } from '../../../src/platform/random.js'
import { backoffMs, withJitter } from '../../../src/platform/time/backoff.js'

test('the delay doubles from the minimum, and stays at the maximum', () => {
  const delays = [1, 2, 3, 4, 5000].map((count) => backoffMs({ minMs: 100, maxMs: 500 }, count))
  expect(delays).toEqual([100, 200, 400, 500, 500])
  expect(backoffMs({ minMs: 100, maxMs: 5000, factor: 3 }, 3)).toBe(900)
})

test('jitter changes a delay by up to its fraction in either direction', () => {
  const lowest = { ...systemRandom, below: () => 0 }
  const highest = { ...systemRandom, below: (limit: number) => limit - 1 }
  expect(withJitter(1000, lowest)).toBeCloseTo(900)
  expect(withJitter(1000, highest, 0.2)).toBeCloseTo(1200)
})
