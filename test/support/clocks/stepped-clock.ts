// This helper lets a test set the wall clock of the code that runs in the test process.
import { beforeAll } from 'vitest'
import { systemClock } from '../../../src/platform/time/clock.js'

/**
 * Returns a function that steps the wall time of `systemClock`, for the tests of the calling file.
 * Between steps it follows the monotonic time, so that a stall under `ignoreStalls()`, which must
 * be called first, does not look like a step.
 */
export function useSteppedClock(): (ms: number) => void {
  let offsetMs = 0
  beforeAll(() => {
    const { wall } = systemClock
    offsetMs = wall() - systemClock.now()
    systemClock.wall = () => Math.floor(systemClock.now() + offsetMs)
    return () => {
      systemClock.wall = wall
    }
  })
  return (ms) => {
    offsetMs += ms
  }
}
