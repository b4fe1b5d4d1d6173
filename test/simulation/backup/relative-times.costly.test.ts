// Simulates relative times with a few seeds. `npm run sim -- times --seeds 2000` runs many.
import { expect, test } from 'vitest'
import { repetitions } from '../../support/runner/repetitions.js'
import { simulateRelativeTimes } from './relative-times.js'

/** Between them, the seeds of `always` have every kind of fault. */
const seeds = repetitions({ always: [1, 2, 5], all: [1, 2, 4, 5, 6] })

test.each(seeds)('with seed %i, each read is right or refused', async (seed) => {
  const { failure, statistics } = await simulateRelativeTimes(seed)
  expect(failure).toBeUndefined()
  expect(statistics.reads).toBeGreaterThan(0)
})
