// These benchmarks run the load of `mixed-load.ts`: on one member beside etcd, and on three tsctl
// members, to check that no pause costs the leader its leadership.
import { startProcessCluster, waitForLeader } from '../../test/support/servers/cluster.js'
import type { BenchContext } from '../core-benchmarks.js'
import { cpuSeconds, peakResidentBytes } from '../harness/processes.js'
import { etcd, type ServerKind, serverOf, startServer } from '../harness/servers.js'
import { findSides, takeTurns } from '../harness/turns.js'
import { type MixedLoadOptions, runMixedLoad } from '../load/mixed-load.js'

/** The largest quota that etcd recommends. The history of a minute is larger than the objects. */
const quotaFlag = `--quota-backend-bytes=${8 * 2 ** 30}`

/** The default duration includes two compactions and their aftermath. */
const defaults: MixedLoadOptions = { megabytes: 1_000, seconds: 150, compactionIntervalSeconds: 60 }

const describe = ({ megabytes, seconds, compactionIntervalSeconds }: MixedLoadOptions): string =>
  `${megabytes} MB, ${seconds} s, compacted every ${compactionIntervalSeconds} s`

export async function benchMixedLoad({ print, mixedLoad }: BenchContext): Promise<void> {
  const options = { ...defaults, ...mixedLoad }
  const turns = { rounds: 1, sides: findSides(etcd.program), print }
  const printRow = await takeTurns(turns, (program) => measureServer(serverOf(program), options))
  print(`mixed load: ${describe(options)}`)
  printRow('  calls', (it) => it.rate, { digits: 0, unit: '/s', goal: 'held' })
  printRow('  latency, p99', (it) => it.p99Ms, { digits: 1, unit: 'ms', goal: 'held' })
  printRow('  latency, p99.9', (it) => it.p999Ms, { digits: 1, unit: 'ms' })
  printRow('  longest pause of writes', (it) => it.longestPauseMs, { digits: 0, unit: 'ms' })
  printRow('  processor time of the server', (it) => it.costUs, { digits: 0, unit: 'us' })
  printRow('  peak resident memory', (it) => it.peakMegabytes, { digits: 0, unit: 'MB' })
}

async function measureServer({ program, args }: ServerKind, options: MixedLoadOptions) {
  await using server = await startServer({ program, args: (at) => [...args(at), quotaFlag] })
  let cpuSecondsBefore = 0
  const result = await runMixedLoad([server.port], options, () => {
    cpuSecondsBefore = cpuSeconds(server.pid)
  })
  return {
    ...result,
    costUs: ((cpuSeconds(server.pid) - cpuSecondsBefore) * 1e6) / (result.rate * options.seconds),
    peakMegabytes: peakResidentBytes(server.pid) / 1e6,
  }
}

/** Runs the load on all three members for ten minutes, and fails if there was an election. */
export async function benchMixedLoadOnCluster({ print, mixedLoad }: BenchContext): Promise<void> {
  const options = { ...defaults, seconds: 600, ...mixedLoad }
  await using cluster = await startProcessCluster({
    programs: ['tsctl', 'tsctl', 'tsctl'],
    flags: [quotaFlag, '--log-level=warn'],
  })
  await waitForLeader(cluster.members)
  const ports = cluster.members.map(({ clientUrl }) => Number(new URL(clientUrl).port))
  const { rate, p99Ms, p999Ms, longestPauseMs, electionCount } = await runMixedLoad(ports, options)
  print(`mixed load on three members: ${describe(options)}`)
  print(`  ${rate.toFixed(0)} calls/s, p99 ${p99Ms.toFixed(1)} ms, p99.9 ${p999Ms.toFixed(1)} ms`)
  print(`  longest pause of writes ${longestPauseMs.toFixed(0)} ms, ${electionCount} elections`)
  if (electionCount > 0) throw new Error('the leader lost its leadership')
}
