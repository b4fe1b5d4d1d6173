// Tests which movements of the wall clock count as jumps.
import { expect, test } from 'vitest'
import { JumpDetector } from '../../../../src/data/backup/agent/jump-detector.js'

/** Returns the jumps that are found if the wall clock makes one of the steps in each interval. */
function jumpsOf(steps: readonly number[], intervalMs: number): number[] {
  let [now, offsetMs] = [0, 1e12]
  const detector = new JumpDetector({ now: () => now, wall: () => now + offsetMs })
  return steps.flatMap((stepMs) => {
    now += intervalMs
    offsetMs += stepMs
    return detector.observe() || []
  })
}

const repeat = (stepMs: number, count: number): number[] => Array(count).fill(stepMs)

test.each([
  ['one large step', [0, -3_600_000, 0], 1000, [-3_600_000]],
  ['small steps forward', repeat(900, 5), 1000, [1799, 1799]],
  ['small steps back', repeat(-400, 4), 1000, [-1198]],
  ['small steps that cancel out', [900, -900, 900, -900], 1000, []],
  ['a day of drift at 500 ppm', repeat(0.5, 86_400), 1000, []],
  ['drift that is corrected every ten minutes', repeat(300, 144), 600_000, []],
])('the jumps of %s', (_, steps, intervalMs, jumps) => {
  expect(jumpsOf(steps, intervalMs)).toEqual(jumps)
})
