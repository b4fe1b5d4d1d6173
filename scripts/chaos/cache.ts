// This script verifies the client's key cache against the cluster across disconnects, compactions
// and a restore. With `--program etcd`, it uses the etcd on the PATH.
//
//     npx tsx scripts/chaos/cache.ts --program etcd --changes 100000 --seed 1
import '../../test/support/s3/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import { startBundled, startReal } from '../../test/sdk/client/on-both-servers.js'
import { verifyCache } from '../../test/sdk/client/verify-cache.js'
import { seededRandom } from '../../test/support/network/cutting-proxy.js'

const { values } = parseArgs({
  options: {
    program: { type: 'string', default: 'tsctl' },
    changes: { type: 'string', default: '100000' },
    seed: { type: 'string', default: '1' },
  },
})
const report = await verifyCache({
  start: values.program === 'etcd' ? startReal : startBundled,
  changeCount: Number(values.changes),
  random: seededRandom(Number(values.seed)),
})
console.log(JSON.stringify(report))
process.exitCode = report.wrongKeys + report.gaps > 0 ? 1 : 0
