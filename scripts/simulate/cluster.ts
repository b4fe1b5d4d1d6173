// This script runs one simulated cluster per seed and prints the seeds that violate an invariant.
//
//     npm run sim -- --seed 42                runs one seed and prints every event
//     npm run sim -- --seed 42 --seeds 1000   runs seeds 42 to 1041 without the events
//     npm run sim -- --mutations              injects bugs and checks that they are detected
//     npm run sim -- --mutations --only vote  runs only the mutations with `vote` in their name
import '../../test/support/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import { findMutation } from '../../test/simulation/mutation.js'
import { mutations } from '../../test/simulation/mutations.js'
import { simulate } from '../../test/simulation/simulation.js'

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string' },
    mutations: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
  },
})

const first = Number(values.seed)
const count = Number(values.seeds ?? 1)
const print = (line: string): void => void process.stdout.write(`${line}\n`)

/** The number of seeds between progress lines. */
const progressIntervalSeeds = 250
/** The maximum number of seeds to try for detecting one mutation. */
const seedsPerMutationMax = 300

async function runMutations(): Promise<void> {
  for (const mutation of mutations) {
    if (!mutation.name.includes(values.only)) continue
    const startedMs = performance.now()
    const detection = await findMutation(mutation, { first, count: seedsPerMutationMax })
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1)
    const outcome =
      detection === undefined ? 'NOT FOUND' : `seed ${detection.seed}: ${detection.failure}`
    print(`${mutation.name}\n    ${seconds} s, ${outcome.split('\n')[0]}`)
    if (detection === undefined) process.exitCode = 1
  }
}

async function main(): Promise<void> {
  const startedMs = performance.now()
  const totals: Record<string, number> = {}
  let failureCount = 0
  const summary = (doneCount: number): string => {
    const seconds = ((performance.now() - startedMs) / 1000).toFixed(1)
    return `${doneCount} seeds, ${failureCount} failed, ${seconds} s ${JSON.stringify(totals)}`
  }
  for (let doneCount = 0; doneCount < count; doneCount++) {
    const seed = first + doneCount
    const result = await simulate(seed, { keepTrace: values.seeds === undefined })
    if (values.seeds === undefined) print(result.trace.join('\n'))
    for (const [name, value] of Object.entries(result.statistics)) {
      totals[name] = (totals[name] ?? 0) + value
    }
    if (result.failure !== undefined) {
      failureCount++
      print(`seed ${seed} failed: ${result.failure}`)
    }
    if (doneCount % progressIntervalSeeds === progressIntervalSeeds - 1)
      print(summary(doneCount + 1))
  }
  print(summary(count))
  process.exitCode = failureCount > 0 ? 1 : 0
}

await (values.mutations ? runMutations() : main())
