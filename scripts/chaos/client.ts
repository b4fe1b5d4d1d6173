// This script runs programs that use the client library, and the commands `watch --state` and
// `lock`, against a cluster with one fault in each round. It needs the build. With
// `--program etcd`, it uses the etcd on the PATH.
//
//     npx tsx scripts/chaos/client.ts --program etcd --tokens jwt --rounds 200 --seed 1
//     npx tsx scripts/chaos/client.ts --program etcd --rounds 10 --faults learner,removal
//
// At the end, it prints how often each fault, effect and error has occurred. A failure prints the
// seed, the round, the last events and the members' warnings.
//
// After each round, these must hold:
//
// - Every watch has delivered exactly the written changes, in order, unless it has reported a
//   restore or an unavoidable compaction.
// - The state file is never ahead of the output of `watch`, and is behind it only after a kill.
// - Every cache equals the store, every key is registered, and every observer sees the leader.
// - Every program gets the lock, no two holders overlap, and fencing tokens increase between
//   restores.
// - Every acknowledged write exists, and no write exists whose error has `isOutcomeUnknown` unset.
// - A fault explains every error.
import '../../test/support/s3/aws-isolation.mjs'
import { inspect, parseArgs } from 'node:util'
import {
  type FaultName,
  faults,
  type Round,
  runClientChaos,
} from '../../test/sdk/client/chaos/run.js'
import { seededRandom } from '../../test/support/values/seeded-random.js'

const { values } = parseArgs({
  options: {
    program: { type: 'string', default: 'tsctl' },
    tokens: { type: 'string', default: 'simple' },
    members: { type: 'string', default: '3' },
    rounds: { type: 'string', default: '200' },
    seed: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
    faults: { type: 'string', default: Object.keys(faults).join(',') },
  },
})

const print = (line: string): void => void process.stdout.write(`${line}\n`)
const seed = Number(values.seed)
const random = seededRandom(seed)
const isFaultName = (name: string): name is FaultName => Object.hasOwn(faults, name)

const faultNames = values.faults.split(',').map((name) => {
  if (isFaultName(name)) return name
  throw new Error(`unknown fault ${name}; the faults are ${Object.keys(faults).join(', ')}`)
})

/** Every fault is drawn once before any is drawn again, so that all occur equally often. */
const undrawn: FaultName[] = []

function drawRound(): Round {
  if (undrawn.length === 0) undrawn.push(...faultNames)
  const [fault = 'kill'] = undrawn.splice(random(undrawn.length), 1)
  // A fifth of the faults outlast the leases (2 s), and some of those the tokens (3 s).
  const durationMs = random(5) === 0 ? 2000 + random(1500) : random(600)
  const lockCommand = random(2) === 0 ? undefined : random(2) === 0 ? 'holds' : 'competes'
  return { fault, durationMs, lockCommand, checksWatchCommand: true }
}

const counts = await runClientChaos({
  program: values.program === 'etcd' ? 'etcd' : 'tsctl',
  tokens: values.tokens === 'jwt' ? 'jwt' : 'simple',
  memberCount: Number(values.members),
  programNames: ['a', 'b', 'c'],
  rounds: Array.from({ length: Number(values.rounds) }, drawRound),
  seed,
  log: print,
  isVerbose: values.verbose,
}).catch((error: Error) => {
  print(`${error.message}\n--- cause\n${inspect(error.cause)}`)
  process.exit(1)
})
for (const name of Object.keys(counts).sort()) print(`${String(counts[name]).padStart(7)} ${name}`)
print(`all checks passed in ${Math.round(performance.now() / 1000)} s`)
