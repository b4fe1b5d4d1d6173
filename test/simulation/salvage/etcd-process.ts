// This module runs an etcd program on an existing data directory, on which it may fail to start.
// All members use the same ports, so only one can run at a time.
import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Connection } from '../../../src/connection/connection.js'
import { restoreSnapshot } from '../../../src/data/snapshot/public-api.js'
import { connected } from '../../support/clients/connecting.js'
import { freePorts } from '../../support/network/free-ports.js'
import { passwords } from './model.js'

export class EtcdStartError extends Error {}

/** Disposal sends SIGKILL. */
export interface EtcdProcess extends AsyncDisposable {
  connect(userName?: string): Promise<Connection & AsyncDisposable>
}

export interface EtcdOptions {
  readonly program: string
  readonly dataDir: string
  readonly flags?: readonly string[]
}

/** Some damage leaves etcd running without ever serving clients. */
const startTimeoutMs = 30_000

const [clientPort, peerPort] = await freePorts(2)
const endpoint = `127.0.0.1:${clientPort}`
const peerUrl = `http://127.0.0.1:${peerPort}`

const commonFlags = [
  `--listen-client-urls=http://${endpoint}`,
  `--advertise-client-urls=http://${endpoint}`,
  `--listen-peer-urls=${peerUrl}`,
  `--initial-advertise-peer-urls=${peerUrl}`,
  `--initial-cluster=default=${peerUrl}`,
  '--logger=zap',
  '--unsafe-no-fsync',
  '--bcrypt-cost=4',
  '--heartbeat-interval=5',
  '--election-timeout=25',
]

/** @throws EtcdStartError if etcd exits or hangs before it serves clients */
export async function startEtcd(options: EtcdOptions): Promise<EtcdProcess> {
  const { program, dataDir, flags = [] } = options
  const child = spawn(program, [`--data-dir=${dataDir}`, ...commonFlags, ...flags], {
    env: { PATH: process.env.PATH },
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  const closed = new Promise((resolve) => child.once('close', resolve))
  const timer = setTimeout(() => child.kill('SIGKILL'), startTimeoutMs)
  await new Promise<void>((resolve, reject) => {
    let reason: string | undefined
    createInterface({ input: child.stderr }).on('line', (line) => {
      if (line.includes('"msg":"serving client traffic')) resolve()
      if (/^(panic|fatal)|"level":"(panic|fatal)"/.test(line)) reason ??= line.slice(0, 300)
    })
    child.once('error', reject)
    child.once('close', (code) => {
      reject(new EtcdStartError(reason ?? (child.killed ? 'timeout' : `exit code ${code}`)))
    })
  }).finally(() => clearTimeout(timer))
  return {
    connect: (name) => connected(endpoint, name ? { user: { name, password: passwords[0] } } : {}),
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await closed
    },
  }
}

export async function restoreMember(
  file: string,
  options: { dataDir: string; bumpRevision: number },
): Promise<void> {
  await restoreSnapshot(file, {
    ...options,
    markCompacted: options.bumpRevision > 0,
    initialCluster: `default=${peerUrl}`,
    initialAdvertisePeerUrls: peerUrl,
  })
}

export const allKeys = { key: Buffer.of(0), range_end: Buffer.of(0) }
