// This benchmark measures commands as most people run them: with a context, TLS and a network
// between them and the cluster, and also with a login. It compares the run time and the number of
// round trips with those of etcdctl (NEWER_ETCDCTL if that is set), and counts the round trips of
// tsctl's own commands. It needs hyperfine.
//
// The proxy that adds the latency does not delay the TCP handshake, which would be one more round
// trip for each connection of either program.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import net from 'node:net'
import path from 'node:path'
import { fallbackAfterMs } from '../../src/cli/fast-path/single-call.js'
import { startDelayingProxy } from '../../test/support/network/delaying-proxy.js'
import { checkout } from '../../test/support/programs/program.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples, type Goal } from '../harness/comparison.js'
import { loadDataset } from '../harness/dataset.js'
import { findExecutable } from '../harness/last-release.js'
import { timeCommandsMs } from '../harness/launcher.js'
import { cacheEnv, unpackPackage } from '../harness/packed-build.js'
import {
  clientEnv,
  etcdctl,
  isInstalled,
  measureRun,
  type Program,
  tsctl,
  tsctlOn,
} from '../harness/processes.js'
import { bundledServer, startServer, tlsFlags, withTls } from '../harness/servers.js'

const latencyMs = 30

/**
 * Round trips are counted at a latency that exceeds the work between them, even a login. It stays
 * well below the time after which the fast path gives up, because the full CLI then connects again.
 */
const countingLatencyMs = (2 * fallbackAfterMs) / 3

/** At that latency, some commands take longer than the default timeouts. */
const longTimeouts = ['--dial-timeout=30s', '--command-timeout=30s']

const everydayCommands: readonly { label: string; commandLine: string; goal: Goal }[] = [
  { label: 'get', commandLine: 'get /app/000000000', goal: budgets.latency.read },
  { label: 'get --prefix', commandLine: 'get /app/ --prefix', goal: budgets.latency.read },
  { label: 'put', commandLine: 'put /other value', goal: budgets.latency.write },
  {
    label: 'put --prev-kv',
    commandLine: 'put /other v --prev-kv',
    goal: budgets.latency.fullCliWrite,
  },
  { label: 'del', commandLine: 'del /absent', goal: budgets.latency.write },
  {
    label: 'member list -w table',
    commandLine: 'member list -w table',
    goal: budgets.latency.read,
  },
  { label: 'get of 10 MB', commandLine: 'get /large/ --prefix', goal: budgets.latency.read },
]

const ownCommands = [
  'history /app/000000000',
  'history /app/',
  'diff /app --from 2',
  'export /app',
  'status --timeout=5s',
  'doctor --timeout=5s',
]

const login = { user: 'root', password: 'password' }

/** The way to one port: a context for tsctl, and the same settings as flags for etcdctl. */
interface Route {
  readonly env: NodeJS.ProcessEnv
  readonly etcdctlFlags: readonly string[]
}

interface Setting {
  readonly hasLogin: boolean
  readonly suffix: string
  readonly timed: Route
  /** The route through `counter`. */
  readonly counted: Route
  readonly counter: RoundTripCounter
}

interface Programs {
  readonly ours: readonly Program[]
  readonly theirs: Program
}

export async function benchLatency(bench: BenchContext): Promise<void> {
  const { dir, print } = bench
  if (!isInstalled('hyperfine')) return print('latency: SKIPPED, hyperfine is not installed')
  const programs = findPrograms(bench)
  print(`${latencyMs} ms of latency, a context and TLS; round trips include the TLS handshake`)
  for (const hasLogin of [false, true]) {
    await using server = await startServer(withTls(bundledServer))
    await loadDataset(server.port, { prefix: '/app/', count: 20, valueBytes: 100 })
    await loadDataset(server.port, { prefix: '/large/', count: 1000, valueBytes: 10_000 })
    if (hasLogin) enableAuth(server.port)
    using proxy = await startDelayingProxy(server.tlsPort, latencyMs)
    using counter = await startRoundTripCounter(server.tlsPort)
    const setting = {
      hasLogin,
      suffix: hasLogin ? ', a login' : '',
      timed: createRoute(proxy.port, { dir, hasLogin }),
      counted: createRoute(counter.port, { dir, hasLogin, moreFlags: longTimeouts }),
      counter,
    }
    // These come first, because `doctor` takes more samples of a member that has been busy.
    for (const commandLine of ownCommands) {
      const count = await countRoundTrips(tsctl, commandLine, setting)
      print(`${(commandLine + setting.suffix).padEnd(40)} ${count} round trips`)
    }
    await compareEverydayCommands(bench, programs, setting)
  }
}

/** Counts the round trips of one read and one write, without timing them. */
export async function benchRoundTrips(bench: BenchContext): Promise<void> {
  const { ours, theirs } = findPrograms(bench)
  await using server = await startServer(withTls(bundledServer))
  using counter = await startRoundTripCounter(server.tlsPort)
  const options = { dir: bench.dir, hasLogin: false, moreFlags: longTimeouts }
  const setting = { counter, counted: createRoute(counter.port, options) }
  const format = { digits: 0, unit: 'round trips', goal: budgets.latency.roundTrips }
  for (const commandLine of ['get /app/ --prefix', 'put /other value']) {
    const count = async (program: Program) => ({
      name: program.name,
      samples: [await countRoundTrips(program, commandLine, setting)],
    })
    const baseline = await count(theirs)
    for (const program of ours)
      bench.print(compareSamples(commandLine, await count(program), baseline, format))
  }
}

function findPrograms({ print }: BenchContext): Programs {
  const { NEWER_ETCDCTL: file } = process.env
  const theirs = file === undefined ? etcdctl : { ...etcdctl, argv: [file] }
  print(runProgram(theirs, ['version'], clientEnv(0)).split('\n')[0] ?? '')
  const executable = findExecutable({ name: '', folder: checkout })
  if (executable === undefined) print('executable: SKIPPED, `npm run build:binary` makes it')
  return { ours: executable ? [executable, tsctlOn.node] : [tsctlOn.node], theirs }
}

async function compareEverydayCommands(
  { dir, print }: BenchContext,
  { ours: builds, theirs }: Programs,
  setting: Setting,
): Promise<void> {
  const { timed } = setting
  const onNode = unpackPackage({ name: '', folder: checkout }, dir) ?? tsctlOn.node
  const ours = builds.map((program) => (program === tsctlOn.node ? onNode : program))
  const executables = ours.flatMap((program) => (program === onNode ? [] : program.argv))
  const options = { env: { ...timed.env, ...cacheEnv(dir) }, dir, executables }
  for (const { label: name, commandLine, goal: goalWithoutLogin } of everydayCommands) {
    const label = name + setting.suffix
    const goal = setting.hasLogin ? budgets.latency.withLogin : goalWithoutLogin
    const commands = [theirs, ...ours].map((it) => [...it.argv, ...argsOf(it, commandLine, timed)])
    const [theirMs = [], ...ourMs] = await timeCommandsMs(commands, options)
    const theirCount = await countRoundTrips(theirs, commandLine, setting)
    for (const [index, program] of ours.entries()) {
      const compare = (own: number[], other: number[], format: { unit: string; goal?: Goal }) =>
        compareSamples(
          label,
          { name: program.name, samples: own },
          { name: theirs.name, samples: other },
          { digits: 0, ...format },
        )
      // The time has no goal on Node, whose own start-up takes as long as a round trip.
      print(
        compare(ourMs[index] ?? [], theirMs, {
          unit: 'ms',
          ...(program !== onNode && { goal }),
        }),
      )
      const count = await countRoundTrips(program, commandLine, setting)
      print(
        compare([count], [theirCount], { unit: 'round trips', goal: budgets.latency.roundTrips }),
      )
    }
  }
}

async function countRoundTrips(
  program: Program,
  commandLine: string,
  { counted, counter }: Pick<Setting, 'counted' | 'counter'>,
): Promise<number> {
  counter.count = 0
  await measureRun(program, argsOf(program, commandLine, counted), counted)
  return counter.count
}

interface RoundTripCounter extends Disposable {
  readonly port: number
  /** The longest chain of responses in which each was requested after the previous one arrived. */
  count: number
}

/** Starts a proxy that counts round trips without reading the bytes, so it works with TLS. */
async function startRoundTripCounter(targetPort: number): Promise<RoundTripCounter> {
  const delayed = await startDelayingProxy(targetPort, countingLatencyMs)
  const server = net.createServer({ noDelay: true }, (client) => {
    const upstream = net.connect({ host: '127.0.0.1', port: delayed.port, noDelay: true })
    const sent: { atMs: number; roundTrip: number }[] = []
    client.on('data', () => sent.push({ atMs: performance.now(), roundTrip: counter.count + 1 }))
    upstream.on('data', () => {
      // Only bytes that were sent a round trip ago can have caused these. Timers may be early.
      const sentByMs = performance.now() - 0.9 * countingLatencyMs
      const cause = sent.findLast(({ atMs }) => atMs <= sentByMs)
      counter.count = Math.max(counter.count, cause?.roundTrip ?? 0)
    })
    client.on('error', () => {}).on('close', () => upstream.destroy())
    upstream.on('error', () => client.destroy())
    client.pipe(upstream).pipe(client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const counter = {
    port: (server.address() as net.AddressInfo).port,
    count: 0,
    [Symbol.dispose]() {
      server.close()
      delayed[Symbol.dispose]()
    },
  }
  return counter
}

const argsOf = ({ name }: Program, commandLine: string, { etcdctlFlags }: Route): string[] => [
  ...commandLine.split(' '),
  ...(name === etcdctl.name ? etcdctlFlags : []),
]

function createRoute(
  port: number,
  { dir, hasLogin, moreFlags = [] }: { dir: string; hasLogin: boolean; moreFlags?: string[] },
): Route {
  const flags = [`--endpoints=https://127.0.0.1:${port}`, ...tlsFlags, ...moreFlags]
  if (hasLogin) flags.push(`--user=${login.user}`)
  const env = {
    ...clientEnv(port),
    ETCDCTL_ENDPOINTS: undefined,
    XDG_CONFIG_HOME: path.join(dir, `config-${port}`),
  }
  runProgram(tsctl, ['context', 'set', 'bench', ...flags], env)
  runProgram(tsctl, ['context', 'use', 'bench'], env)
  return { env: hasLogin ? { ...env, ETCDCTL_PASSWORD: login.password } : env, etcdctlFlags: flags }
}

function enableAuth(port: number): void {
  const { user, password } = login
  const steps = [`user add ${user}:${password}`, `user grant-role ${user} root`, 'auth enable']
  for (const commandLine of steps) runProgram(tsctl, commandLine.split(' '), clientEnv(port))
}

function runProgram({ argv }: Program, args: readonly string[], env: NodeJS.ProcessEnv): string {
  const [file = '', ...rest] = [...argv, ...args]
  return execFileSync(file, rest, { env, encoding: 'utf8', stdio: 'pipe' })
}
