// Tests `snapshot status`, `snapshot verify`, `snapshot hashkv` and `get --snapshot`: their
// arguments, output and exit codes, and how they handle damaged files.
import { readFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import type { Files, OpenMode } from '../../../../src/platform/files/files.js'
import { lastLine, type Run, run } from '../../../support/cli/run.js'
import { createTsctl, type TsctlResult } from '../../../support/cli/tsctl.js'
import { FakeFiles } from '../../../support/disks/fake-files.js'
import { inMemoryFiles } from '../../../support/disks/in-memory-files.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import {
  database,
  readRecordedResults,
  record,
  recordedFile,
  snapshotOf,
} from '../../../support/storage/snapshot-files.js'
import { seededRandom } from '../../../support/values/seeded-random.js'

const snapshot = (...args: string[]): Promise<Run> => run(['snapshot', ...args])

test.each([
  [['status'], 128, 'snapshot status requires exactly one argument'],
  [['verify'], 128, 'snapshot verify requires exactly one argument'],
  [['hashkv'], 1, 'accepts 1 arg(s), received 0'],
  [['hashkv', 'a', 'b', 'c'], 1, 'accepts 1 arg(s), received 3'],
  [['status', '/nosuch.db'], 1, 'stat /nosuch.db: no such file or directory'],
  [['verify', '/nosuch.db'], 1, 'open /nosuch.db: no such file or directory'],
  [['hashkv', '/nosuch.db'], 1, 'open /nosuch.db: no such file or directory'],
  [['status', recordedFile, '-w', 'protobuf'], 4, 'protobuf not supported as output format'],
  [['status', recordedFile, '-w', 'none'], 4, 'unsupported output format'],
])('rejects snapshot %j', async (args, code, message) => {
  const result = await snapshot(...args)
  expect(result).toMatchObject({ code, dialled: [] })
  expect(lastLine(result)).toBe(`Error: ${message}`)
})

test('status prints the same as etcdctl, but counts only live keys', async () => {
  const { status } = await readRecordedResults()
  const { hash, revision, totalSize } = status
  const simple = await snapshot('status', recordedFile)
  expect(simple).toMatchObject({ code: 0, stderr: '' })
  expect(String(simple.stdout)).toBe(`${hash.toString(16)}, ${revision}, 54, 102 kB, \n`)
  const json = await snapshot('status', recordedFile, '-w', 'json')
  const expectedStatus = { hash, revision, totalKey: 54, totalSize, version: '' }
  expect(String(json.stdout)).toBe(`${JSON.stringify(expectedStatus)}\n`)
})

test('hashkv prints the hash, the revision and the compaction revision', async () => {
  const { hashKv, hashKvAt90, revision } = await readRecordedResults()
  const now = await snapshot('hashkv', recordedFile)
  expect(String(now.stdout)).toBe(`${hashKv.hash}, ${revision}, ${hashKv.compactRevision}\n`)
  const older = await snapshot('hashkv', recordedFile, '--rev', '90')
  expect(String(older.stdout)).toBe(`${hashKvAt90.hash}, 90, 80\n`)
  const compacted = await snapshot('hashkv', recordedFile, '--rev', '3')
  expect(compacted.code).toBe(1)
  expect(lastLine(compacted)).toContain('required revision has been compacted')
})

test('verify reports no problems for an intact file', async () => {
  const result = await snapshot('verify', recordedFile)
  expect(result).toMatchObject({ code: 0, stderr: '' })
  expect(String(result.stdout)).toBe('digest valid, 0 problems\n')
})

test('verify fails for a file without a digest, unless it has --skip-hash-check', async () => {
  const files = inMemoryFiles((await readFile(recordedFile)).subarray(0, -32))
  const result = await run(['snapshot', 'verify', 's'], { files })
  expect([result.code, `${result.stdout}`]).toEqual([1, 'digest missing, 0 problems\n'])
  expect(lastLine(result)).toContain('--skip-hash-check')
  const accepted = await run(['snapshot', 'verify', 's', '--skip-hash-check'], { files })
  expect(accepted).toMatchObject({ code: 0, stderr: '' })
})

test('verify reports each problem with its offset', async () => {
  const bytes = await readFile(recordedFile)
  bytes.writeUInt8(99, 6 * 4096)
  const files = inMemoryFiles(bytes)
  const result = await run(['snapshot', 'verify', 's'], { files })
  expect(result.code).toBe(1)
  expect(String(result.stdout)).toMatch(/^digest wrong, \d+ problems\nat 102400: expected sha256/)
  expect(String(result.stdout)).toContain('\nat 24576: page 99, expected page 6\n')
  expect(lastLine(result)).toMatch(
    /^Error: snapshot file verification failed. \d+ problems found.$/,
  )
})

test('status prints its result and then fails for a file with a damaged value', async () => {
  const bytes = await readFile(recordedFile)
  const offset = bytes.indexOf('later 19')
  bytes.write('LATER', offset)
  const result = await run(['snapshot', 'status', 's'], { files: inMemoryFiles(bytes) })
  expect(result.code).toBe(1)
  expect(String(result.stdout)).toMatch(/^[0-9a-f]+, 117, 54, 102 kB, \n$/)
  expect(lastLine(result)).toMatch(/^Error: expected sha256 \[.*\], got \[.*\]$/)
})

const knownErrors = [
  /^s is damaged: its SHA-256 digest is wrong/,
  /^database s is damaged at byte \d+ .*, expected .*$/,
  /^snapshot file (integrity check|verification) failed\. \d+ (errors|problems) found\.$/,
  /^expected sha256 \[[\d ]+\], got \[[\d ]+\]$/,
  /^the file is truncated or has extra bytes: no snapshot has \d+ bytes$/,
  /^the digest is missing, so the values cannot be verified; .*$/,
  /^snapshot missing hash but --skip-hash-check=false$/,
  /^(s|the snapshot) is damaged at byte \d+ \(invalid record\); use another snapshot$/,
  /^etcdserver: mvcc: required revision has been compacted$/,
]

/**
 * Asserts that a command either succeeded or failed with a known, clear message rather than an
 * internal error.
 */
function expectClearOutcome({ code, stderr }: Run): void {
  if (code === 0) return
  expect(code).toBe(1)
  const [, line = ''] = /^Error: (.*)$/m.exec(stderr) ?? []
  expect(knownErrors.some((form) => form.test(line)) || line).toBe(true)
}

/** Returns a file system that contains only the file `s`. */
/** Returns a disk in memory, on which `open` provides the file `s`. */
function diskWith(bytes: Uint8Array, open = inMemoryFiles(bytes).open): Files {
  const disk = new FakeFiles({ random: seededRandom(1) })
  const [openOther, hasOther] = [disk.open.bind(disk), disk.exists.bind(disk)]
  return Object.assign(disk, {
    open: (file: string, mode: OpenMode) => (file === 's' ? open : openOther)(file, mode),
    exists: async (file: string) => file === 's' || hasOther(file),
  })
}

const smallSnapshot = () =>
  snapshotOf(database([record(2, 'a', '1'), record(3, 'b', '2')]), { pageSizeBytes: 1024 })

/**
 * Returns every offset at or next to a non-zero byte, and a sample of the zero bytes, which make up
 * nine tenths of the file.
 */
const offsetsToTest = (bytes: Buffer): number[] =>
  [...bytes.keys()]
    .filter((at) => at % 64 === 0 || bytes.subarray(at - 1, at + 2).some((byte) => byte !== 0))
    .filter((_, index) => index % repetitions({ always: 23, all: 1 }) === 0)

test('every command detects a flipped bit at any offset', async () => {
  const bytes = await smallSnapshot()
  const files = diskWith(bytes)
  const intact = await run(['snapshot', 'status', 's'], { files })
  expect(intact.code).toBe(0)
  for (const offset of offsetsToTest(bytes)) {
    const before = bytes.readUInt8(offset)
    bytes.writeUInt8(before ^ (1 << (offset % 8)), offset)
    for (const args of [['status'], ['verify'], ['restore', '--data-dir=/data']]) {
      const result = await run(['snapshot', ...args, 's'], { files })
      expect(result.code).toBe(1)
      expectClearOutcome(result)
    }
    const read = await run(['get', '--snapshot=s', '--prefix', ''], { files })
    expect([read.code, `${read.stdout}`]).toEqual([1, ''])
    expectClearOutcome(read)
    bytes.writeUInt8(before, offset)
  }
})

test('every command detects truncation, but status accepts a file that only lacks its digest', async () => {
  const bytes = await smallSnapshot()
  const content = bytes.length - 32
  for (const length of offsetsToTest(bytes)) {
    const files = diskWith(bytes.subarray(0, length))
    const restored = await run(['snapshot', 'restore', 's', '--data-dir=/data'], { files })
    expect(restored.code).toBe(1)
    expectClearOutcome(restored)
    const verified = await run(['snapshot', 'verify', 's'], { files })
    expect(verified.code).toBe(1)
    const status = await run(['snapshot', 'status', 's'], { files })
    expect(status.code).toBe(length === content ? 0 : 1)
    for (const result of [verified, status]) expectClearOutcome(result)
  }
})

test('with --skip-hash-check, a damaged file is either restored or rejected without leftovers', async () => {
  const bytes = await smallSnapshot()
  let restoredCount = 0
  const stride = repetitions({ always: 127, all: 7 })
  for (let offset = 0; offset < bytes.length; offset += stride) {
    const files = new FakeFiles({ random: seededRandom(offset) })
    const handle = await files.open('/s', 'create')
    const before = bytes.readUInt8(offset)
    bytes.writeUInt8(before ^ 0x10, offset)
    await handle.write([bytes], 0)
    await handle.close()
    bytes.writeUInt8(before, offset)
    const args = ['snapshot', 'restore', '/s', '--skip-hash-check', '--data-dir=/data']
    const result = await run(args, { files })
    if (result.code === 0) restoredCount++
    else expect(await files.list('/')).toEqual(['s'])
    expect(await files.exists('/data')).toBe(result.code === 0)
  }
  expect(restoredCount).toBeGreaterThan(0)
})

test('every command names a file that it may not read', async () => {
  const denied = Object.assign(new Error('EACCES'), { code: 'EACCES', syscall: 'open' })
  const files = diskWith(Buffer.alloc(0), () => Promise.reject(denied))
  for (const args of [
    ['snapshot', 'status', 's'],
    ['snapshot', 'verify', 's'],
    ['snapshot', 'hashkv', 's'],
    ['snapshot', 'restore', 's', '--data-dir=/data'],
    ['get', 'k', '--snapshot=s'],
  ]) {
    const result = await run(args, { files })
    expect(result.code).toBe(1)
    expect(lastLine(result)).toBe('Error: open s: permission denied')
  }
})

test('get --snapshot prints the same as get on the server', async () => {
  await using server = await startEmbedded()
  const tsctl = createTsctl({ server })
  for (const [key, value] of ['b1', 'a2', 'b3', 'a1'].entries()) {
    await tsctl('put', value, `${key}`)
  }
  await tsctl('del b1')
  await tsctl('put a2 again')
  const file = `${server.dataDir}/../s.db`
  await tsctl('snapshot save', file)
  for (const args of [
    ['a1'],
    ['a', 'b'],
    ['--prefix', ''],
    ['--prefix', '', '--rev=4'],
    ['--from-key', 'a2', '--print-value-only'],
    ['--prefix', '', '--limit=2', '--order=DESCEND', '--keys-only'],
    ['--prefix', '', '--sort-by=MODIFY', '--order=ASCEND'],
    ['--prefix', '', '--min-mod-rev=5'],
    ['--prefix', '', '--min-mod-rev=4', '--limit=1'],
    ['--prefix', '', '--limit=2', '--keys-only', '-w', 'fields'],
    ['--prefix', '', '--limit=1', '--sort-by=MODIFY'],
    ['--prefix', '', '--rev=3', '--sort-by=VALUE', '--order=DESCEND', '-w', 'fields'],
    ['b', 'a', '-w', 'fields'],
    ['a1', '--rev=1'],
    ['a1', '--rev=100'],
    ['', '--print-value-only', '-w', 'json'],
    ['a1', '--count-only'],
    ['--prefix', 'a', '--count-only', '-w', 'fields'],
    ['a1', '-w', 'table'],
  ]) {
    const fromServer = await tsctl('get', ...args)
    const fromFile = await run(['get', ...args, '--snapshot', file])
    expect(fromFile.dialled).toEqual([])
    expect(withoutIds(fromFile)).toEqual(withoutIds(fromServer))
  }
})

/** Removes the cluster ID, member ID and Raft term, which a snapshot file does not have. */
function withoutIds({ code, stdout, stderr }: Run | TsctlResult) {
  const text = String(stdout).replace(/^"(ClusterID|MemberID|RaftTerm)" : \d+$/gm, '$1')
  return { code, stderr, text }
}
