// This script runs one holder of a lease per seed, while its clock is set and it is suspended.
//
//     npm run sim -- leases --seed 42      runs one seed and prints every event
//     npm run sim -- leases --seeds 5000   runs seeds 1 to 5000 without the events
//     npm run sim -- leases --mutations    injects bugs and checks that they are detected
import '../../test/support/s3/aws-isolation.mjs'
import { leaseSimulation } from '../../test/simulation/leases/mutations.js'
import { runSimulationScript } from '../../test/simulation/seed-runner.js'
import { bundledSimulation } from '../../test/simulation/source-mutation.js'

await runSimulationScript(bundledSimulation(leaseSimulation))
