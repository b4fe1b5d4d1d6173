// This module replaces the environment of vitest's main process, which its workers inherit.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { isolatedEnvironment } from './isolated-environment.mjs'

/** The variables with which a developer controls a run. No other setting reaches a test. */
export const testSettings: readonly string[] = [
  ...['CI', 'INTEROP', 'USING', 'UPDATE_GOLDEN', 'SECRETS'],
  ...['SEED', 'RAFT_SEED', 'RUNS', 'CASES', 'SIM_LOG'],
  ...['TSCTL_BINARY', 'TSCTL_CHECKOUT', 'OTHER_TSCTL', 'CHROMIUM', 'KINE', 'S3_SERVER'],
  ...['IN_MOUNT_NAMESPACE', 'GLIBC_TUNABLES', 'VITEST', 'VITEST_MAX_WORKERS'],
]

export function isolateTestEnvironment(): void {
  const home = mkdtempSync(path.join(tmpdir(), 'home-'))
  process.once('exit', () => rmSync(home, { recursive: true, force: true }))
  const env = isolatedEnvironment({ home, inherit: testSettings })
  for (const name of Object.keys(process.env)) delete process.env[name]
  Object.assign(process.env, env, { NODE_ENV: 'test' })
}
