// This module starts the servers under test, tsctl and etcd. Each runs in its own process with a
// fresh data directory on the same disk. Both use etcd's defaults, so every write is synced before
// it is acknowledged.
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { PutRequest } from '../../src/protocol/etcd/gen/rpc.js'
import { freePorts } from '../../test/support/network/free-ports.js'
import { RawClient } from '../load/raw-client.js'
import { cpuSeconds, type Program, startProgram, tsctl } from './processes.js'

/** A server or a cluster that a load is sent to. */
export interface LoadTarget extends AsyncDisposable {
  readonly port: number
  /** If this is set, the load uses TLS on this port. */
  readonly loadTlsPort?: number
  /** Returns the processor time that all of its processes have used. */
  cpuSeconds(): number
  /** Throws if the run that has just ended is invalid. */
  check?(): Promise<void>
}

export interface MeasuredServer extends LoadTarget {
  readonly name: string
  /** Only a server that was configured by `withTls` listens on this port. */
  readonly tlsPort: number
  readonly pid: number
  /** The time from the spawn to the response to the first put. */
  readonly startMs: number
}

export interface ServerKind {
  readonly program: Program
  args(location: { port: number; peerPort: number; tlsPort: number; dataDir: string }): string[]
}

export const bundledServer: ServerKind = {
  program: tsctl,
  args: ({ port, dataDir }) => [
    'server',
    `--data-dir=${dataDir}`,
    `--listen-client-urls=http://127.0.0.1:${port}`,
    '--listen-peer-urls=',
    '--log-level=warn',
  ],
}

export const tlsFixtures = path.join(import.meta.dirname, '../../fixtures/tls')

/** The client's files for connecting to the `tlsPort` of a server. */
export const tlsFiles = {
  ca: path.join(tlsFixtures, 'ca.crt'),
  cert: path.join(tlsFixtures, 'client.crt'),
  key: path.join(tlsFixtures, 'client.key'),
} as const

export const tlsFlags: readonly string[] = [
  `--cacert=${tlsFiles.ca}`,
  `--cert=${tlsFiles.cert}`,
  `--key=${tlsFiles.key}`,
]

/** Makes a server also serve clients over TLS, on `tlsPort`. */
export const withTls = ({ program, args }: ServerKind): ServerKind => ({
  program,
  args: (location) => [
    ...args(location).map((arg) =>
      arg.startsWith('--listen-client-urls=')
        ? `${arg},https://127.0.0.1:${location.tlsPort}`
        : arg,
    ),
    `--cert-file=${path.join(tlsFixtures, 'server.crt')}`,
    `--key-file=${path.join(tlsFixtures, 'server.key')}`,
    `--trusted-ca-file=${path.join(tlsFixtures, 'ca.crt')}`,
    '--client-cert-auth',
    '--log-level=error',
  ],
})

export const etcd: ServerKind = {
  program: { name: 'etcd', argv: ['etcd'] },
  args: ({ port, peerPort, dataDir }) => [
    `--data-dir=${dataDir}`,
    `--listen-client-urls=http://127.0.0.1:${port}`,
    `--advertise-client-urls=http://127.0.0.1:${port}`,
    `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
    `--initial-advertise-peer-urls=http://127.0.0.1:${peerPort}`,
    `--initial-cluster=default=http://127.0.0.1:${peerPort}`,
    '--logger=zap',
    '--log-level=error',
  ],
}

/** Returns the server that `program` runs, which is etcd or some build of tsctl. */
export const serverOf = (program: Program): ServerKind =>
  program === etcd.program ? etcd : { ...bundledServer, program }

export async function startServer(
  { program, args }: ServerKind,
  signal?: AbortSignal,
): Promise<MeasuredServer> {
  const dir = mkdtempSync(path.join(tmpdir(), 'tsctl-bench-'))
  const [port = 0, peerPort = 0, tlsPort = 0] = await freePorts(3)
  const serverArgs = args({ port, peerPort, tlsPort, dataDir: path.join(dir, 'data') })
  const spawnedAtMs = performance.now()
  const child = startProgram(program, serverArgs, {
    env: { PATH: process.env.PATH },
    stdout: 'ignore',
  })
  let stderrText = ''
  child.stderr?.on('data', (chunk: Buffer) => {
    stderrText = (stderrText + chunk.toString()).slice(-4096)
  })
  const stop = async () => {
    await killAndWait(child)
    rmSync(dir, { recursive: true, force: true })
  }
  signal?.addEventListener('abort', () => child.kill('SIGKILL'))
  while (!(await tryPut(port))) {
    if (!hasExited(child)) continue
    await stop()
    throw new Error(`${program.name} did not start: ${stderrText}`)
  }
  return {
    name: program.name,
    port,
    tlsPort,
    pid: child.pid ?? 0,
    startMs: performance.now() - spawnedAtMs,
    cpuSeconds: () => cpuSeconds(child.pid ?? 0),
    [Symbol.asyncDispose]: stop,
  }
}

const hasExited = (child: ChildProcess): boolean =>
  child.exitCode !== null || child.signalCode !== null

async function killAndWait(child: ChildProcess): Promise<void> {
  if (hasExited(child)) return
  child.kill('SIGKILL')
  await once(child, 'exit')
}

/** The delay before reconnecting after a refused connection. */
const reconnectDelayMs = 2

async function tryPut(port: number): Promise<boolean> {
  const request = PutRequest.fromPartial({ key: Buffer.from('bench/first') })
  let client: RawClient | undefined
  const succeeded = await new Promise<boolean>((resolve) => {
    client = new RawClient(port, '/etcdserverpb.KV/Put', () => resolve(false))
    client.call(PutRequest.encode(request).finish(), resolve)
  })
  client?.close()
  if (!succeeded) await new Promise((resolve) => setTimeout(resolve, reconnectDelayMs))
  return succeeded
}
