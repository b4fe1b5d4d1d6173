// This script runs every kind of consumer of a watch per seed, through compactions and a restore.
//
//     npm run sim -- watch --seed 42      runs one seed and prints every event
//     npm run sim -- watch --seeds 2000   runs seeds 1 to 2000 without the events
//     npm run sim -- watch --mutations    injects bugs and checks that they are detected
import '../../test/support/s3/aws-isolation.mjs'
import { runSimulationScript } from '../../test/simulation/seed-runner.js'
import { bundledSimulation } from '../../test/simulation/source-mutation.js'
import { watchSimulation } from '../../test/simulation/watch/mutations.js'

await runSimulationScript(bundledSimulation(watchSimulation))
