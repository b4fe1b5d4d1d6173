// Runs a few seeds of this simulation. `npm run sim -- watch --seeds 2000` runs many.
import { expect, test } from 'vitest'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { bundledSimulation } from '../source-mutation.js'
import { watchSimulation } from './mutations.js'

const { load, mutations } = bundledSimulation(watchSimulation)

test('no consumer of a watch misses a change silently, or reports a false loss', async () => {
  const simulate = await load()
  const outcomes = new Set<string>()
  for (const seed of firstSeeds(repetitions({ always: 40, all: 200 }))) {
    const { failure, statistics } = await simulate(seed, { keepTrace: false })
    expect(failure, `seed ${seed}`).toBeUndefined()
    for (const name of Object.keys(statistics)) outcomes.add(name)
  }
  expect([...outcomes]).toEqual(
    expect.arrayContaining(['restores reported', 'compactions reported', 'copies compared']),
  )
})

const frequent = mutations.filter(({ name }) => /^--initial|has undone/.test(name))

// The step `simulations` of the scheduled run tries the rare ones, which need hundreds of seeds.
test.each(frequent)('detects that $name', async (mutation) => {
  const simulate = await load(mutation)
  let failure: string | undefined
  for (const seed of firstSeeds(200))
    failure ??= (await simulate(seed, { keepTrace: false })).failure
  expect(failure).toBeDefined()
})
