// This script compares `doctor --from` with what a server does on the directory, for healthy
// members and for faults, and follows each printed remedy. It needs a build.
//
//     npm run sim -- stopped-member --seeds 5   runs every kind with the seeds 1 to 5
//
//     --seed N                the first seed
//     --kind PATTERN          runs only the kinds whose name matches
//     --etcd PROGRAM          the etcd that writes and opens the directories, or `tsctl`
//     --upgrade-to PROGRAM    etcd 3.6, for the kinds about the v2 API
//     --downgrade-to PROGRAM  the minor version before --etcd, for the downgrade
//
// The kinds about owners and disks need root. With `--etcd tsctl`, only the healthy kinds run.
import '../../test/support/s3/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import {
  findSkipReason,
  minorVersionOf,
} from '../../test/simulation/stopped-member/requirements.js'
import { kinds, simulateKind } from '../../test/simulation/stopped-member/simulation.js'
import { enterMountNamespace } from '../../test/support/disks/mount-namespace.js'
import { programArgv } from '../../test/support/programs/program.js'

const { values: flags } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    kind: { type: 'string', default: '' },
    etcd: { type: 'string', default: 'etcd' },
    'upgrade-to': { type: 'string' },
    'downgrade-to': { type: 'string' },
  },
})
if (!/^\d+$/.test(flags.seed + flags.seeds)) throw new Error('a seed must be a whole number')

const hasMountNamespace = enterMountNamespace()

const isBundled = flags.etcd === 'tsctl'
const optional = (program: string | undefined) => (program === undefined ? undefined : [program])
const programs = {
  server: isBundled ? [...programArgv(), 'server'] : [flags.etcd],
  upgrade: optional(flags['upgrade-to']),
  downgrade: optional(flags['downgrade-to']),
}
const minor = isBundled ? undefined : minorVersionOf(flags.etcd)
const seeds = Array.from({ length: Number(flags.seeds) }, (_, i) => Number(flags.seed) + i)
const counts = { healthy: 0, faulty: 0, failed: 0, skipped: 0 }
for (const kind of kinds.filter(({ name }) => new RegExp(flags.kind).test(name))) {
  const reason = findSkipReason(kind, { programs, minor, hasMountNamespace })
  if (reason !== undefined) {
    counts.skipped++
    console.log(`skipped  ${kind.name}: ${reason}`)
    continue
  }
  for (const seed of seeds) {
    const failure = await simulateKind(kind, { seed, programs }).catch(
      (error: Error) => `${error.stack} ${error.cause ?? ''}`,
    )
    counts[failure !== undefined ? 'failed' : kind.problem === undefined ? 'healthy' : 'faulty']++
    const label = `${kind.name}, seed ${seed}`
    console.log(failure === undefined ? `ok       ${label}` : `FAILED   ${label}: ${failure}`)
  }
}
console.log(
  `${counts.healthy} healthy and ${counts.faulty} faulty members agree, ` +
    `${counts.failed} runs failed, ${counts.skipped} kinds were skipped`,
)
if (counts.failed > 0) process.exitCode = 1
