// This benchmark measures the total run time of short commands, which is what a user or a script
// waits for. It compares tsctl (as the single executable, as a build on Node, and as the package on
// another Node) with its last release, with etcdctl, and with a second etcdctl if NEWER_ETCDCTL
// names one. The programs take turns against one server. It needs hyperfine.
//
// To profile a command, set BUN_OPTIONS=--cpu-prof-md for the executable, or run it with
// `node --cpu-prof`.
import { execFileSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import path from 'node:path'
import { checkout } from '../../test/support/programs/program.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import {
  compareSamples,
  formatSamples,
  type Goal,
  isClearOfLimit,
  median,
  pairedRatios,
} from '../harness/comparison.js'
import { findExecutable, findLastRelease } from '../harness/last-release.js'
import { timeCommandsMs } from '../harness/launcher.js'
import { cacheEnv, unpackPackage } from '../harness/packed-build.js'
import {
  argvOfBuild,
  bareNode,
  clientEnv,
  isInstalled,
  type Program,
  runtimes,
  tsctl,
} from '../harness/processes.js'
import { bundledServer, startServer, tlsFlags, withTls } from '../harness/servers.js'
import { benchFloor } from './floor.js'
import { benchUserCache } from './user-cache.js'

const get = ['get', 'bench/first']
const getPrefix = [...get, '--prefix']

const userFlags = ['--user=root:password']

/** The first five use the fast path. */
const plainCommands: Readonly<Record<string, readonly string[]>> = {
  get,
  'get of a missing key': ['get', 'bench/absent'],
  put: ['put', 'bench/second', 'value'],
  'member list': ['member', 'list'],
  del: ['del', 'bench/absent'],
  'watch, to the first event': ['watch', 'bench/first', '--rev=1'],
  'get --prefix': getPrefix,
  'get --sort-by': ['get', 'bench/first', '--sort-by=KEY'],
  'put --prev-kv': ['put', 'bench/second', 'value', '--prev-kv'],
  'del --prefix': ['del', 'bench/absent', '--prefix'],
  'lease list': ['lease', 'list'],
  'put --ignore-lease': ['put', 'bench/second', 'value', '--ignore-lease'],
  'endpoint health': ['endpoint', 'health'],
  'get -w json': ['get', 'bench/first', '-w', 'json'],
  'get -w fields': ['get', 'bench/first', '-w', 'fields'],
  'lease grant': ['lease', 'grant', '60'],
  'user list': ['user', 'list'],
  'get --user, authentication is off': ['get', 'bench/first', ...userFlags],
  'member list -w table': ['member', 'list', '-w', 'table'],
  'endpoint status -w table': ['endpoint', 'status', '-w', 'table'],
}

const goalOf = (label: string): Goal =>
  budgets.shortCommands[['get', 'put', 'del'].includes(label) ? 'oneKey' : 'others']

interface Contender extends Program {
  /** Returns the arguments for a row, if they are not `row.args`. */
  argsOf?(row: Row): readonly string[]
}

interface Row {
  readonly label: string
  readonly args: readonly string[]
  /** The arguments of etcdctl, if they differ. */
  readonly etcdctlArgs?: readonly string[]
  readonly env: NodeJS.ProcessEnv
  /** The goal of the executable, relative to etcdctl. */
  readonly goal?: Goal
}

type Pair = readonly [subject: Contender, baseline: Contender]

/** Whether all rows are measured, or only those of `npm run bench -- get`. */
type Extent = 'full' | 'sample'

interface Lineup {
  /** A build of tsctl and its last release. */
  readonly held: readonly Pair[]
  /** Of these comparisons, only those of the executable can have a goal. */
  readonly others: readonly Pair[]
  readonly executables: readonly string[]
  readonly extent: Extent
}

/** A pair whose ratio is near its limit gets more rounds, up to this number. */
const roundsMax: Readonly<Record<Extent, number>> = { sample: 64, full: 320 }
const roundsMin: Readonly<Record<Extent, number>> = { sample: 16, full: 32 }

/** These stand for the fast path, for the full CLI as it is used in production, and for tables. */
const sampleLabels: readonly string[] = [
  'get',
  'get --prefix, a context and TLS',
  'member list -w table',
]

/** Returns the pair as a list, which is empty if one of its programs is missing. */
const pairOf = (subject: Contender | undefined, baseline: Contender | undefined): Pair[] =>
  subject && baseline ? [[subject, baseline]] : []

export async function benchShortCommands(
  bench: BenchContext,
  extent: Extent = 'full',
): Promise<void> {
  const { dir, server, hasEtcd, print } = bench
  if (!isInstalled('hyperfine')) return print('short-commands: SKIPPED, hyperfine is not installed')
  const env = clientEnv(server.port)
  const theirs = [hasEtcd ? 'etcdctl' : undefined, process.env.NEWER_ETCDCTL]
    .filter((file) => file !== undefined)
    .map((file): Program => ({ name: versionOf(file, env), argv: [file] }))
  const release = findLastRelease()
  if (release === undefined) print('goals: SKIPPED, this clone lacks the last release')
  const builds = [{ name: '', folder: checkout }, ...(release ? [release] : [])]
  const [executable, releasedExecutable] = builds.map(findExecutable)
  if (executable === undefined) print('executable: SKIPPED, `npm run build:binary` makes it')
  const nodeBuilds = runtimes.includes('node') ? builds : []
  const [onNode, releasedOnNode] = nodeBuilds.map(({ name, folder }) => ({
    name: `Node ${name}`.trim(),
    argv: argvOfBuild(folder, 'node'),
  }))
  const [packaged, releasedPackage] = nodeBuilds.map((build) => unpackPackage(build, dir))
  if (onNode && !packaged)
    print('package: SKIPPED, OTHER_NODE names no other major version of Node')
  const etcdctls = theirs.map((program) => ({
    ...program,
    argsOf: (row: Row) => row.etcdctlArgs ?? row.args,
  }))
  const lineup: Lineup = {
    held: [
      ...pairOf(executable, releasedExecutable),
      ...pairOf(onNode, releasedOnNode),
      ...pairOf(packaged, releasedPackage),
    ],
    others: [
      ...etcdctls.flatMap((etcdctl) => [
        ...pairOf(executable, etcdctl),
        ...pairOf(packaged ?? onNode, etcdctl),
      ]),
      ...pairOf(onNode, { ...bareNode, argsOf: () => [] }),
    ],
    executables: [executable, releasedExecutable].flatMap((program) => program?.argv ?? []),
    extent,
  }

  await using tlsServer = await startServer(withTls(bundledServer))
  await using authServer = await startServer(bundledServer)
  const plainContext = [`--endpoints=127.0.0.1:${server.port}`]
  const tlsContext = [`--endpoints=https://127.0.0.1:${tlsServer.tlsPort}`, ...tlsFlags]
  const productionRows = createContextRows('a context and TLS', tlsContext, dir)
  // A token expires after five minutes without use, so its row comes first.
  const rows = [
    ...createLoginRows(authServer.port),
    ...Object.entries(plainCommands).map(([label, args]) => ({
      label,
      args,
      env,
      goal: goalOf(label),
    })),
    ...createContextRows('a context', plainContext, dir),
    ...createTlsRows(tlsServer.tlsPort),
    ...productionRows,
  ]

  if (packaged) await benchUserCache(bench, { args: getPrefix, env })
  if (extent === 'sample') {
    for (const row of rows.filter(({ label }) => sampleLabels.includes(label)))
      await benchRow(bench, row, lineup)
    return
  }
  const [launchTimesMs = []] = await timeCommandsMs([['true']], { env, dir })
  print(`the launcher with an empty program: ${formatSamples(launchTimesMs, 2, 'ms')}`)
  if (executable !== undefined && theirs[0] !== undefined) {
    const ports = { plain: server.port, tls: tlsServer.tlsPort }
    await benchFloor({ dir, print, ports, etcdctl: theirs[0] })
  }
  for (const row of rows) await benchRow(bench, row, lineup)
  if (executable !== undefined) await benchAddedTime(bench, executable, productionRows)
}

async function benchRow(
  { dir, print }: BenchContext,
  row: Row,
  { held, others, executables, extent }: Lineup,
): Promise<void> {
  const { label, args, env } = row
  const options = {
    env: { ...env, ...cacheEnv(dir) },
    dir,
    executables,
    endsAtFirstOutput: args[0] === 'watch',
    roundsMin: roundsMin[extent],
  }
  const commandOf = ({ argv, argsOf }: Contender) => [...argv, ...(argsOf?.(row) ?? args)]
  const compare = (
    [subject, baseline]: Pair,
    [ours = [], theirs = []]: (number[] | undefined)[],
  ) => {
    const sides = [
      { name: subject.name, samples: ours },
      { name: baseline.name, samples: theirs },
    ] as const
    const ratio = median(pairedRatios([ours, theirs]))
    return { ...compareSamples(label, ...sides, { digits: 1, unit: 'ms' }), ratio }
  }
  const goal = budgets.heldTime
  for (const pair of held) {
    const samples = await timeCommandsMs(pair.map(commandOf), {
      ...options,
      needsMore: (samples) => isUndecided(pairedRatios(samples), goal.atMost, extent),
    })
    print({ ...compare(pair, samples), goal })
  }
  const contenders = [...new Set(others.flat())]
  const samples = await timeCommandsMs(contenders.map(commandOf), options)
  const samplesOf = (contender: Contender) => samples[contenders.indexOf(contender)]
  for (const pair of others) {
    const isExecutable = executables.includes(pair[0].argv[0] ?? '')
    print({ ...compare(pair, pair.map(samplesOf)), goal: isExecutable ? row.goal : undefined })
  }
}

const isUndecided = (ratios: readonly number[], limit: number, extent: Extent): boolean =>
  ratios.length < roundsMax[extent] && !isClearOfLimit(ratios, limit)

/** Compares what the setting of `rows` adds to `get --prefix` with what it adds to `get`. */
async function benchAddedTime(
  { dir, server, print }: BenchContext,
  executable: Contender,
  [{ env }]: readonly [Row, Row],
): Promise<void> {
  // The variables of each run are set by `env`, which takes the same time in all of them.
  const inSetting = (args: readonly string[], variables: NodeJS.ProcessEnv): string[] => {
    const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`)
    return ['env', ...assignments, ...executable.argv, ...args]
  }
  const commands = [getPrefix, get].flatMap((args) => [
    inSetting(args, env),
    inSetting(args, clientEnv(server.port)),
  ])
  // A ratio of two differences varies much more than one of two times, so it gets all rounds.
  const [full = [], plainFull = [], fast = [], plainFast = []] = await timeCommandsMs(commands, {
    env: { PATH: process.env.PATH },
    dir,
    executables: executable.argv,
    needsMore: ([samples = []]) => samples.length < roundsMax.full,
  })
  const addedMs = (samples: readonly number[], plain: readonly number[]): number =>
    median(samples.map((ms, index) => ms - (plain[index] ?? Number.NaN)))
  const sides = [
    { name: 'full CLI', samples: [addedMs(full, plainFull)] },
    { name: 'fast path', samples: [addedMs(fast, plainFast)] },
  ] as const
  const format = { digits: 1, unit: 'ms', goal: budgets.contextAndTls }
  print(compareSamples('what a context and TLS add', ...sides, format))
}

function runTsctl(commandArgs: readonly string[], env: NodeJS.ProcessEnv): string {
  const [node = '', ...args] = [...tsctl.argv, ...commandArgs]
  return execFileSync(node, args, { env, encoding: 'utf8' }).trim()
}

function createLoginRows(port: number): Row[] {
  const env = clientEnv(port)
  for (const commandLine of ['user add root:password', 'user grant-role root root', 'auth enable'])
    runTsctl(commandLine.split(' '), env)
  const token = runTsctl(['auth', 'token', ...userFlags], env)
  const withLogin = [...get, ...userFlags]
  return [
    {
      label: 'get, a token against a login',
      args: [...get, `--auth-jwt-token=${token}`],
      etcdctlArgs: withLogin,
      env,
    },
    { label: 'get --user', args: withLogin, env },
  ]
}

/** Saves `flags` as the current context. etcdctl gets them on its command line. */
function createContextRows(setting: string, flags: readonly string[], dir: string): [Row, Row] {
  const env = { PATH: process.env.PATH, XDG_CONFIG_HOME: mkdtempSync(path.join(dir, 'config-')) }
  runTsctl(['context', 'set', 'bench', ...flags], env)
  runTsctl(['context', 'use', 'bench'], env)
  const rowOf = (name: string, args: readonly string[]): Row => ({
    label: `${name}, ${setting}`,
    args,
    etcdctlArgs: [...args, ...flags],
    env,
  })
  return [rowOf('get', get), rowOf('get --prefix', getPrefix)]
}

function createTlsRows(port: number): Row[] {
  const env = { ...clientEnv(port), ETCDCTL_ENDPOINTS: `https://127.0.0.1:${port}` }
  return [
    { label: 'get, TLS', args: [...get, ...tlsFlags] },
    { label: 'get --prefix, TLS', args: [...getPrefix, ...tlsFlags] },
  ].map((row) => ({ ...row, env }))
}

/** Returns a label such as `etcdctl 3.4.23`. */
function versionOf(file: string, env: NodeJS.ProcessEnv): string {
  const text = execFileSync(file, ['version'], { env, encoding: 'utf8' })
  return `etcdctl ${/version: (\S+)/.exec(text)?.[1]}`
}
