// real-etcd.ts: a real etcd for a test: one member on free ports, its data in a temporary
// directory that goes away with it. Where etcd is not installed the tests that need it are
// skipped and say so; with INTEROP=required (the interop job) its absence is a failure.
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { describe } from 'vitest'
import { freePorts } from './free-ports.js'

export { freePorts } from './free-ports.js'

export const isEtcdInstalled = isInstalled('etcd') && isInstalled('etcdctl')

/** Whether tests that need etcd are skipped. With INTEROP=required they run, and fail. */
export const skipsEtcd = !isEtcdInstalled && process.env.INTEROP !== 'required'
export const etcdSkipReason = 'etcd and etcdctl are not installed'

/** A suite that needs a real etcd. */
export function describeWithEtcd(name: string, suite: () => void): void {
  if (skipsEtcd) describe.skip(`${name} (SKIPPED: ${etcdSkipReason})`, suite)
  else describe(name, suite)
}

export interface RealEtcdOptions {
  /** Further flags, or other values for those that are set here. */
  flags?: readonly string[]
  /** Serve clients over TLS; the flags name the files. */
  scheme?: 'http' | 'https'
}

export interface RealEtcd {
  /** 127.0.0.1:PORT */
  readonly endpoint: string
  readonly port: number
  /** Temporary; the data is in `data` below it. */
  readonly dir: string
  /** Runs etcdctl against it and gives its standard output; fails when etcdctl does. */
  etcdctl(args: readonly string[], stdin?: string): Promise<string>
  /** Stops the process, the directory stays; start() serves the same data on the same ports. */
  stop(signal?: NodeJS.Signals): Promise<void>
  start(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/** Where others are compared by them: no lease is shorter than one and a half election timeouts. */
export const usualTimes = ['--heartbeat-interval=100', '--election-timeout=1000'] as const

export async function startRealEtcd(options: RealEtcdOptions = {}): Promise<RealEtcd> {
  const { flags = [], scheme = 'http' } = options
  const dir = await mkdtemp(path.join(tmpdir(), 'real-etcd-'))
  const [port, peerPort] = await freePorts(2)
  const clientUrl = `${scheme}://127.0.0.1:${port}`
  const peerUrl = `http://127.0.0.1:${peerPort}`
  // Alone it elects itself, but after a restart only when its election timeout is over.
  const hasPeers = flags.some((flag) => /^--(initial-cluster|listen-peer-urls)=/.test(flag))
  const args = [
    `--data-dir=${path.join(dir, 'data')}`,
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=default=${peerUrl}`,
    '--logger=zap',
    '--unsafe-no-fsync',
    ...(hasPeers ? [] : ['--heartbeat-interval=10', '--election-timeout=100']),
    ...flags,
  ]
  const endpoint = `127.0.0.1:${port}`
  let running: ChildProcess | undefined

  async function start(): Promise<void> {
    running = await startProcess(args, dir)
  }

  async function stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    const child = running
    running = undefined
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const ended = once(child, 'close')
    child.kill(signal)
    await ended
  }

  async function etcdctl(words: readonly string[], stdin = ''): Promise<string> {
    const env = {
      PATH: process.env.PATH,
      ETCDCTL_API: '3',
      ETCDCTL_ENDPOINTS: endpoint,
      ETCDCTL_COMMAND_TIMEOUT: '60s',
      ETCDCTL_DIAL_TIMEOUT: '60s',
    }
    const run = promisify(execFile)('etcdctl', [...words], { env, maxBuffer: 1 << 28 })
    // A command that ends before it has read everything tells why by its exit code.
    run.child.stdin?.on('error', () => {})
    run.child.stdin?.end(stdin)
    return (await run).stdout
  }

  await start()
  return {
    endpoint,
    port: port ?? 0,
    dir,
    etcdctl,
    start,
    stop,
    async [Symbol.asyncDispose]() {
      await stop('SIGKILL')
      await rm(dir, { recursive: true, force: true })
    },
  }
}

/** Etcd's own proxy before a cluster, `etcd grpc-proxy start`. */
export async function startGrpcProxy(
  cluster: string,
): Promise<AsyncDisposable & { readonly endpoint: string }> {
  const [port] = await freePorts(1)
  const endpoint = `127.0.0.1:${port}`
  const places = [`--listen-addr=${endpoint}`, `--advertise-client-url=${endpoint}`]
  const words = ['grpc-proxy', 'start', `--endpoints=${cluster}`, ...places]
  const child = await startProcess(words, tmpdir())
  return {
    endpoint,
    async [Symbol.asyncDispose]() {
      const ended = once(child, 'close')
      child.kill('SIGKILL')
      await ended
    },
  }
}

/** Resolves when clients are served; fails with the log when etcd gives up before that. */
async function startProcess(args: readonly string[], cwd: string): Promise<ChildProcess> {
  const env = { PATH: process.env.PATH }
  const child = spawn('etcd', [...args], { cwd, env, stdio: ['ignore', 'ignore', 'pipe'] })
  const log: string[] = []
  const ready = new Promise<void>((resolve, reject) => {
    createInterface({ input: child.stderr }).on('line', (line) => {
      log.push(line)
      if (readyPattern.test(line)) resolve()
    })
    child.on('error', reject)
    child.on('close', (code) => reject(new Error(`etcd ended with ${code}:\n${log.join('\n')}`)))
  })
  await ready
  return child
}

const readyPattern = /"msg":"(serving client (traffic|requests)|started gRPC proxy)/

function isInstalled(program: string): boolean {
  return spawnSync(program, ['--version'], { stdio: 'ignore' }).error === undefined
}
