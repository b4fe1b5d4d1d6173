// This script simulates reads of a backup at relative times, across steps of the clock.
//
//     npm run sim -- times --seed 42      runs one seed and prints every event
//     npm run sim -- times --seeds 2000   runs seeds 1 to 2000 without the events
//     npm run sim -- times --mutations    injects bugs and checks that they are detected
import '../../test/support/s3/aws-isolation.mjs'
import { relativeTimeMutations } from '../../test/simulation/backup/mutations.js'
import { runSimulationScript } from '../../test/simulation/seed-runner.js'
import { bundledSimulation } from '../../test/simulation/source-mutation.js'

await runSimulationScript(
  bundledSimulation({
    entryPoint: 'test/simulation/backup/relative-times.ts',
    exportName: 'simulateRelativeTimes',
    mutations: relativeTimeMutations,
  }),
)
