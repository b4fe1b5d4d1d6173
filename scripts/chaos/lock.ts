// This script runs `lock` commands around jobs with child processes, under signals, stalled readers
// and outages, and fails if two jobs overlap. It needs Linux and a build.
// The children are orphaned, fork, or ignore signals, and `flock` detects an overlap. The suite has
// a short form, which `npm run check:install` repeats with the executable.
//
//     npx tsx scripts/chaos/lock.ts --rounds 20 --seed 1
//
// Each round has the next seed. TSCTL_BINARY selects the single executable.
import '../../test/support/s3/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import { runLockChaos } from '../../test/cli/commands/lock/chaos.js'
import { startEmbedded } from '../../test/support/servers/embedded.js'

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '20' },
    seed: { type: 'string', default: '1' },
  },
})

await using server = await startEmbedded({ storage: 'memory' })
for (let round = 0; round < Number(values.rounds); round++) {
  const seed = Number(values.seed) + round
  const findings = await runLockChaos({
    port: server.port,
    seed,
    laneCount: 4,
    ttlsSeconds: [3, 5, 8, 10],
    outageToleranceSeconds: 0,
  })
  console.log(`seed ${seed}: ${findings.join('\n  ') || 'no overlap'}`)
  if (findings.length > 0) process.exitCode = 1
}
