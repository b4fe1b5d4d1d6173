// Runs a few seeds of this simulation. `npm run sim -- renewals --seeds 2000` runs many.
import { expect, test } from 'vitest'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { bundledSimulation } from '../source-mutation.js'
import { renewalSimulation } from './mutations.js'

const { load, mutations } = bundledSimulation(renewalSimulation)
const seeds = firstSeeds(repetitions({ always: 18, all: 200 }))

test('a TTL is true when it is written, also if it was forwarded', async () => {
  const simulate = await load()
  const outcomes = new Set<string>()
  for (const seed of seeds) {
    const { failure, statistics } = await simulate(seed, { keepTrace: false })
    expect(failure, `seed ${seed}`).toBeUndefined()
    for (const [name, count] of Object.entries(statistics)) if (count > 0) outcomes.add(name)
  }
  expect([...outcomes].sort()).toEqual(['expired', 'failedBatches', 'forwarded', 'renewed'])
})

test.each(repetitions({ always: mutations.slice(0, 1), all: mutations }))(
  'detects that $name',
  async (mutation) => {
    const simulate = await load(mutation)
    let failure: string | undefined
    for (const seed of seeds) failure ??= (await simulate(seed, { keepTrace: false })).failure
    expect(failure).toBeDefined()
  },
)
