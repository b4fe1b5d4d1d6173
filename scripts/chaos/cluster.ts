// This script runs a chaos test with three member processes, clients that read and write, and
// programs that take a lock. It kills and suspends all of them at random and erases members' disks.
// Then it checks the responses that the clients received.
//
//     npx tsx scripts/chaos/cluster.ts --rounds 200 --seed 1
//
// In every fifth round, a member loses its disk; half of the time, all members are killed at that
// moment. The member restarts with its original flags, must be refused, and is replaced.
//
// The clients' history must be linearizable, every acknowledged write must exist, and all members
// must have the same hash. No two programs may hold the lock at once, judging by the times at which
// they checked `lock.lost`.
import '../../test/support/s3/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import { startProcessCluster } from '../../test/support/servers/cluster.js'
import { seededRandom } from '../../test/support/values/seeded-random.js'
import { runChaos } from '../../test/support/workloads/chaos.js'

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '200' },
    seed: { type: 'string', default: '1' },
    members: { type: 'string', default: '3' },
  },
})

const print = (line: string): void => void process.stdout.write(`${line}\n`)

const memberCount = Number(values.members)
const flags = ['--snapshot-count=1000', '--snapshot-catchup-entries=1000', '--log-level=warn']
await using cluster = await startProcessCluster({
  programs: Array.from({ length: memberCount }, () => 'tsctl' as const),
  flags,
})
const random = seededRandom(Number(values.seed))
const result = await runChaos(cluster, { rounds: Number(values.rounds), random, log: print })
print(`all checks passed: ${JSON.stringify(result)}`)
