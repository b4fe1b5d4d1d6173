// Tests restoring a snapshot: what it creates, what it rejects, and that it leaves nothing behind
// when it fails. A separate test runs a real etcd on the result.
import { mkdirSync } from 'node:fs'
import { mkdir, readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { snapshotStatus } from '../../../../src/data/snapshot/checks/status.js'
import { verifySnapshot } from '../../../../src/data/snapshot/checks/verify.js'
import {
  type RestoreOptions,
  restoreDefaults,
  restoreSnapshot,
} from '../../../../src/data/snapshot/member/restore.js'
import { type Files, systemFiles } from '../../../../src/platform/files/files.js'
import { silentLog } from '../../../../src/platform/log.js'
import { openDatabase } from '../../../../src/storage/bbolt/reader.js'
import {
  bucketNames,
  decodeRevision,
  decodeUint64,
  encodeUint64,
  metaKey,
} from '../../../../src/storage/schema.js'
import { readNewestSnapFile } from '../../../../src/storage/snap-file.js'
import { readWalSnapshots } from '../../../../src/storage/wal/reader.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import {
  type Contents,
  numberedItems,
  readContents,
} from '../../../support/storage/bbolt-databases.js'
import { reopenWal } from '../../../support/storage/small-log.js'
import { recordedFile, snapshotOf } from '../../../support/storage/snapshot-files.js'

const deps = { files: systemFiles, log: silentLog }

async function restoreRecorded(dataDir: string, change: Partial<RestoreOptions> = {}) {
  return restoreSnapshot(recordedFile, { ...restoreDefaults, dataDir, ...change }, deps)
}

test('creates the files that etcd expects, with the right modes', async () => {
  await using tempDir = temporaryDir()
  const dataDir = tempDir.file('data')
  const member = await restoreRecorded(dataDir)
  expect(member.memberId.toString(16)).toBe('8e9e05c52164694d')
  expect(member.clusterId.toString(16)).toBe('cdf818194e3a8c32')
  expect((await readdir(dataDir, { recursive: true })).sort()).toEqual([
    ...['member', 'member/snap', 'member/snap/0000000000000001-0000000000000001.snap'],
    ...['member/snap/db', 'member/wal'],
    'member/wal/0000000000000000-0000000000000000.wal',
  ])
  for (const dir of ['', 'member', 'member/snap', 'member/wal']) {
    expect((await stat(`${dataDir}/${dir}`)).mode & 0o777).toBe(0o700)
  }
  expect((await stat(`${dataDir}/member/snap/db`)).mode & 0o777).toBe(0o600)
  expect((await verifySnapshot(`${dataDir}/member/snap/db`, deps)).findings).toEqual([])
})

// The complete WAL of a restored default member, as etcdutl 3.5 and 3.6 write it.
const recordedLog = [
  '040000000000008408041000000000002000000000000000080110bb81c7fc05',
  '1a1608cdd2918bd2b881cf8e0110b298eaf1948386fccd010e00000000000082',
  '08051094bbc7ed0e1a040800100000007400000000000084080210c2ee92950b',
  '1a6a08011001180122620800100018cdd2918bd2b881cf8e0122517b22696422',
  '3a31303237363635373734333933323937353433372c227065657255524c7322',
  '3a5b22687474703a2f2f6c6f63616c686f73743a32333830225d2c226e616d65',
  '223a2264656661756c74227d0000000019000000000000870803109b98d6c308',
  '1a0f080110cdd2918bd2b881cf8e011801000000000000001d00000000000083',
  '0805108d9eaeef0d1a13080110011a0d08cdd2918bd2b881cf8e012800000000',
].join('')

test('the WAL is byte for byte the one that etcdutl writes', async () => {
  await using tempDir = temporaryDir()
  const { walDir } = await restoreRecorded(tempDir.file('data'))
  const log = await readFile(`${walDir}/0000000000000000-0000000000000000.wal`)
  expect(log.subarray(0, 288).toString('hex')).toBe(recordedLog)
  expect(log.subarray(288).equals(Buffer.alloc(log.length - 288))).toBe(true)
})

test('keeps all buckets except for the members and the Raft index and term', async () => {
  await using tempDir = temporaryDir()
  await restoreRecorded(tempDir.file('data'))
  const before = await readContents(recordedFile)
  const after = await readContents(tempDir.file('data/member/snap/db'))
  const changed: Contents = {
    members: [
      [
        '8e9e05c52164694d',
        '{"id":10276657743932975437,"peerURLs":["http://localhost:2380"],"name":"default"}',
      ],
    ],
    members_removed: [],
    meta: [
      ['consistent_index', encodeUint64(1).toString('latin1')],
      ...(before.meta ?? []).filter(([key]) => key !== 'consistent_index'),
      ['term', encodeUint64(1).toString('latin1')],
    ],
  }
  expect(after).toEqual({ ...before, ...changed })
})

test('drops the members and removed members of the old cluster', async () => {
  await using tempDir = temporaryDir()
  const buckets = bucketNames.map((name) => ({
    name,
    items: name.startsWith('members') ? [{ key: Buffer.from('1'), value: Buffer.from('old') }] : [],
  }))
  await writeFile(tempDir.file('s'), await snapshotOf(buckets))
  await restoreSnapshot(
    tempDir.file('s'),
    { ...restoreDefaults, dataDir: tempDir.file('data') },
    deps,
  )
  const { members, members_removed } = await readContents(tempDir.file('data/member/snap/db'))
  expect(members?.map(([key]) => key)).toEqual(['8e9e05c52164694d'])
  expect(members_removed).toEqual([])
})

test('creates buckets that the snapshot lacks, because etcd crashes without them', async () => {
  await using tempDir = temporaryDir()
  await writeFile(
    tempDir.file('s'),
    await snapshotOf([{ name: 'other', items: numberedItems(2, 2) }]),
  )
  await restoreSnapshot(
    tempDir.file('s'),
    { ...restoreDefaults, dataDir: tempDir.file('data') },
    deps,
  )
  const contents = await readContents(tempDir.file('data/member/snap/db'))
  expect(Object.keys(contents).sort()).toEqual([...bucketNames, 'other'].sort())
  expect(contents.other?.length).toBe(2)
})

test('members restored from one file have the same cluster and db, but their own WALs', async () => {
  await using tempDir = temporaryDir()
  const names = ['a', 'b', 'c']
  const initialCluster = names.map((name, at) => `${name}=http://10.0.0.${at}:2380`).join(',')
  const dbs: Buffer[] = []
  for (const [at, name] of names.entries()) {
    const initialAdvertisePeerUrls = `http://10.0.0.${at}:2380`
    const dataDir = tempDir.file(name)
    const member = await restoreRecorded(dataDir, {
      name,
      initialCluster,
      initialAdvertisePeerUrls,
    })
    dbs.push(await readFile(`${dataDir}/member/snap/db`))
    const log = `${dataDir}/member/wal`
    const [zero, snapshot] = await readWalSnapshots(log, deps)
    expect(zero).toMatchObject({ index: 0, term: 0 })
    expect(snapshot).toMatchObject({ index: 3, term: 1 })
    // Without these, etcd treats no member as a voter.
    expect(snapshot?.confState?.voters).toHaveLength(3)
    const { wal, metadata, hardState, entries } = await reopenWal(log, { index: 0, term: 0 }, deps)
    await wal.close()
    expect(metadata).toEqual({ nodeId: member.memberId, clusterId: member.clusterId })
    expect(hardState).toEqual({ term: 1, vote: member.members[0]?.id, commit: 3 })
    expect(entries.map(({ Index }) => Index)).toEqual([1, 2, 3])
    const snap = await readNewestSnapFile(`${dataDir}/member/snap`, () => true, deps)
    const ids = member.members.map(({ id }) => id)
    expect(snap?.confState.voters).toEqual(ids)
    expect(snap?.tree.members.map(({ id }) => id).sort()).toEqual([...ids].sort())
  }
  expect(dbs[1]?.equals(dbs[0] ?? Buffer.alloc(0))).toBe(true)
  expect(dbs[2]?.equals(dbs[0] ?? Buffer.alloc(0))).toBe(true)
})

test('a bumped revision is above all others and marks them as compacted', async () => {
  await using tempDir = temporaryDir()
  await restoreRecorded(tempDir.file('data'), { bumpRevision: 1_000_000_000, markCompacted: true })
  const db = tempDir.file('data/member/snap/db')
  const { revision, totalKey } = await snapshotStatus(db, deps)
  expect(revision).toBe(1_000_000_117)
  // The bump marker counts as a key, as in etcd.
  expect(totalKey).toBe((await snapshotStatus(recordedFile, deps)).totalKey + 1)
  const database = await openDatabase(db, deps)
  const scheduled = await database.get('meta', metaKey.scheduledCompactRevision)
  expect(scheduled && decodeRevision(scheduled)?.main).toBe(1_000_000_117)
  const index = await database.get('meta', metaKey.consistentIndex)
  expect(index && decodeUint64(index)).toBe(1)
  await database.close()
})

test('accepts an existing empty directory and a separate WAL directory', async () => {
  await using tempDir = temporaryDir()
  await mkdir(tempDir.file('data'))
  const member = await restoreRecorded(tempDir.file('data'), { walDir: tempDir.file('logs/wal') })
  expect(await readdir(tempDir.file('logs/wal'))).toEqual(['0000000000000000-0000000000000000.wal'])
  expect(await readdir(`${member.dataDir}/member`)).toEqual(['snap'])
})

test('restores a copy of a database if the hash check is skipped', async () => {
  await using tempDir = temporaryDir()
  const copy = tempDir.file('copy.db')
  await writeFile(copy, (await readFile(recordedFile)).subarray(0, -32))
  const options = { ...restoreDefaults, dataDir: tempDir.file('data') }
  await expect(restoreSnapshot(copy, options, deps)).rejects.toThrow(
    'snapshot missing hash but --skip-hash-check=false',
  )
  expect(await readdir(tempDir.dir)).toEqual(['copy.db'])
  await restoreSnapshot(copy, { ...options, skipHashCheck: true }, deps)
})

const rejectedCases: [what: string, change: Partial<RestoreOptions>, message: string][] = [
  [
    'a bump without --mark-compacted',
    { bumpRevision: 5 },
    '--mark-compacted required if --revision-bump > 0',
  ],
  [
    '--mark-compacted without a bump',
    { markCompacted: true },
    '--mark-compacted required if --revision-bump > 0',
  ],
  [
    'a name that is not in the cluster',
    { name: 'x' },
    `couldn't find local name "x" in the initial cluster configuration`,
  ],
  [
    'a bump beyond the safe integer range',
    { bumpRevision: Number.MAX_SAFE_INTEGER, markCompacted: true },
    '--bump-revision would result in revision',
  ],
]

for (const [what, change, message] of rejectedCases) {
  test(`${what} is rejected and leaves nothing behind`, async () => {
    await using tempDir = temporaryDir()
    await expect(restoreRecorded(tempDir.file('data'), change)).rejects.toThrow(message)
    expect(await readdir(tempDir.dir)).toEqual([])
  })
}

test('rejects a non-empty data directory or an existing WAL directory, and leaves them unchanged', async () => {
  await using tempDir = temporaryDir()
  await mkdir(tempDir.file('data'))
  await writeFile(tempDir.file('data/precious'), '')
  await expect(restoreRecorded(tempDir.file('data'))).rejects.toThrow(
    `data-dir "${tempDir.file('data')}" not empty or could not be read`,
  )
  await expect(restoreRecorded(tempDir.file('data/precious'))).rejects.toThrow(
    'not empty or could not be',
  )
  await mkdir(tempDir.file('wal'))
  await expect(
    restoreRecorded(tempDir.file('new'), { walDir: tempDir.file('wal') }),
  ).rejects.toThrow(`wal-dir "${tempDir.file('wal')}" exists`)
  expect((await readdir(tempDir.dir, { recursive: true })).sort()).toEqual([
    ...['data', 'data/precious', 'wal'],
  ])
})

test('a missing or too short file gives a readable error', async () => {
  await using tempDir = temporaryDir()
  const options = { ...restoreDefaults, dataDir: tempDir.file('data') }
  await expect(restoreSnapshot(tempDir.file('no.db'), options, deps)).rejects.toThrow(
    `open ${tempDir.file('no.db')}: no such file or directory`,
  )
  await writeFile(tempDir.file('short'), 'hello')
  const skip = { ...options, skipHashCheck: true }
  await expect(restoreSnapshot(tempDir.file('short'), skip, deps)).rejects.toThrow('database')
  expect(await readdir(tempDir.dir)).toEqual(['short'])
})

test('rejects a corrupt file and leaves nothing behind', async () => {
  await using tempDir = temporaryDir()
  const bytes = await readFile(recordedFile)
  const stride = repetitions({ always: 10 * 1009, all: 1009 })
  const offsets = Array.from({ length: Math.ceil(bytes.length / stride) }, (_, at) => at * stride)
  for (const at of [...offsets, bytes.length - 1]) {
    const before = bytes.readUInt8(at)
    bytes.writeUInt8(before ^ 0x20, at)
    await writeFile(tempDir.file('s'), bytes)
    bytes.writeUInt8(before, at)
    const options = { ...restoreDefaults, dataDir: tempDir.file('data') }
    await expect(restoreSnapshot(tempDir.file('s'), options, deps)).rejects.toThrow('sha256')
    expect(await readdir(tempDir.dir)).toEqual(['s'])
  }
})

test('a restore that is killed before the file is verified leaves no usable database', async () => {
  await using tempDir = temporaryDir()
  const bytes = await readFile(recordedFile)
  // Corrupt only the digest, so that every page is still valid.
  bytes.writeUInt8(bytes.readUInt8(bytes.length - 1) ^ 1, bytes.length - 1)
  await writeFile(tempDir.file('s'), bytes)
  const files: Files = { ...systemFiles, remove: async () => {} }
  const options = { ...restoreDefaults, dataDir: tempDir.file('data') }
  await expect(restoreSnapshot(tempDir.file('s'), options, { files })).rejects.toThrow('sha256')
  expect(await readdir(tempDir.dir)).not.toContain('data')
  const db = tempDir.file('.data.tsctl-new/member/snap/db')
  await expect(openDatabase(db, { files })).rejects.toThrow('expected a bbolt database')
})

test('leaves nothing behind, whichever file operation fails', async () => {
  await using tempDir = temporaryDir()
  let calls = 0
  await restoreSnapshot(
    recordedFile,
    { ...restoreDefaults, dataDir: tempDir.file('counted') },
    { ...deps, files: failingFiles(() => ++calls < 0) },
  )
  for (let failing = 1; failing <= calls; failing++) {
    let call = 0
    await mkdir(tempDir.file('empty'), { recursive: true })
    const options = {
      ...restoreDefaults,
      dataDir: tempDir.file(failing % 2 === 0 ? 'empty' : 'new'),
    }
    const files = failingFiles(() => ++call === failing)
    await expect(restoreSnapshot(recordedFile, options, { ...deps, files })).rejects.toThrow()
    expect(await readdir(tempDir.file('empty'))).toEqual([])
    expect((await readdir(tempDir.dir)).sort()).toEqual(['counted', 'empty'])
  }
})

test.each(['data/member/wal', 'data/log', 'elsewhere/wal'])(
  'the WAL is in %s if --wal-dir names that, and no temporary folder stays',
  async (name) => {
    await using tempDir = temporaryDir()
    await restoreRecorded(tempDir.file('data'), { walDir: tempDir.file(name) })
    expect(await readdir(tempDir.file(name))).toContain('0000000000000000-0000000000000000.wal')
    expect(`${await readdir(tempDir.dir, { recursive: true })}`).not.toContain('.tsctl-')
  },
)

test('a restore whose directory another program has filled removes only its own files', async () => {
  await using tempDir = temporaryDir()
  const [dataDir, walDir] = [tempDir.file('data'), tempDir.file('wal')]
  const progress = (): void => void mkdirSync(`${dataDir}/member`, { recursive: true })
  const options = { ...restoreDefaults, dataDir, walDir }
  const restoring = restoreSnapshot(recordedFile, options, { ...deps, progress })
  await expect(restoring).rejects.toThrow('could not restore')
  expect(await readdir(tempDir.dir)).toEqual(['data'])
  expect(await readdir(dataDir, { recursive: true })).toEqual(['member'])
})

test('an aborted restore leaves nothing behind', async () => {
  await using tempDir = temporaryDir()
  const options = { ...restoreDefaults, dataDir: tempDir.file('data') }
  for (const callsBefore of [0, 1, 5]) {
    const controller = new AbortController()
    let calls = 0
    const progress = (): void => {
      if (++calls === callsBefore) controller.abort(new Error('given up'))
    }
    if (callsBefore === 0) controller.abort(new Error('given up'))
    const { signal } = controller
    const restoring = restoreSnapshot(recordedFile, options, { ...deps, progress, signal })
    await expect(restoring).rejects.toThrow('given up')
    expect(await readdir(tempDir.dir)).toEqual([])
  }
})

/** Returns a file system in which a modifying call fails with EIO when `isDue` returns true. */
function failingFiles(isDue: () => boolean): Files {
  const failIfDue = (): void => {
    if (isDue()) throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO' })
  }
  return {
    ...systemFiles,
    async open(file, mode) {
      if (mode === 'read') return systemFiles.open(file, mode)
      failIfDue()
      const handle = await systemFiles.open(file, mode)
      return {
        ...handle,
        async write(buffers, position) {
          failIfDue()
          await handle.write(buffers, position)
        },
        async sync() {
          failIfDue()
          await handle.sync()
        },
      }
    },
    async makeDir(dir) {
      failIfDue()
      await systemFiles.makeDir(dir)
    },
    async rename(from, to) {
      failIfDue()
      await systemFiles.rename(from, to)
    },
    async syncDir(dir) {
      failIfDue()
      await systemFiles.syncDir(dir)
    },
  }
}
