// Runs random Raft simulations. A failure reports its seed; `SEED=42` runs only
// that seed and includes its trace.
import { expect, test } from 'vitest'
import { firstSeeds, repetitions } from '../../support/runner/repetitions.js'
import { RandomNetwork } from './random-network.js'

const selectedSeed = process.env.SEED
const seeds = selectedSeed
  ? [Number(selectedSeed)]
  : firstSeeds(repetitions({ always: 30, all: 300 }))
const actionCount = 2_000

test(`${seeds.length} random histories of five members satisfy the Raft invariants`, () => {
  let applied = 0
  let reads = 0
  for (const seed of seeds) {
    const network = new RandomNetwork(seed, { keepTrace: selectedSeed !== undefined })
    try {
      network.runWithFaults(actionCount)
      network.settle()
      network.checkLogs()
    } catch (cause) {
      throw new Error(`seed ${seed}: ${String(cause)}\n${network.trace}`, { cause })
    }
    applied += network.appliedCount
    reads += network.readCount
  }
  // The faults must not be so severe that the cluster never makes progress.
  expect(applied / seeds.length).toBeGreaterThan(10)
  expect(reads / seeds.length).toBeGreaterThan(5)
})
