// Runs a few seeds of the backup simulation. `npm run sim:backup -- --seeds 2000` runs many.
import { expect, test } from 'vitest'
import { allowSlowTests } from '../../support/timeouts.js'
import { simulateBackup } from './simulation.js'

allowSlowTests()

test.each([1, 2, 3, 4, 5, 6, 7, 8])('seed %i violates no invariant', async (seed) => {
  const { failure, statistics } = await simulateBackup(seed)
  expect(failure).toBeUndefined()
  expect(statistics.reads).toBeGreaterThan(0)
})
