// This module starts a real kine, the SQL-backed etcd substitute of k3s, on a temporary SQLite
// database. If `kine` is not on the PATH, the suites that need it are skipped with that reason.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { describe } from 'vitest'
import { temporaryDir } from '../disks/temporary-dir.js'
import { freePorts } from '../network/free-ports.js'
import { findProgram } from '../programs/find-program.js'
import { skipWhen } from '../runner/skipping.js'

/** Declares a suite that needs a real kine. */
export function describeWithKine(name: string, suite: () => void): void {
  describe(name, skipWhen(findProgram('kine') === undefined, 'kine is not installed'), suite)
}

export interface RealKine extends AsyncDisposable {
  /** 127.0.0.1:PORT */
  readonly endpoint: string
  /** The URL of the database, which another kine can share. */
  readonly database: string
  readonly port: number
  /** Ends the process, and keeps the database. */
  stop(): Promise<void>
}

/** Starts kine, which writes its own two keys at the revisions 1 and 2. */
export async function startKine(
  options: { database?: string; minRetain?: number; port?: number } = {},
): Promise<RealKine> {
  const { dir, removeDir } = temporaryDir('real-kine-')
  const port = options.port ?? (await freePorts(1))[0] ?? 0
  const endpoint = `127.0.0.1:${port}`
  const { database = `sqlite://${path.join(dir, 'kine.db')}`, minRetain = 0 } = options
  const args = [
    `--listen-address=${endpoint}`,
    `--endpoint=${database}`,
    '--metrics-bind-address=0',
    // By default, a compaction leaves the last 1,000 revisions.
    `--compact-min-retain=${minRetain}`,
  ]
  const child = spawn('kine', args, { cwd: dir, env: { PATH: process.env.PATH } })
  const log: string[] = []
  await new Promise<void>((resolve, reject) => {
    createInterface({ input: child.stderr }).on('line', (line) => {
      log.push(line)
      if (line.includes('Kine available at')) resolve()
    })
    child.on('error', reject)
    child.on('close', (code) => reject(new Error(`kine ended with ${code}:\n${log.join('\n')}`)))
  })
  const closed = once(child, 'close')
  async function stop(): Promise<void> {
    child.kill('SIGKILL')
    await closed
  }
  return {
    endpoint,
    database,
    port,
    stop,
    async [Symbol.asyncDispose]() {
      await stop()
      await removeDir()
    },
  }
}
