// This benchmark measures logins with a password, at the default bcrypt cost. It measures the
// single executable too, if that has been built. Every round starts new servers, and warms them up
// with eight logins.
import { existsSync } from 'node:fs'
import path from 'node:path'
import { TokenClient } from '../../test/server/token-client.js'
import { checkout } from '../../test/support/program.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples, type Goal } from '../harness/comparison.js'
import { cpuSeconds } from '../harness/processes.js'
import {
  baselineServer,
  bundledServer,
  type MeasuredServer,
  type ServerKind,
  startServer,
} from '../harness/servers.js'

const rounds = 3
const root = { name: 'root', password: 'secret' }

interface LoginLoad {
  label: string
  total: number
  inFlight: number
  goal?: Goal
}

const loads: readonly LoginLoad[] = [
  { label: '40 logins, 8 at once', total: 40, inFlight: 8, goal: budgets.logins },
  { label: '10 logins, one at a time', total: 10, inFlight: 1 },
]

interface LoadTimes {
  wallMs: number
  cpuMs: number
}

export async function benchLogins({ print }: BenchContext): Promise<void> {
  const withResults = (kind: ServerKind) => ({ kind, results: [] as LoadTimes[][] })
  const ours = bundledServers().map(withResults)
  const theirs = withResults(baselineServer())
  const sides = [...ours, theirs]
  for (let round = 0; round < rounds; round++) {
    for (const { kind, results } of sides) results.push(await runLoads(kind))
    sides.reverse()
  }
  for (const [index, { label, goal }] of loads.entries()) {
    const series = ({ kind, results }: typeof theirs, metric: keyof LoadTimes) => ({
      name: kind.program.name,
      samples: results.map((result) => result[index]?.[metric] ?? Number.NaN),
    })
    const format = { digits: 0, unit: 'ms' }
    for (const side of ours) {
      const pair = (metric: keyof LoadTimes) =>
        [series(side, metric), series(theirs, metric)] as const
      print(compareSamples(label, ...pair('wallMs'), { ...format, goal }))
      print(compareSamples('  processor time of the server', ...pair('cpuMs'), format))
    }
  }
}

function bundledServers(): ServerKind[] {
  const file = path.join(checkout, 'dist/bin/tsctl')
  const executable = { ...bundledServer, program: { name: 'executable', argv: [file] } }
  return existsSync(file) ? [bundledServer, executable] : [bundledServer]
}

/** Starts a server with authentication, and returns the times of each of `loads`. */
async function runLoads(kind: ServerKind): Promise<LoadTimes[]> {
  await using server = await startServer(kind)
  await using client = new TokenClient(server.port)
  await client.call('UserAdd', root)
  await client.call('RoleAdd', { name: 'root' })
  await client.call('UserGrantRole', { user: root.name, role: 'root' })
  await client.call('AuthEnable', {})
  await measure(server, client, { total: 8, inFlight: 8 })
  const times: LoadTimes[] = []
  for (const load of loads) times.push(await measure(server, client, load))
  return times
}

async function measure(
  { pid }: MeasuredServer,
  client: TokenClient,
  { total, inFlight }: Pick<LoginLoad, 'total' | 'inFlight'>,
): Promise<LoadTimes> {
  let startedCount = 0
  const logInRepeatedly = async () => {
    while (startedCount++ < total) await client.call('Authenticate', root)
  }
  const [startMs, cpuSecondsBefore] = [performance.now(), cpuSeconds(pid)]
  await Promise.all(Array.from({ length: inFlight }, logInRepeatedly))
  return { wallMs: performance.now() - startMs, cpuMs: (cpuSeconds(pid) - cpuSecondsBefore) * 1000 }
}
