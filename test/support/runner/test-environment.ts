// This module replaces the environment of vitest's main process, which its workers inherit.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { isolatedEnvironment } from './isolated-environment.mjs'

/** The variables that control a run. No other setting reaches a test. */
export const testSettings: readonly string[] = [
  ...['UPDATE_GOLDEN', 'SEED', 'SIM_LOG', 'CHROMIUM', 'VITEST_MAX_WORKERS'],
  // CI and the scheduled run set these.
  ...['CI', 'INTEROP', 'USING', 'TSCTL_BINARY', 'S3_SERVER', 'SECRETS', 'SAMPLE'],
  // vitest and the scripts set these for their own processes.
  ...['VITEST', 'TSCTL_CHECKOUT', 'IN_MOUNT_NAMESPACE'],
]

export function isolateTestEnvironment(): void {
  const home = mkdtempSync(path.join(tmpdir(), 'home-'))
  process.once('exit', () => rmSync(home, { recursive: true, force: true }))
  const env = isolatedEnvironment({ home, inherit: testSettings })
  for (const name of Object.keys(process.env)) delete process.env[name]
  Object.assign(process.env, env, { NODE_ENV: 'test' })
}
