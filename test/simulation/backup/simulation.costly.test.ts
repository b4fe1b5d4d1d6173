// Runs a few seeds of the backup simulation. `npm run sim -- backup --seeds 2000` runs many.
import { expect, test } from 'vitest'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { simulateBackup } from './simulation.js'

/** It damages the snapshot that a running prune has just verified. */
const damageDuringPruneSeed = 301_523_045

/** Between them, the seeds of `always` have every kind of fault. */
const seeds = repetitions({ always: [6, 7], all: [...firstSeeds(8), damageDuringPruneSeed] })

test.each(seeds)('seed %i violates no invariant', async (seed) => {
  const { failure, statistics } = await simulateBackup(seed)
  expect(failure).toBeUndefined()
  expect(statistics.reads).toBeGreaterThan(0)
})
