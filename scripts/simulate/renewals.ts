// This script runs one keep-alive stream per seed, on a leader or a follower.
//
//     npm run sim -- renewals --seed 42      runs one seed and prints every event
//     npm run sim -- renewals --seeds 5000   runs seeds 1 to 5000 without the events
//     npm run sim -- renewals --mutations    injects bugs and checks that they are detected
import '../../test/support/s3/aws-isolation.mjs'
import { renewalSimulation } from '../../test/simulation/renewals/mutations.js'
import { runSimulationScript } from '../../test/simulation/seed-runner.js'
import { bundledSimulation } from '../../test/simulation/source-mutation.js'

await runSimulationScript(bundledSimulation(renewalSimulation))
