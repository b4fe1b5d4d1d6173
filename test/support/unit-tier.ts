// This module selects the test files of `npm run test:unit`. A file belongs to that tier unless it,
// or a test module that it imports, starts a process or a server, opens a socket, needs the build
// or calls `allowSlowTests()`. So a new test file needs no entry anywhere.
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
  'storage/bbolt/append.test.ts',
  'storage/bbolt/damage.test.ts',
  'storage/bbolt/writer.test.ts',
  'storage/mvcc/tree-index.test.ts',
  'storage/mvcc/watch-model.test.ts',
  'storage/wal/crash.test.ts',
  'storage/wal/damage.test.ts',
]

/** Returns the files of the tier, relative to test/ and with forward slashes. */
export function listUnitTests(): string[] {
  return readdirSync(testDir, { recursive: true, encoding: 'utf8' })
    .map((name) => name.replaceAll(path.sep, '/'))
    .filter((name) => name.endsWith('.test.ts') && !exhaustiveFiles.includes(name))
    .filter((name) => !isSlow(path.join(testDir, name)))
}

function isSlow(file: string, visited = new Set<string>()): boolean {
  if (visited.has(file) || !file.startsWith(testDir) || !existsSync(file)) return false
  visited.add(file)
  const text = readFileSync(file, 'utf8')
  if (/['`/]dist['/]/.test(text)) return true
  const imports = text.matchAll(/^import (?!type )[^']*'([^']+)'/gm)
  return [...imports].some(
    ([, id = '']) =>
      slowImports.some((pattern) => pattern.test(id)) ||
      isSlow(path.join(file, '..', id.replace(/\.js$/, '.ts')), visited),
  )
}
