// Runs a few seeds of the lease simulation. `npm run sim -- leases --seeds 5000` runs many.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { bundledSimulation } from '../source-mutation.js'
import { leaseMutations, leaseSimulation } from './mutations.js'

const simulate = await bundledSimulation(leaseSimulation).load()
const simulateLeases = (seed: number) => simulate(seed, { keepTrace: true })

test('a seed repeats exactly', async () => {
  expect((await simulateLeases(1)).trace).toEqual((await simulateLeases(1)).trace)
})

test('no healthy lease is lost, and no expired one is reported as held', async () => {
  let survivedEpisodes = 0
  let losses = 0
  let delayedGrants = 0
  const seeds = firstSeeds(repetitions({ always: 80, all: 200 }))
  for (const seed of seeds) {
    const { failure, statistics } = await simulateLeases(seed)
    expect(failure, `seed ${seed}`).toBeUndefined()
    survivedEpisodes += statistics.survivedEpisodes ?? 0
    losses += statistics.losses ?? 0
    delayedGrants += statistics.delayedGrants ?? 0
  }
  expect(survivedEpisodes).toBeGreaterThan(seeds.length / 2)
  expect(losses).toBeGreaterThan(seeds.length / 4)
  expect(delayedGrants).toBeGreaterThan(seeds.length / 8)
})

test('a step back does not cancel the renewal that is about to confirm a lease', async () => {
  const { failure, trace } = await simulateLeases(4225)
  expect(trace.join('\n')).toContain('134839 forward 12672 ms\n135146 back 525 ms')
  expect(failure).toBeUndefined()
})

test.each(leaseMutations)('the mutation $name still applies', ({ file, original }) => {
  const source = readFileSync(new URL(`../../../src/data/${file}`, import.meta.url), 'utf8')
  expect(source).toContain(original)
})
