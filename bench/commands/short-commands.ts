// This benchmark measures the total run time of short commands, which is what a user or a script
// waits for. It compares tsctl (as the single executable and on Node) with etcdctl, and with a
// second etcdctl if NEWER_ETCDCTL names one. The programs take turns against one server.
//
// Two copies of one executable can differ by 10%, depending on their layout in the page cache, so
// compare several copies of each build. To profile a command, set BUN_OPTIONS=--cpu-prof-md for the
// executable, or run it with `node --cpu-prof`.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, copyFileSync, existsSync, openSync, read, writeSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { checkout } from '../../test/support/program.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples, type Goal } from '../harness/comparison.js'
import {
  bareNode,
  clientEnv,
  etcdctl,
  measureRun,
  type Program,
  startProgram,
  tsctl,
} from '../harness/processes.js'
import { bundledServer, startServer, tlsFlags, withTls } from '../harness/servers.js'

const rounds = 49

const commonCommands: Readonly<Record<string, readonly string[]>> = {
  get: ['get', 'bench/first'],
  put: ['put', 'bench/second', 'value'],
  'member list': ['member', 'list'],
  del: ['del', 'bench/absent'],
}

const userFlags = ['--user=root:password']

const otherCommands: typeof commonCommands = {
  'watch, to the first event': ['watch', 'bench/first', '--rev=1'],
  'get --prefix': ['get', 'bench/first', '--prefix'],
  'get --sort-by': ['get', 'bench/first', '--sort-by=KEY'],
  'put --prev-kv': ['put', 'bench/second', 'value', '--prev-kv'],
  'lease list': ['lease', 'list'],
  'put --ignore-lease': ['put', 'bench/second', 'value', '--ignore-lease'],
  'endpoint health': ['endpoint', 'health'],
  'get -w json': ['get', 'bench/first', '-w', 'json'],
  'get -w fields': ['get', 'bench/first', '-w', 'fields'],
  'lease grant': ['lease', 'grant', '60'],
  'user list': ['user', 'list'],
  'get --user, authentication is off': ['get', 'bench/first', ...userFlags],
}

const tableCommands: typeof commonCommands = {
  'member list -w table': ['member', 'list', '-w', 'table'],
  'endpoint status -w table': ['endpoint', 'status', '-w', 'table'],
}

const builtExecutable = path.join(checkout, 'dist/bin/tsctl')

/**
 * Returns a fresh copy of the executable, as a user would have it. The layout of a file in the page
 * cache depends on how it was written, and changes the start-up time by up to 5 ms.
 */
function copyExecutable(dir: string): Program {
  const copy = path.join(dir, 'tsctl')
  copyFileSync(builtExecutable, copy)
  return { name: 'executable', argv: [copy] }
}

export async function benchShortCommands({
  dir,
  server,
  hasEtcd,
  print,
}: BenchContext): Promise<void> {
  // Write the output to a file, because a script would capture it.
  const file = path.join(dir, 'output')
  const env = clientEnv(server.port)
  const { NEWER_ETCDCTL: newerEtcdctl } = process.env
  const files = [
    ...(hasEtcd ? etcdctl.argv : []),
    ...(newerEtcdctl === undefined ? [] : [newerEtcdctl]),
  ]
  const theirs = files.map((file) => ({ name: versionOf(file, env), argv: [file] }))
  const executable = existsSync(builtExecutable) ? copyExecutable(dir) : undefined
  if (executable === undefined) print('executable: SKIPPED, `npm run build:binary` makes it')
  const ours = executable === undefined ? [tsctl] : [executable, tsctl]
  const allCommands = { ...commonCommands, ...otherCommands, ...tableCommands }
  const cases = Object.entries(allCommands).map(([label, args]) => ({ label, args, env }))
  await using tlsServer = await startServer(withTls(bundledServer))
  const overTls = {
    label: 'get, TLS',
    args: ['get', 'bench/first', ...tlsFlags],
    env: { ...env, ETCDCTL_ENDPOINTS: `https://127.0.0.1:${tlsServer.tlsPort}` },
  }
  await using authServer = await startServer(bundledServer)
  const asUser = {
    label: 'get --user',
    args: ['get', 'bench/first', ...userFlags],
    env: clientEnv(authServer.port),
  }
  for (const commandLine of [
    'user add root:password',
    'user grant-role root root',
    'auth enable',
  ]) {
    await measureRun(tsctl, commandLine.split(' '), asUser)
  }
  for (const { label, args, env } of [...cases, asUser, overTls]) {
    const samplesByProgram = new Map(
      [...ours, ...theirs, bareNode].map((program) => [program, [] as number[]]),
    )
    for (let i = 0; i < rounds; i++) {
      for (const [program, samples] of samplesByProgram) {
        samples.push(await timeCommandMs(program, program === bareNode ? [] : args, { env, file }))
      }
    }
    const printComparison = (subject: Program, baseline: Program, goal?: Goal): void => {
      const side = (program: Program) => ({
        name: program.name,
        samples: samplesByProgram.get(program) ?? [],
      })
      print(compareSamples(label, side(subject), side(baseline), { digits: 1, unit: 'ms', goal }))
    }
    const goals = budgetOf(label)
    if (executable !== undefined)
      for (const baseline of theirs) printComparison(executable, baseline, goals.executable)
    for (const baseline of theirs) printComparison(tsctl, baseline)
    printComparison(tsctl, bareNode, hasGoalOnNode(label) ? goals.onNode : undefined)
  }
}

function budgetOf(label: string): { executable: Goal; onNode: Goal } {
  if (label in commonCommands) return budgets.commonCommand
  return label in tableCommands ? budgets.shortTable : budgets.otherCommand
}

/** The server's bcrypt and Node's TLS start-up each take longer than `node -e 0`. */
const hasGoalOnNode = (label: string): boolean => label !== 'get --user' && label !== 'get, TLS'

/** Returns a label such as `etcdctl 3.4.23`. */
function versionOf(file: string, env: NodeJS.ProcessEnv): string {
  const text = execFileSync(file, ['version'], { env, encoding: 'utf8' })
  return `etcdctl ${/version: (\S+)/.exec(text)?.[1]}`
}

async function timeCommandMs(
  program: Program,
  args: readonly string[],
  { env, file }: { env: NodeJS.ProcessEnv; file: string },
): Promise<number> {
  if (args[0] !== 'watch') return (await measureRun(program, args, { env, file })).wallMs
  // Use a FIFO to get a real pipe, as a shell creates. Node's pipes are sockets.
  const name = `${file}.pipe`
  if (!existsSync(name)) execFileSync('mkfifo', [name])
  const pipe = openSync(name, 'r+')
  const startMs = performance.now()
  const child = startProgram(program, args, { env, stdout: pipe })
  const exited = once(child, 'exit').finally(() => writeSync(pipe, '\n'))
  await readAsync(pipe, { buffer: Buffer.alloc(1024) })
  const untilEventMs = performance.now() - startMs
  if (child.exitCode !== null) throw new Error(`${program.name} watch exited unexpectedly`)
  child.kill('SIGKILL')
  await exited
  closeSync(pipe)
  return untilEventMs
}

const readAsync = promisify(read)
