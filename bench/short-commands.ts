// short-commands.ts: what a person or a script waits for at each command: whole processes of tsctl,
// as the single executable and on Node, beside etcdctl and a second etcdctl that NEWER_ETCDCTL
// names. They take turns on one server.
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, openSync, read, writeSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { checkout } from '../test/support/program.js'
import { budgets } from './budgets.js'
import { compared, type Goal } from './figures.js'
import type { Bench } from './parts.js'
import { bareNode, clientEnv, etcdctl, measured, type Program, start, tsctl } from './processes.js'
import { bundledServer, secureServer, startServer, tlsFlags } from './servers.js'

const rounds = 49

const commonCommands: Readonly<Record<string, readonly string[]>> = {
  get: ['get', 'bench/first'],
  put: ['put', 'bench/second', 'value'],
  'member list': ['member', 'list'],
  del: ['del', 'bench/absent'],
}

const user = ['--user=root:password']

const otherCommands: typeof commonCommands = {
  'watch, to the first event': ['watch', 'bench/first', '--rev=1'],
  'get --prefix': ['get', 'bench/first', '--prefix'],
  'get --sort-by': ['get', 'bench/first', '--sort-by=KEY'],
  'put --prev-kv': ['put', 'bench/second', 'value', '--prev-kv'],
  'lease list': ['lease', 'list'],
  'put --ignore-lease': ['put', 'bench/second', 'value', '--ignore-lease'],
  'endpoint health': ['endpoint', 'health'],
  'get -w fields': ['get', 'bench/first', '-w', 'fields'],
  'lease grant': ['lease', 'grant', '60'],
  'user list': ['user', 'list'],
  'get --user, authentication is off': ['get', 'bench/first', ...user],
}

const executableFile = path.join(checkout, 'dist/bin/tsctl')
const executable: Program = { name: 'executable', words: [executableFile] }

export async function shortCommands({ dir, server, hasEtcd, print }: Bench): Promise<void> {
  // A script reads what a command prints.
  const file = path.join(dir, 'output')
  const env = clientEnv(server.port)
  const { NEWER_ETCDCTL: newer } = process.env
  const files = [...(hasEtcd ? etcdctl.words : []), ...(newer === undefined ? [] : [newer])]
  const theirs = files.map((file) => ({ name: versionOf(file, env), words: [file] }))
  const hasExecutable = existsSync(executableFile)
  if (!hasExecutable) print('executable: SKIPPED, `npm run build:binary` makes it')
  const ours = hasExecutable ? [executable, tsctl] : [tsctl]
  const all = { ...commonCommands, ...otherCommands }
  const cases = Object.entries(all).map(([what, args]) => ({ what, args, env }))
  await using secure = await startServer(secureServer)
  const overTls = {
    what: 'get, TLS',
    args: ['get', 'bench/first', ...tlsFlags],
    env: { ...env, ETCDCTL_ENDPOINTS: `https://127.0.0.1:${secure.peerPort}` },
  }
  await using guarded = await startServer(bundledServer)
  const asUser = {
    what: 'get --user',
    args: ['get', 'bench/first', ...user],
    env: clientEnv(guarded.port),
  }
  for (const words of ['user add root:password', 'user grant-role root root', 'auth enable']) {
    await measured(tsctl, words.split(' '), asUser)
  }
  for (const { what, args, env } of [...cases, asUser, overTls]) {
    const walls = new Map(
      [...ours, ...theirs, bareNode].map((program) => [program, [] as number[]]),
    )
    for (let i = 0; i < rounds; i++) {
      for (const [program, samples] of walls) {
        samples.push(await wallMs(program, program === bareNode ? [] : args, { env, file }))
      }
    }
    const line = (one: Program, other: Program, goal?: Goal): void => {
      const side = (program: Program) => ({
        name: program.name,
        samples: walls.get(program) ?? [],
      })
      print(compared(what, side(one), side(other), { digits: 1, unit: 'ms', goal }))
    }
    const goal = what in commonCommands ? budgets.commonCommand : budgets.otherCommand
    if (hasExecutable) for (const other of theirs) line(executable, other, goal)
    for (const other of theirs) line(tsctl, other)
    line(tsctl, bareNode, goalOnNode(what))
  }
}

/** A login with bcrypt and Node's start of TLS take longer than `node -e 0` by themselves. */
function goalOnNode(what: string): Goal | undefined {
  if (what === 'get --user' || what === 'get, TLS') return undefined
  return what === 'get' ? budgets.getOnNode : budgets.otherOnNode
}

/** etcdctl 3.4.23 */
function versionOf(file: string, env: NodeJS.ProcessEnv): string {
  const text = execFileSync(file, ['version'], { env, encoding: 'utf8' })
  return `etcdctl ${/version: (\S+)/.exec(text)?.[1]}`
}

async function wallMs(
  program: Program,
  args: readonly string[],
  { env, file }: { env: NodeJS.ProcessEnv; file: string },
): Promise<number> {
  if (args[0] !== 'watch') return (await measured(program, args, { env, file })).wallMs
  // A pipe as a shell makes it: those of Node are sockets.
  const name = `${file}.pipe`
  if (!existsSync(name)) execFileSync('mkfifo', [name])
  const pipe = openSync(name, 'r+')
  const started = performance.now()
  const child = start(program, args, { env, stdout: pipe })
  const ended = once(child, 'exit').finally(() => writeSync(pipe, '\n'))
  await readSome(pipe, { buffer: Buffer.alloc(1024) })
  const untilEventMs = performance.now() - started
  if (child.exitCode !== null) throw new Error(`${program.name} watch ended by itself`)
  child.kill('SIGKILL')
  await ended
  closeSync(pipe)
  return untilEventMs
}

const readSome = promisify(read)
