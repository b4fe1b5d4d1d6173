// This script restarts the members of a cluster one after another while clients write through all
// of them, and prints the failed writes and the longest wait. It needs a build. `etcd` is the one
// on the PATH. It exits with 1 if a write is lost or applied twice, or if a write fails although
// all members are tsctl and stop gracefully.
//
//     npx tsx scripts/chaos/rolling-restarts.ts [--members tsctl,tsctl,etcd] [--rounds 20] [--kill]
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { type Program, startProcessCluster } from '../../test/support/servers/cluster.js'
import { runRollingRestarts } from '../../test/support/workloads/rolling-restarts.js'

const { values: flags } = parseArgs({
  options: {
    members: { type: 'string', default: 'tsctl,tsctl,tsctl' },
    rounds: { type: 'string', default: '20' },
    kill: { type: 'boolean', default: false },
    'max-cluster-version': { type: 'string' },
  },
})

const programs = flags.members.split(',').map((name): Program => {
  assert(name === 'tsctl' || name === 'etcd', `--members: ${name} is neither tsctl nor etcd`)
  return name
})
const version = flags['max-cluster-version']
await using cluster = await startProcessCluster({
  programs,
  bundledFlags: version === undefined ? [] : [`--max-cluster-version=${version}`],
})
const result = await runRollingRestarts(cluster, {
  rounds: Number(flags.rounds),
  writerCount: 12,
  writesBetween: 50,
  signal: flags.kill ? 'SIGKILL' : 'SIGTERM',
})
console.log(JSON.stringify(result, undefined, 2))
if (!flags.kill && !programs.includes('etcd'))
  assert.deepEqual(result.failures, {}, 'writes failed')
