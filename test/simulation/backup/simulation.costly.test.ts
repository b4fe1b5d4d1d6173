// Runs a few seeds of the backup simulation. `npm run sim -- backup --seeds 2000` runs many.
import { expect, test } from 'vitest'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { simulateBackup } from './simulation.js'

/** Between them, the seeds of `always` have every kind of fault. */
const seeds = repetitions({ always: [8, 9], all: firstSeeds(9) })

test.each(seeds)('seed %i violates no invariant', async (seed) => {
  const { failure, statistics } = await simulateBackup(seed)
  expect(failure).toBeUndefined()
  expect(statistics.reads).toBeGreaterThan(0)
})
