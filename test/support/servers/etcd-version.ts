// This module adapts tests to the etcd on the PATH, which may be any release from 3.4 to 3.7.
// etcdctl and etcdutl are taken to be of the same release.
import { execFile, spawnSync } from 'node:child_process'
import { promisify } from 'node:util'
import { type SkipOptions, skipWhen } from '../runner/skipping.js'

/** Returns the release of an etcd program, such as 3.4.23, or undefined if it is missing. */
export function readEtcdVersion(program: string): string | undefined {
  const { stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' })
  return /^etcd Version: (\d+\.\d+\.\d+)/.exec(stdout ?? '')?.[1]
}

/** The release on the PATH. Without etcd it is 0.0.0, and the tests that need one are skipped. */
export const installedVersion = readEtcdVersion('etcd') ?? '0.0.0'

/** The cluster version that the installed release negotiates, such as 3.4.0. */
export const installedClusterVersion = installedVersion.replace(/\d+$/, '0')

/** Compares with a release such as `3.6` or `3.4.42`. */
export function isEtcdSince(release: string, version = installedVersion): boolean {
  return version.localeCompare(release, 'en', { numeric: true }) >= 0
}

/** Skips a test of something that `release` changed or removed. `change` continues "etcd 3.6". */
export function needsEtcdBefore(release: string, change: string): SkipOptions {
  return skipWhen(isEtcdSince(release), `etcd ${release} ${change}`)
}

/** The program that has `snapshot status` and `snapshot restore`. */
export const snapshotTool = isEtcdSince('3.6') ? 'etcdutl' : 'etcdctl'

export const needsSnapshotTool = skipWhen(
  snapshotTool === 'etcdutl' && spawnSync(snapshotTool, ['version']).error !== undefined,
  'etcd 3.6 moved `snapshot status` and `snapshot restore` to etcdutl, which is not installed',
)

/** Runs a subcommand of `snapshot` that needs no server, and returns its standard output. */
export async function runSnapshotTool(args: readonly string[]): Promise<string> {
  const env = { PATH: process.env.PATH }
  return (await promisify(execFile)(snapshotTool, ['snapshot', ...args], { env })).stdout
}
