// This script runs one simulated cluster per seed and prints the seeds that violate an invariant.
//
//     npm run sim -- --seed 42                runs one seed and prints every event
//     npm run sim -- --seed 42 --seeds 1000   runs seeds 42 to 1041 without the events
//     npm run sim -- --mutations              injects bugs and checks that they are detected
//     npm run sim -- --mutations --only vote  runs only the mutations with `vote` in their name
import '../../test/support/s3/aws-isolation.mjs'
import { simulateWithMutation } from '../../test/simulation/mutation.js'
import { mutations } from '../../test/simulation/mutations.js'
import { runSimulationScript } from '../../test/simulation/seed-runner.js'
import { simulate } from '../../test/simulation/simulation.js'

await runSimulationScript({
  mutations,
  load: async (mutation) => (mutation ? (seed) => simulateWithMutation(mutation, seed) : simulate),
})
