// This script runs one simulated mirror per seed and prints the seeds that violate an invariant.
//
//     npm run sim -- mirror --seed 42      runs one seed and prints every event
//     npm run sim -- mirror --seeds 2000   runs seeds 1 to 2000 without the events
//     npm run sim -- mirror --mutations    injects bugs and checks that they are detected
//     npm run sim -- mirror --mutations --only lease   only the bugs with this text in their name
import '../../test/support/s3/aws-isolation.mjs'
import { mirrorSimulation } from '../../test/simulation/mirror/mutations.js'
import { runSimulationScript } from '../../test/simulation/seed-runner.js'
import { bundledSimulation } from '../../test/simulation/source-mutation.js'

await runSimulationScript(bundledSimulation(mirrorSimulation))
