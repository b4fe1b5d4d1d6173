// This script damages members of real etcd clusters, and follows what `doctor --from` prints and
// what the guides say, each twice in a row. It needs a build.
//
//     npm run sim -- recovery --seeds 48   runs each of the 48 scenarios once, and the guides
//
//     --seed N          the first seed, which also selects the scenario
//     --etcd PROGRAM    the etcd of the members, or `tsctl`
//     --no-guides       leaves out the guides
import '../../test/support/s3/aws-isolation.mjs'
import { parseArgs } from 'node:util'
import { backupAges, drillRecovery, type Scenario } from '../../test/simulation/recovery/drill.js'
import { drillGuide, procedures } from '../../test/simulation/recovery/guides.js'
import { layouts } from '../../test/simulation/recovery/site.js'
import { enterMountNamespace } from '../../test/support/disks/mount-namespace.js'
import { programArgv } from '../../test/support/programs/program.js'

const { values: flags } = parseArgs({
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    etcd: { type: 'string', default: 'etcd' },
    'no-guides': { type: 'boolean', default: false },
  },
})
if (!/^\d+$/.test(flags.seed + flags.seeds)) throw new Error('a seed must be a whole number')
const hasMountNamespace = enterMountNamespace()

const server = flags.etcd === 'tsctl' ? [...programArgv(), 'server'] : [flags.etcd]
const clusters = [
  { size: 3, damagedCount: 1 },
  { size: 3, damagedCount: 2 },
  { size: 3, damagedCount: 3 },
  { size: 1, damagedCount: 1 },
]
const scenarios: Scenario[] = layouts.flatMap((layout) =>
  backupAges.flatMap((backup) => clusters.map((cluster) => ({ ...cluster, layout, backup }))),
)
const counts = { ok: 0, FAILED: 0, skipped: 0 }

async function report(label: string, layout: string, run: () => Promise<string[]>): Promise<void> {
  const [result, lines]: [keyof typeof counts, string[]] =
    layout === 'mounted' && !hasMountNamespace
      ? ['skipped', ['it needs a mount namespace']]
      : await run().then(
          (rounds) => ['ok', rounds],
          (error: Error) => ['FAILED', [error.message]],
        )
  counts[result]++
  console.log([`${result.padEnd(8)} ${label}`, ...lines].join('\n           '))
}

const firstSeed = Number(flags.seed)
for (let seed = firstSeed; seed < firstSeed + Number(flags.seeds); seed++) {
  const scenario = scenarios[seed % scenarios.length]
  if (scenario === undefined) break
  const { size, damagedCount, layout, backup } = scenario
  const label = `seed ${seed}: ${damagedCount} of ${size} members, ${layout}, backup: ${backup}`
  await report(label, layout, () => drillRecovery(scenario, { seed, server }))
}
for (const layout of flags['no-guides'] ? [] : (['plain', 'linked', 'mounted'] as const)) {
  for (const procedure of procedures) {
    const run = () => drillGuide(procedure, { seed: firstSeed, server, layout })
    await report(`${procedure.name}, ${layout}`, layout, run)
  }
}
console.log(`${counts.ok} drills passed, ${counts.FAILED} failed, ${counts.skipped} were skipped`)
if (counts.FAILED > 0) process.exitCode = 1
