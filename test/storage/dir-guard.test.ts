// Tests what `DirGuard` takes for the loss of a data directory, and what it does not.
import fs from 'node:fs/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type FileStat, type Files, systemFiles } from '../../src/platform/files/files.js'
import { openDataDir } from '../../src/storage/data-dir.js'
import { DataDirLostError } from '../../src/storage/errors.js'
import { createWal } from '../../src/storage/wal/open.js'
import { segmentPaths } from '../../src/storage/wal/segment.js'
import { captureLog } from '../support/capture-log.js'
import { holdLock, needsFlock } from '../support/disks/kernel-locks.js'
import { temporaryDir } from '../support/disks/temporary-dir.js'
import { needsLinux } from '../support/runner/skipping.js'

/** Opens a directory with a separate WAL, by default with a new segment after each save. */
async function setUp({ segmentBytes = 1 } = {}) {
  const { dir: root } = temporaryDir()
  const files: Files = { ...systemFiles }
  const lines: string[] = []
  const log = { ...captureLog((line) => lines.push(line)), info() {} }
  const dataDir = await openDataDir(`${root}/data`, { files, log, walDir: `${root}/wal` })
  const { guard, walDir, dbFile } = dataDir
  await fs.writeFile(dbFile, '')
  const onSegmentOpened = guard.onSegmentOpened.bind(guard)
  const onAppended = guard.onAppended.bind(guard)
  const options = { files: guard.files, log, onSegmentOpened, onAppended, segmentBytes }
  const wal = await createWal(walDir, { nodeId: 1n, clusterId: 1n }, options)
  onTestFinished(async () => {
    await wal.close()
    await dataDir.close()
    await fs.rm(root, { recursive: true })
  })
  const [segment = ''] = await segmentPaths(walDir, files)
  function append(): Promise<void> {
    const Index = wal.lastIndex + 1
    const entry = { Type: 0, Term: 1, Index, Data: undefined } as const
    return wal.save({ term: 1, vote: 0n, commit: Index }, [entry], true)
  }
  return { ...dataDir, files, lines, wal, segment, append }
}

type Fixture = Awaited<ReturnType<typeof setUp>>

async function replaceWithCopy(file: string): Promise<void> {
  await fs.rename(file, `${file}.old`)
  await fs.cp(`${file}.old`, file, { recursive: true })
}

/** Makes /proc list a lock with the segment's inode, on a file system of this type. */
async function listLock({ files, segment }: Fixture, type: string, range = '0 EOF') {
  const { ino, dev } = await fs.stat(segment)
  const device = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >> 12) & 0xfff00)]
  const hexDevice = device.map((number) => number.toString(16)).join(':')
  const texts: Record<string, string> = {
    '/proc/locks': `1: OFDLCK ADVISORY  WRITE -1 ${hexDevice}:${ino} ${range}\n`,
    '/proc/self/mountinfo': `31 1 ${device.join(':')} / / rw - ${type} /dev/disk rw\n`,
  }
  files.readFile = async (file) => Buffer.from(texts[file] ?? (await systemFiles.readFile(file)))
}

/**
 * No real file has an inode number of this size. An invented number must not be below it, because
 * /proc/locks also lists the locks of other programs, such as the etcd of another test.
 */
const firstUnusedInode = 2n ** 64n

function renumber({ files }: Fixture, change: (stat: FileStat) => FileStat): void {
  files.stat = (file) => systemFiles.stat(file).then((stat) => stat && change(stat))
}

type Cases = Record<string, (fixture: Fixture) => unknown>

const mismatches: Cases = {
  'a deleted directory': ({ dir }) => fs.rm(dir, { recursive: true }),
  'a replaced directory': ({ dir }) => replaceWithCopy(dir),
  'a deleted database directory': ({ snapDir }) => fs.rm(snapDir, { recursive: true }),
  'a deleted WAL': ({ segment }) => fs.rm(segment),
  'a replaced WAL': ({ segment }) => replaceWithCopy(segment),
  "etcd's lock on the WAL": (fixture) => listLock(fixture, 'ext4'),
}

const harmlessEvents: Cases = {
  'an error of stat': ({ files }) => {
    files.stat = () => Promise.reject(Object.assign(new Error('EIO'), { code: 'EIO' }))
  },
  'a path that is missing only once': ({ files }) => {
    files.stat = async () => void Object.assign(files, systemFiles)
  },
  'inode numbers that change with every call': (fixture) => {
    let inode = firstUnusedInode
    renumber(fixture, (stat) => ({ ...stat, inode: inode++ }))
  },
  'inode numbers that change once, also those of open files': (fixture) => {
    const change = (stat: FileStat) => ({ ...stat, inode: firstUnusedInode + stat.inode })
    renumber(fixture, change)
    const { statOpen = expect.unreachable() } = systemFiles
    fixture.files.statOpen = (descriptor) => statOpen(descriptor).then(change)
  },
  'a lock that may be on another file system': (fixture) => listLock(fixture, 'btrfs'),
  "tsctl's own kind of lock": (fixture) => listLock(fixture, 'ext4', '2147483646 2147483646'),
}

describe('on Linux', needsLinux, () => {
  test.for(Object.entries(mismatches))('%s ends all writing', async ([, cause]) => {
    const fixture = await setUp()
    const { guard, dbFile, lines, append } = fixture
    await cause(fixture)
    await guard.poll()
    await guard.poll()
    await expect(append()).rejects.toThrow('lost data-dir')
    await expect(guard.files.remove(dbFile)).rejects.toThrow(DataDirLostError)
    expect(lines).toEqual([expect.stringContaining('lost the data directory')])
  })

  test.for(Object.entries(harmlessEvents))('no mismatch: %s', async ([, cause]) => {
    const fixture = await setUp()
    await cause(fixture)
    await fixture.guard.poll()
    await fixture.append()
    expect(fixture.lines).toEqual([])
  })

  test('an older copy that overwrites the WAL is noticed, despite later writes', async () => {
    const { guard, segment, append, lines } = await setUp({ segmentBytes: 65_536 })
    const backup = await fs.readFile(segment)
    for (let count = 0; count < 3; count++) await append().then(() => guard.poll())
    expect(lines).toEqual([])
    await fs.writeFile(segment, backup)
    for (let count = 0; count < 10; count++) await append()
    await guard.poll()
    await expect(append()).rejects.toThrow('was overwritten')
  })

  test('each use of a path is checked, and the lock file of a copy stays', async () => {
    const { guard, dir, dbFile, close } = await setUp()
    await replaceWithCopy(dir)
    const names = await fs.readdir(dir, { recursive: true })
    await Promise.allSettled([
      guard.files.open(`${dbFile}.tmp`, 'create'),
      guard.files.rename(dbFile, `${dbFile}.old`),
      guard.files.remove(dbFile),
      guard.files.makeDir(`${dir}/new`),
      close(),
    ])
    expect(await fs.readdir(dir, { recursive: true })).toEqual(names)
  })

  test('the check follows the rotations of the WAL', async () => {
    const { guard, wal, append, segment, lines } = await setUp()
    for (let count = 0; count < 8; count++) await Promise.all([append(), guard.poll()])
    await wal.release(wal.lastIndex)
    expect(await systemFiles.exists(segment)).toBe(false)
    await guard.poll()
    expect(lines).toEqual([])
  })

  test('a missing lock file is written again', async () => {
    const { guard, dir } = await setUp()
    const lockFile = `${dir}/member/tsctl.lock`
    const content = await fs.readFile(lockFile)
    await fs.rm(lockFile)
    await guard.poll()
    expect(await fs.readFile(lockFile)).toEqual(content)
  })
})

test('a lock on the database only confirms an uncertain one on the WAL', needsFlock, async () => {
  const fixture = await setUp()
  await holdLock(fixture.dbFile, 'exclusive')
  await fixture.guard.poll()
  expect(fixture.lines).toEqual([])
  await listLock(fixture, 'btrfs')
  await fixture.guard.poll()
  expect(fixture.lines).toEqual([expect.stringContaining('has locked')])
})
