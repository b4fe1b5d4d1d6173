// This module selects the test files of a tier, which `vitest run --mode TIER` runs. It selects by
// what a file and its test modules import, so a new test file needs no entry anywhere.
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'

const testDir = path.join(import.meta.dirname, '..')

const slowImports = [
  /^node:(child_process|https?|http2|net|tls|worker_threads)$/,
  // TypeScript's API starts the compiler as a process.
  /^typescript\//,
  /\/src\/(server\/server\.js|sdk\/test-server\/)/,
  /\/(program|timeouts)\.js$/,
]

/** These files need nothing outside their process, but try so many cases that they take seconds. */
export const exhaustiveFiles = [
  'cli/commands/doctor/recovery.test.ts',
  'cli/commands/snapshot/restore-backup.test.ts',
  'cli/output/raw-range.test.ts',
  'cli/output/row-list.test.ts',
  'data/backup/chain/chain.test.ts',
  'data/backup/format/key-index.test.ts',
  'data/keyspace/export/export-file.test.ts',
  'data/keyspace/sources/key-lookup.test.ts',
  'data/keyspace/listing/list-directory.test.ts',
  'data/snapshot/member/restore.test.ts',
  'data/snapshot/checks/status.test.ts',
  'sdk/client/packed-map.test.ts',
  'server/raft/random-network.test.ts',
  'server/recovery/checkpointer.test.ts',
  'simulation/leases/simulation.test.ts',
  'simulation/mirror/simulation.test.ts',
  'storage/bbolt/append.test.ts',
  'storage/bbolt/damage.test.ts',
  'storage/bbolt/writer.test.ts',
  'storage/mvcc/tree-index.test.ts',
  'storage/mvcc/watch-model.test.ts',
  'storage/wal/crash.test.ts',
  'storage/wal/damage.test.ts',
]

/** `npm test` leaves these files to CI, because each takes seconds. */
export const costlyFiles = [
  // These start a browser, kine, an S3 server, a shell, a compiler or other programs.
  'cli/commands/buckets.test.ts',
  'cli/commands/doctor/certificates.test.ts',
  'cli/commands/user/offline-passwd.test.ts',
  'cli/framework/completion/completion.test.ts',
  'cli/framework/completion/typing.test.ts',
  'cli/framework/hints/shell-quote.test.ts',
  'cli/ui/terminal/tmux.test.ts',
  'cli/ui/web/page.test.ts',
  'conformance/clients.test.ts',
  'conformance/cluster-full-disk.test.ts',
  'conformance/imitations/streams.test.ts',
  'conformance/kine-commands.test.ts',
  'conformance/server-startup.test.ts',
  'connection/kine.test.ts',
  'data/mirror/agent/kine-source.test.ts',
  'data/s3/bucket.test.ts',
  'data/s3/credential-sources.test.ts',
  'packaging/binary.test.ts',
  'packaging/start-up.test.ts',
  'sdk/client/programs.test.ts',
  'sdk/test-server/hooks.test.ts',
  'server/peer-tls.test.ts',
  'support/summary-reporter.test.ts',
  // These run the examples of the manual.
  'docs/commands.test.ts',
  'docs/mirror-procedures.test.ts',
  'docs/pages.test.ts',
  'docs/pipelines.test.ts',
  'docs/samples.test.ts',
  'docs/scheduled-jobs.test.ts',
  // These wait for real elections or timeouts.
  'cli/commands/backup/bucket-restrictions.test.ts',
  'cli/commands/doctor/metrics-port.test.ts',
  'cli/commands/situations.test.ts',
  'cli/commands/top/report.test.ts',
  'cli/framework/cluster/proxy-url.test.ts',
  'conformance/cluster-auth.test.ts',
  'conformance/cluster.test.ts',
  'conformance/logins/long-running.test.ts',
  'conformance/mixed-cluster.test.ts',
  'conformance/mixed-state/same-state.test.ts',
  'connection/diagnosis/cluster-failures.test.ts',
  'connection/diagnosis/endpoint-failures.test.ts',
  'connection/reach-member.test.ts',
  'connection/refused-access.test.ts',
  'sdk/test-server/cluster.test.ts',
  'server/membership/first-start.test.ts',
  // These run a matrix of commands, values, seeds, tools or releases.
  'cli/commands/doctor/recovery.test.ts',
  'cli/commands/find/unusable-backup.test.ts',
  'cli/commands/import/formats.test.ts',
  'cli/commands/snapshot/restore-backup.test.ts',
  'cli/secrets/commands.test.ts',
  'cli/ui/terminal/sizes.test.ts',
  'cli/values.test.ts',
  'conformance/golden-etcdctl.test.ts',
  'conformance/runtimes/certificates.test.ts',
  'conformance/runtimes/environment.test.ts',
  'conformance/runtimes/signals.test.ts',
  'conformance/runtimes/streams.test.ts',
  'conformance/snapshot-matrix.test.ts',
  'data/recovery/read-backup.test.ts',
  'released/backup.test.ts',
  'released/data.test.ts',
  'simulation/backup/relative-times.test.ts',
  'simulation/salvage/simulation.test.ts',
]

const tiers: Readonly<Record<string, (name: string) => boolean>> = {
  /** `npm test` runs these. */
  core: (name) => !costlyFiles.includes(name),
  costly: (name) => costlyFiles.includes(name),
  /** These start no process or server, open no socket, need no build and are not slow. */
  unit: (name) => !exhaustiveFiles.includes(name) && !someModule(name, isSlow),
  etcd: (name) => someModule(name, (text) => imports(text, /\/(real-etcd|etcd-version)\.js$/)),
  /** These start the built program, or the single executable if TSCTL_BINARY names one. */
  program: (name) => someModule(name, (text) => imports(text, /\/program\.js$/)),
  kine: (name) => someModule(name, (text) => imports(text, /\/real-kine\.js$/)),
}

/**
 * Returns the files of a tier, relative to test/ and with forward slashes, or undefined if there is
 * no such tier.
 */
export function listTier(tier: string): string[] | undefined {
  const belongs = tiers[tier]
  if (belongs === undefined) return undefined
  return readdirSync(testDir, { recursive: true, encoding: 'utf8' })
    .map((name) => name.replaceAll(path.sep, '/'))
    .filter((name) => name.endsWith('.test.ts') && belongs(name))
}

const importsOf = (text: string): string[] =>
  [...text.matchAll(/^import (?!type )[^']*'([^']+)'/gm)].map(([, id = '']) => id)

const imports = (text: string, pattern: RegExp): boolean =>
  importsOf(text).some((id) => pattern.test(id))

const isSlow = (text: string): boolean =>
  /['`/]dist['/]/.test(text) || slowImports.some((pattern) => imports(text, pattern))

/** Returns whether the text of a test file, or of a test module that it loads, matches. */
function someModule(name: string, matches: (text: string) => boolean): boolean {
  const visited = new Set<string>()
  const visit = (file: string): boolean => {
    if (visited.has(file) || !file.startsWith(testDir) || !existsSync(file)) return false
    visited.add(file)
    const text = readFileSync(file, 'utf8')
    const resolve = (id: string): string => path.join(file, '..', id.replace(/\.js$/, '.ts'))
    return matches(text) || importsOf(text).map(resolve).some(visit)
  }
  return visit(path.join(testDir, name))
}
