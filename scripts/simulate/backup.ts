// This script runs one simulated backup per seed and prints the seeds that violate an invariant.
//
//     npm run sim -- backup --seed 42      runs one seed and prints every event
//     npm run sim -- backup --seeds 2000   runs seeds 1 to 2000 without the events
//     npm run sim -- backup --mutations    injects bugs and checks that they are detected
//     npm run sim -- backup --mutations --only TTL     only the bugs with this text in their name
import '../../test/support/s3/aws-isolation.mjs'
import { backupMutations } from '../../test/simulation/backup/mutations.js'
import { runSimulationScript } from '../../test/simulation/seed-runner.js'
import { bundledSimulation } from '../../test/simulation/source-mutation.js'

await runSimulationScript(
  bundledSimulation({
    entryPoint: 'test/simulation/backup/simulation.ts',
    exportName: 'simulateBackup',
    mutations: backupMutations,
  }),
)
