// This script runs one waiting call per seed, with and without other traffic on its connection.
//
//     npm run sim -- failover --seed 42      runs one seed and prints every event
//     npm run sim -- failover --seeds 5000   runs seeds 1 to 5000 without the events
//     npm run sim -- failover --mutations    injects bugs and checks that they are detected
import '../../test/support/s3/aws-isolation.mjs'
import { failoverSimulation } from '../../test/simulation/failover/mutations.js'
import { runSimulationScript } from '../../test/simulation/seed-runner.js'
import { bundledSimulation } from '../../test/simulation/source-mutation.js'

await runSimulationScript(bundledSimulation(failoverSimulation))
