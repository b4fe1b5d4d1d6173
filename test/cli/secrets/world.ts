// `World` has the servers and the files that commands use, and searches them for the mark.
import {
  closeSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { run } from '../../support/cli/run.js'
import { connected } from '../../support/clients/connecting.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { startConnectProxy, startSocksProxy } from '../../support/network/forward-proxies.js'
import { freePorts } from '../../support/network/free-ports.js'
import { s3Error, startScriptedS3 } from '../../support/s3/scripted-s3.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import type { CommandCase } from './commands.js'
import { invoke } from './invoke.js'
import { findMarkedLines, mark } from './mark.js'
import { admin, baseEnv, type Given, passwordOf, type Scene, type Way } from './ways.js'

export const serverKinds = ['accepting', 'rejecting', 'absent'] as const
export type ServerKind = (typeof serverKinds)[number]

export interface Trial {
  readonly command: CommandCase
  readonly way: Way
  /** A terminal gets hints and undo commands, and --debug adds settings and stack traces. */
  readonly mode: 'terminal' | 'debug' | 'debug in a terminal'
}

export interface Finding {
  /** `output`, `metrics`, `server log`, `keys`, or the path of a file. */
  readonly location: string
  readonly text: string
}

export interface World extends AsyncDisposable {
  /** `isPatient` lets a command take as long as it needs. */
  run(trial: Trial, options?: { isPatient: boolean }): Promise<Outcome>
}

interface Outcome {
  readonly code: number
  readonly output: string
  /** The marked texts that have appeared since the previous run. */
  readonly findings: readonly Finding[]
}

const inspector = { name: 'inspector', password: 'unmarked' }
const initialWrites = [
  ['/app/dir/b', '1'],
  ['/app/a', '1'],
  ['/app/a', '2'],
] as const
const everyKey = { key: Buffer.from([0]), range_end: Buffer.from([0]) }

/** Starts a server with authentication. Its connection is not affected by what commands do. */
async function startCluster() {
  const server = await startEmbedded({ storage: 'memory' })
  {
    await using setup = await connected(server.endpoint)
    for (const user of [{ name: 'root', password: 'unmarked' }, admin, inspector]) {
      await setup.auth.userAdd(user)
      await setup.auth.userGrantRole({ user: user.name, role: 'root' })
    }
    await setup.auth.userAdd({ name: 'u', password: 'unmarked' })
    for (const [key, value] of initialWrites)
      await setup.kv.put({ key: Buffer.from(key), value: Buffer.from(value) })
    await setup.auth.authEnable({})
  }
  const connection = await connected(server.endpoint, { user: inspector })
  let [rootPassword, readLines] = ['', 0]
  return {
    address: server.endpoint,
    async setRootPassword(password: string): Promise<void> {
      if (password !== rootPassword)
        await connection.auth.userChangePassword({ name: 'root', password })
      rootPassword = password
    },
    logIn: () => connection.auth.authenticate({ name: 'root', password: rootPassword }),
    enableAuth: () => connection.auth.authEnable({}),
    async read(): Promise<Record<string, string>> {
      const { kvs } = await connection.kv.range(everyKey)
      const log = server.log.slice(readLines).join('\n')
      readLines = server.log.length
      return { keys: kvs.map(({ key, value }) => `${key} ${value}`).join('\n'), 'server log': log }
    },
    async [Symbol.asyncDispose](): Promise<void> {
      await connection.close()
      await server[Symbol.asyncDispose]()
    },
  }
}

/** A WAL file has 64 MB of reserved space after its records. */
const fileBytesMax = 1024 * 1024

/** Returns the files that are new or have changed, by relative path, and notes them in `seen`. */
function readFiles(dir: string, seen = new Set<string>()): Record<string, string> {
  const files: Record<string, string> = {}
  for (const name of readdirSync(dir, { recursive: true, encoding: 'utf8' })) {
    const stat = statSync(path.join(dir, name), { throwIfNoEntry: false })
    const version = `${name} ${stat?.size} ${stat?.mtimeMs}`
    if (!stat?.isFile() || seen.has(version)) continue
    seen.add(version)
    const content = Buffer.alloc(Math.min(stat.size, fileBytesMax))
    const descriptor = openSync(path.join(dir, name), 'r')
    readSync(descriptor, content)
    closeSync(descriptor)
    files[name] = content.toString('latin1')
  }
  return files
}

/** In the commands that start a server, --metrics has etcd's meaning. */
const hasMetricsAddress = ({ valueFlags }: CommandCase): boolean =>
  valueFlags.includes('metrics') && !valueFlags.includes('listen-metrics-urls')

/** The time after which a command is interrupted. `check perf` would write thousands of keys. */
const limitMsOf = ({ name }: CommandCase): number => (name === 'check perf' ? 1000 : 10_000)

const fetchText = (url: string): Promise<string> =>
  fetch(url).then((response) => response.text(), String)

export async function createWorld(kind: ServerKind): Promise<World> {
  const [first, second, s3] = await Promise.all([startCluster(), startCluster(), startScriptedS3()])
  const login = { user: 'root', password: 'unmarked' }
  const [socks, connect] = await Promise.all([
    startSocksProxy({ login }),
    startConnectProxy({ login }),
  ])
  const { dir: root, removeDir } = temporaryDir('secrets-')
  const dir = path.join(root, 'shared')
  const [closedPort, metricsPort] = await freePorts(2)
  const addressOf = (address: string) => (kind === 'absent' ? `127.0.0.1:${closedPort}` : address)
  // An S3 server may repeat a token that it rejects.
  if (kind === 'rejecting')
    s3.script = ({ headers }) => s3Error(403, 'InvalidToken', `${headers['x-amz-security-token']}`)

  await mkdir(dir)
  const access = ['--endpoints', first.address, `--user=${admin.name}:${admin.password}`]
  const prepare = (...args: string[]) => run([...args, ...access], { connection: 'real' })
  await prepare('snapshot', 'save', path.join(dir, 'snapshot.db'))
  s3.objects.set('snapshot.db', await readFile(path.join(dir, 'snapshot.db')))
  await writeFile(path.join(dir, 'app.jsonl'), (await prepare('export', '/app/')).stdout)
  await writeFile(path.join(dir, 'access.json'), '{"users":{},"roles":{}}')

  async function createScene(way: Way): Promise<Scene> {
    const password = passwordOf(way)
    if (kind === 'accepting')
      await Promise.all([first, second].map((cluster) => cluster.setRootPassword(password)))
    if (kind === 'accepting') login.password = password
    const needsToken = kind === 'accepting' && /token/i.test(way.name)
    return {
      address: addressOf(first.address),
      otherAddress: addressOf(second.address),
      s3Address: addressOf(new URL(s3.endpoint).host),
      liveAddress: first.address,
      proxyAddresses: {
        socks5: addressOf(`127.0.0.1:${socks.port}`),
        http: addressOf(`127.0.0.1:${connect.port}`),
      },
      password,
      token: needsToken ? (await first.logIn()).token : `${mark}.1`,
    }
  }

  function buildArgs({ command, mode }: Trial, scene: Scene, given: Given): string[] {
    const { endpoints = scene.address, flags = [], rewrite = (arg: string) => arg } = given
    const args = command.line.split(' ').flatMap((arg) => rewrite(arg))
    const globalFlags = [
      ...(endpoints === null ? [] : ['--endpoints', endpoints]),
      ...(mode.includes('debug') ? ['--debug'] : []),
    ]
    const added = [
      ...(command.isServer ? [] : globalFlags),
      ...(command.valueFlags.includes('log-level') && mode.includes('debug')
        ? ['--log-level=debug']
        : []),
      ...(hasMetricsAddress(command) ? [`--metrics=127.0.0.1:${metricsPort}`] : []),
      ...flags,
    ]
    return args.toSpliced(args.includes('--') ? args.indexOf('--') : args.length, 0, ...added)
  }

  const reported = new Set<string>()
  const seenFiles = new Set<string>()
  let runCount = 0

  async function runTrial(trial: Trial, { isPatient = false } = {}): Promise<Outcome> {
    const { command, way, mode } = trial
    const scene = await createScene(way)
    const given = way.give(scene)
    const home = path.join(root, `home-${++runCount}`)
    const names = { HOME: home, DIR: dir, OTHER: `http://${scene.otherAddress}` }
    const expand = (text: string): string =>
      text.replaceAll(/\b(HOME|DIR|OTHER)\b/g, (name) => names[name as keyof typeof names])
    mkdirSync(home)
    const givenFiles = Object.entries(given.files ?? {}).map(([name, text]) => [name, expand(text)])
    for (const [name = '', text = ''] of givenFiles) {
      mkdirSync(path.dirname(path.join(home, name)), { recursive: true })
      writeFileSync(path.join(home, name), text, { mode: 0o600 })
    }
    const timeout = isPatient ? '24h' : kind === 'absent' ? '1s' : '8s'
    const env = {
      HOME: 'HOME',
      PAGER: '',
      VISUAL: 'true',
      ETCDCTL_COMMAND_TIMEOUT: timeout,
      ETCDCTL_DIAL_TIMEOUT: timeout,
      ETCDCTL_KEEPALIVE_TIME: '0',
      ...baseEnv(scene),
      ...given.env,
    }
    let served = ''
    const { code, output } = await invoke({
      argv: buildArgs(trial, scene, given).map(expand),
      env: {
        ...Object.fromEntries(Object.entries(env).map(([name, text]) => [name, expand(text)])),
        PATH: process.env.PATH ?? '',
      },
      // The last line confirms a change on a terminal, and `q` ends `browse`.
      stdin: `${given.stdin ?? ''}${command.stdin ?? 'y\ny\nq'}`,
      isTerminal: mode.includes('terminal'),
      limitMs: isPatient ? Number.POSITIVE_INFINITY : limitMsOf(command),
      async beforeInterrupt() {
        served = await fetchText(`http://127.0.0.1:${metricsPort}/metrics`)
      },
    })
    if (command.name === 'auth disable') await first.enableAuth()

    const written = readFiles(home)
    for (const [name = '', text] of givenFiles) if (written[name] === text) delete written[name]
    const stored = [await first.read(), await second.read(), readFiles(dir, seenFiles)]
    const objects = { bucket: [...s3.objects].flat().join('\n') }
    const search = (texts: Record<string, string>): Finding[] =>
      Object.entries(texts).flatMap(([location, content]) =>
        findMarkedLines(`${location}\n${content}`).map((text) => ({ location, text })),
      )
    const lasting = [...stored, objects].flatMap(search).filter(({ text }) => !reported.has(text))
    for (const { text } of lasting) reported.add(text)
    rmSync(home, { recursive: true })
    s3.requests.length = 0
    return {
      code,
      output,
      findings: [...search({ output, metrics: served, ...written }), ...lasting],
    }
  }

  return {
    run: runTrial,
    async [Symbol.asyncDispose]() {
      await Promise.all([first, second, s3, socks, connect].map((it) => it[Symbol.asyncDispose]()))
      await removeDir()
    },
  }
}
