// This module starts a real single-member etcd for a test, on free ports and with a temporary data
// directory. If etcd is not installed, the suites that need it are skipped with that reason; with
// INTEROP=required, as in CI, they fail instead.
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { describe } from 'vitest'
import { temporaryDir } from '../disks/temporary-dir.js'
import { freePorts } from '../network/free-ports.js'
import { type ServerTlsFiles, serverTlsFlags } from '../network/tls-fixture.js'
import { findProgram } from '../programs/find-program.js'
import { needsInstalled } from '../runner/skipping.js'

export { freePorts } from '../network/free-ports.js'

const isEtcdInstalled = ['etcd', 'etcdctl'].every((name) => findProgram(name) !== undefined)

/** The options of every test that uses etcd or etcdctl. USING=etcd selects tests by the tag. */
export const needsEtcd = { ...needsInstalled(isEtcdInstalled, 'etcd'), tags: ['etcd'] }

/** Returns the options of a test that runs once with tsctl, and once with etcd or etcdctl. */
export const needsEtcdIf = (usesEtcd: boolean) => (usesEtcd ? needsEtcd : {})

/** Declares a suite that needs a real etcd. */
export function describeWithEtcd(name: string, suite: () => void): void {
  describe(name, needsEtcd, suite)
}

export interface RealEtcdOptions {
  /** Additional flags, which can also override the defaults. */
  flags?: readonly string[]
  /** With 'https' etcd serves clients over TLS, and `flags` must name the certificate files. */
  scheme?: 'http' | 'https'
}

export interface RealEtcd {
  /** 127.0.0.1:PORT */
  readonly endpoint: string
  readonly port: number
  /** A temporary directory. The data directory is its subdirectory `data`. */
  readonly dir: string
  /** Runs etcdctl against this server and returns its standard output. Rejects if etcdctl fails. */
  etcdctl(args: readonly string[], stdin?: string): Promise<string>
  /**
   * Stops the process and keeps the directory, so that `start()` serves the same data on the same
   * ports.
   */
  stop(signal?: NodeJS.Signals): Promise<void>
  start(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * etcd's default timing, for tests that compare servers. It matters because the minimum lease TTL
 * is 1.5 election timeouts.
 */
export const defaultTimingFlags = ['--heartbeat-interval=100', '--election-timeout=1000'] as const

export async function startRealEtcd(options: RealEtcdOptions = {}): Promise<RealEtcd> {
  const { flags = [], scheme = 'http' } = options
  const { dir, removeDir } = temporaryDir('real-etcd-')
  const [port, peerPort] = await freePorts(2)
  const clientUrl = `${scheme}://127.0.0.1:${port}`
  const peerUrl = `http://127.0.0.1:${peerPort}`
  // A single member elects itself, but after a restart only when its election timeout expires, so
  // shorten that.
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
    '--bcrypt-cost=4',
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
    const closed = once(child, 'close')
    child.kill(signal)
    await closed
  }

  async function etcdctl(commandArgs: readonly string[], stdin = ''): Promise<string> {
    const env = {
      PATH: process.env.PATH,
      ETCDCTL_ENDPOINTS: endpoint,
      ETCDCTL_COMMAND_TIMEOUT: '60s',
      ETCDCTL_DIAL_TIMEOUT: '60s',
    }
    const run = promisify(execFile)('etcdctl', [...commandArgs], { env, maxBuffer: 1 << 28 })
    // If the command exits before reading all of its input, its exit code reports the reason.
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
      await removeDir()
    },
  }
}

export interface EtcdProxy extends AsyncDisposable {
  /** 127.0.0.1:PORT */
  readonly endpoint: string
}

/**
 * A test that waits for a renewal through grpc-proxy needs this TTL and this timeout. The proxy
 * discards the member's response if it arrives before the proxy has counted the request, which
 * happens on a busy machine. It then responds after its next renewal, a third of the TTL later.
 */
export const proxiedRenewal = { ttl: '90', timeoutFlag: '--command-timeout=90s' } as const

/** Starts etcd's own proxy (`etcd grpc-proxy start`) in front of a cluster. */
export const startGrpcProxy = (cluster: string, tls?: ServerTlsFiles): Promise<EtcdProxy> =>
  startProxy('grpc-proxy', cluster, tls && serverTlsFlags(tls))

/** Starts etcd's TCP proxy (`etcd gateway start`) in front of a cluster. */
export const startTcpGateway = (cluster: string): Promise<EtcdProxy> =>
  startProxy('gateway', cluster)

async function startProxy(
  command: 'grpc-proxy' | 'gateway',
  cluster: string,
  flags: readonly string[] = [],
): Promise<EtcdProxy> {
  const { dir, removeDir } = temporaryDir('etcd-proxy-')
  const [port] = await freePorts(1)
  const endpoint = `127.0.0.1:${port}`
  const args = [command, 'start', `--endpoints=${cluster}`, `--listen-addr=${endpoint}`]
  if (command === 'grpc-proxy') args.push(`--advertise-client-url=${endpoint}`, `--data-dir=${dir}`)
  const child = await startProcess([...args, ...flags], dir)
  const closed = once(child, 'close')
  return {
    endpoint,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await closed
      await removeDir()
    },
  }
}

/** Resolves when etcd serves clients. Rejects with the log if it exits first. */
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

const readyPattern = /"msg":"(serving client (traffic|requests)|started gRPC proxy|ready to proxy)/
