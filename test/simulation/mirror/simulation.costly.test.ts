// Runs a few seeds of the mirror simulation. `npm run sim -- mirror --seeds 2000` runs many.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { bundledSimulation } from '../source-mutation.js'
import { mirrorMutations, mirrorSimulation } from './mutations.js'

// The commands load modules lazily. Only in a bundle does that take no real time, in which the
// virtual clock would advance.
const simulate = await bundledSimulation(mirrorSimulation).load()
const simulateMirror = (seed: number) => simulate(seed, { keepTrace: true })

test('a seed repeats exactly', async () => {
  const seed = repetitions({ always: 3, all: 1 })
  expect((await simulateMirror(seed)).trace).toEqual((await simulateMirror(seed)).trace)
})

/** The seeds of `always` have stops, resets, promotions and restores that cannot be detected. */
const seeds = repetitions({ always: [4, 8, 10], all: firstSeeds(20) })

test.each(seeds)('seed %i violates no invariant', async (seed) => {
  const { failure, statistics } = await simulateMirror(seed)
  expect(failure).toBeUndefined()
  expect(statistics.checkedRevisions).toBeGreaterThan(0)
  expect(statistics.checkedCommandWrites).toBeGreaterThan(0)
})

test.each(mirrorMutations)('the mutation $name still applies', ({ file, original }) => {
  const source = readFileSync(new URL(`../../../src/data/${file}`, import.meta.url), 'utf8')
  expect(source).toContain(original)
})
