// This script runs programs that use the client library against a cluster with authentication,
// while members are killed and frozen, connections are cut, the cluster is restored, and passwords
// and permissions change. With `--program etcd`, it uses the etcd on the PATH.
//
//     npx tsx scripts/chaos-client.ts --program etcd --tokens jwt --rounds 200 --seed 1
import '../test/support/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import { faultNames, runClientChaos } from '../test/sdk/client/chaos.js'
import { seededRandom } from '../test/support/cutting-proxy.js'

const { values } = parseArgs({
  options: {
    program: { type: 'string', default: 'tsctl' },
    tokens: { type: 'string', default: 'simple' },
    members: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '200' },
    seed: { type: 'string', default: '1' },
  },
})

const print = (line: string): void => void process.stdout.write(`${line}\n`)

const random = seededRandom(Number(values.seed))
const drawFault = () => faultNames[random(faultNames.length)] ?? 'kill'
const errorCounts = await runClientChaos({
  program: values.program === 'etcd' ? 'etcd' : 'tsctl',
  tokens: values.tokens === 'jwt' ? 'jwt' : 'simple',
  memberCount: Number(values.members),
  faults: Array.from({ length: Number(values.rounds) }, drawFault),
  // Some faults outlast the tokens (3 s) and the leases (2 s).
  maxFaultMs: 3500,
  random,
  log: print,
})
print(`all checks passed; errors reported to the programs: ${JSON.stringify(errorCounts)}`)
