// This benchmark measures logins with a password, at the default bcrypt cost. Every round starts
// new servers, and warms them up with eight logins.
import { TokenClient } from '../../test/support/clients/token-client.js'
import type { BenchContext } from '../core-benchmarks.js'
import { cpuSeconds, type Program, runtimes } from '../harness/processes.js'
import { etcd, type MeasuredServer, serverOf, startServer } from '../harness/servers.js'
import { compareAllMetrics, findSides } from '../harness/turns.js'

const rounds = 4
const root = { name: 'root', password: 'secret' }

interface LoginLoad {
  label: string
  total: number
  inFlight: number
}

const loads: readonly LoginLoad[] = [
  { label: '40 logins, 8 at once', total: 40, inFlight: 8 },
  { label: '10 logins, one at a time', total: 10, inFlight: 1 },
]

interface LoadTimes {
  wallMs: number
  cpuMs: number
}

export async function benchLogins({ print }: BenchContext): Promise<void> {
  for (const runtime of runtimes) {
    const sides = findSides(etcd.program, runtime)
    const { printRow, printCpuRow } = await compareAllMetrics({ rounds, sides, print }, runLoads)
    for (const [index, { label }] of loads.entries()) {
      const metric = (name: keyof LoadTimes) => (all: LoadTimes[]) => all[index]?.[name] ?? []
      const format = { digits: 0, unit: 'ms' }
      printRow(label, metric('wallMs'), { ...format, goal: 'held' })
      printCpuRow('  processor time of the server', metric('cpuMs'), format)
    }
  }
}

/** Starts a server with authentication, and returns the times of each of `loads`. */
async function runLoads(program: Program): Promise<LoadTimes[]> {
  await using server = await startServer(serverOf(program))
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
