// Tests what `openDataDir` creates, rejects and cleans up. Locking is also tested with real files
// and processes; everything else uses a fake file system.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, stat, symlink, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { type Files, systemFiles } from '../../src/platform/files/files.js'
import { type LogFields, silentLog } from '../../src/platform/log.js'
import { type DataDir, openDataDir, removeLeftovers } from '../../src/storage/data-dir.js'
import { currentProcessOwner, type LockOwner } from '../../src/storage/dir-lock.js'
import { DataDirError } from '../../src/storage/errors.js'
import { findFileLockedByEtcd } from '../../src/storage/etcd-lock.js'
import { FakeFiles } from '../support/disks/fake-files.js'
import { testDir } from '../support/disks/test-dirs.js'
import { needsLinux } from '../support/runner/skipping.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { seededRandom } from '../support/values/seeded-random.js'

const dir = '/data'
const walName = '0000000000000000-0000000000000000.wal'
const laterWalName = '0000000000000003-0000000000000100.wal'
const snapName = '0000000000000001-0000000000000010.snap'

/**
 * Returns a fake file system that contains the given files and directories. Directory names end in
 * a slash.
 */
async function diskWith(...names: string[]): Promise<FakeFiles> {
  const files = new FakeFiles({ random: seededRandom(5) })
  for (const name of names) {
    await files.makeDir(name.slice(0, name.lastIndexOf('/')))
    if (!name.endsWith('/')) await (await files.open(name, 'create')).close()
  }
  return files
}

const open = (files: Files, overrides: { walDir?: string; owner?: LockOwner } = {}) =>
  openDataDir(dir, { files, log: silentLog, ...overrides })

test('creates a new data directory with its subdirectories, which survive a crash', async () => {
  const files = await diskWith('/')
  const opened = await open(files)
  expect(opened).toMatchObject({
    isFresh: true,
    hasWal: false,
    hasDb: false,
    snapDir: '/data/member/snap',
    walDir: '/data/member/wal',
    dbFile: '/data/member/snap/db',
  })
  files.crash()
  expect(await files.stat('/data/member/snap')).toMatchObject({ isDirectory: true })
})

test('close() keeps the lock file as the spare file and leaves no other files behind', async () => {
  const files = await diskWith('/')
  const opened = await open(files)
  expect(await files.list('/data/member')).toEqual(['snap', 'tsctl.lock'])
  await opened.close()
  expect(await files.list('/data')).toEqual(['member'])
  expect(await files.list('/data/member')).toEqual(['snap', 'tsctl.spare'])
  expect(await files.list('/data/member/snap')).toEqual([])
})

const rejectedCases: [name: string, present: string[], message: RegExp][] = [
  [
    'of a proxy',
    ['/data/member/wal/', '/data/proxy/'],
    /etcd proxy: it contains a "proxy" folder$/,
  ],
  ['that is a file', ['/data'], /^data-dir "\/data" is a file, not a directory$/],
  ['whose log directory is a file', ['/data/member/wal'], /^wal-dir "[^"]*" is a file, not a dir/],
  [
    'with a snapshot but no log',
    [`/data/member/snap/${snapName}`],
    /has data, but there is no WAL in/,
  ],
  [
    'with a snapshot and a log but no db',
    [`/data/member/snap/${snapName}`, `/data/member/wal/${walName}`],
    /has a WAL, but its database \/data\/member\/snap\/db/,
  ],
  [
    'with the end of a log but no db',
    [`/data/member/wal/${laterWalName}`],
    /has a WAL, but its database \/data\/member\/snap\/db/,
  ],
]

for (const [name, present, message] of rejectedCases) {
  test(`a directory ${name} is rejected and left unchanged`, async () => {
    const files = await diskWith(...present)
    const failure = await open(files).catch((error: unknown) => error)
    expect(failure).toBeInstanceOf(DataDirError)
    expect(String((failure as Error).message)).toMatch(message)
    expect(String(failure)).not.toContain('\n')
    for (const file of present) expect(await files.exists(file)).toBe(true)
    const lock = '/data/member/tsctl.lock'
    expect((await files.stat(dir))?.isDirectory && (await files.exists(lock))).toBeFalsy()
  })
}

const acceptedCases: [name: string, present: string[], found: Partial<DataDir>][] = [
  ['that is empty', ['/data/'], { isFresh: true }],
  ['at the top of a file system', ['/data/lost+found/'], { isFresh: true }],
  ['with other entries next to member', ['/data/member/snap/', '/data/notes'], { isFresh: true }],
  ['whose first start was interrupted', ['/data/member/wal/0.tmp'], { hasUnfinishedWal: true }],
  ['left by an earlier release', ['/data/member/wal.tmp/x'], { hasUnfinishedWal: true }],
  ['of something else', ['/data/package.json', '/data/src/', '/data/member/x'], { isFresh: true }],
  [
    'with only a db, which the server validates later,',
    ['/data/member/snap/db'],
    { isFresh: false, hasDb: true, hasWal: false },
  ],
  [
    'with only a complete log',
    [`/data/member/wal/${walName}`],
    { isFresh: false, hasDb: false, hasWal: true },
  ],
  [
    'with log and db',
    [`/data/member/wal/${laterWalName}`, '/data/member/snap/db', `/data/member/snap/${snapName}`],
    { isFresh: false, hasDb: true, hasWal: true },
  ],
  [
    'with a received db that has not been renamed yet',
    [`/data/member/wal/${laterWalName}`, '/data/member/snap/0000000000000200.snap.db'],
    { isFresh: false, hasDb: false, hasWal: true },
  ],
]

for (const [name, present, expected] of acceptedCases) {
  test(`a directory ${name} is accepted`, async () => {
    const opened = await open(await diskWith(...present))
    expect(opened).toMatchObject(expected)
    await opened.close()
  })
}

test('finds a WAL in a separate directory, and explains when it is missing there', async () => {
  const files = await diskWith(`/elsewhere/${walName}`, '/data/member/snap/db')
  const opened = await open(files, { walDir: '/elsewhere' })
  expect(opened).toMatchObject({ hasWal: true, walDir: '/elsewhere' })
  await opened.close()
  const other = await diskWith(`/data/member/wal/${walName}`, '/data/member/snap/db')
  await expect(open(other, { walDir: '/elsewhere' })).rejects.toThrow(
    'no WAL in /elsewhere; a WAL exists in /data/member/wal, so check --wal-dir',
  )
})

test('deletes the temporary files of a previous process, and no other files', async () => {
  const names = ['db', 'db.tmp.12', 'tmp123', snapName, 'x.snap.broken']
  const files = await diskWith(
    ...names.map((name) => `/data/member/snap/${name}`),
    `/data/member/wal/${walName}`,
  )
  const opened = await open(files)
  expect(await files.list('/data/member/snap')).toEqual(names.toSorted())
  await removeLeftovers(opened)
  await opened.close()
  expect(await files.list('/data/member/snap')).toEqual([snapName, 'db', 'x.snap.broken'])
})

test('warns about unexpected entries next to the member directory', async () => {
  const files = await diskWith('/data/member/snap/', '/data/notes')
  const warnings: LogFields[] = []
  const log = { ...silentLog, warn: (_: string, fields: LogFields = {}) => warnings.push(fields) }
  await (await openDataDir(dir, { files, log })).close()
  expect(warnings).toEqual([{ dir, names: ['notes'] }])
})

test('rejects a directory that is not writable, and reports the cause', async () => {
  const files = await diskWith('/data/member/snap/')
  files.open = async (file) => {
    throw Object.assign(new Error(`EACCES: permission denied, open '${file}'`), { code: 'EACCES' })
  }
  await expect(open(files)).rejects.toThrow(
    `cannot write to directory "/data": EACCES: permission denied, open '/data/.touch'`,
  )
})

test('reports a full disk as the cause and leaves no lock file behind', async () => {
  const files = await diskWith('/data/member/snap/')
  files.spaceBytes = 0
  await expect(open(files)).rejects.toThrow('cannot write to directory "/data/member": ENOSPC')
  files.spaceBytes = 1000
  await (await open(files)).close()
})

/** Returns a lock owner for which only the processes in `alive` are running. */
const owner = (identity: string, alive: readonly string[] = []): LockOwner => ({
  identity,
  isAlive: async (other) => alive.includes(other),
})

test('rejects a second process while the first is running, and admits it once the first has exited', async () => {
  const files = await diskWith('/')
  await open(files, { owner: owner('10 a') })
  await expect(open(files, { owner: owner('11 a', ['10 a']) })).rejects.toThrow(
    'data-dir "/data" is in use by process 10 (/data/member/tsctl.lock)',
  )
  const second = await open(files, { owner: owner('11 a') })
  await second.close()
  expect(await files.list('/data/member')).toEqual(['snap', 'tsctl.spare'])
})

test('does not remove a stale lock that another process has just taken over', async () => {
  const files = await diskWith('/')
  await open(files, { owner: owner('10 a') })
  const racingOwner: LockOwner = {
    identity: '12 a',
    async isAlive() {
      // After this process has read the stale lock and before it removes it, process 11 takes the
      // lock over.
      await open(files, { owner: owner('11 a') })
      return false
    },
  }
  await expect(open(files, { owner: racingOwner })).rejects.toThrow('in use by another process')
  expect((await files.readFile('/data/member/tsctl.lock')).toString()).toBe('11 a\n')
})

test('on a real disk, creates directories with mode 0700 and writes the PID to the lock file', async () => {
  const real = path.join(testDir(), 'new.etcd')
  const opened = await openDataDir(real, { files: systemFiles, log: silentLog })
  for (const each of [real, `${real}/member`, `${real}/member/snap`]) {
    expect((await stat(each)).mode & 0o777).toBe(0o700)
  }
  const lock = `${real}/member/tsctl.lock`
  expect((await readFile(lock)).toString()).toMatch(new RegExp(`^${process.pid} `))
  await expect(openDataDir(real, { files: systemFiles, log: silentLog })).rejects.toThrow(
    `in use by process ${process.pid}`,
  )
  await opened.close()
  await (await openDataDir(real, { files: systemFiles, log: silentLog })).close()
})

test('reports a process as alive until it is killed', needsLinux, async () => {
  const child = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)'])
  const currentProcess = await currentProcessOwner(systemFiles)
  const identity = await identityOf(child.pid)
  expect(await currentProcess.isAlive(identity, 'lock')).toBe(true)
  expect(await currentProcess.isAlive(identity.replace(/^(\d+) \d+/, '$1 1'), 'lock')).toBe(false)
  const ended = once(child, 'exit')
  child.kill('SIGKILL')
  // Check immediately, while the process may still be releasing its memory.
  expect(await currentProcess.isAlive(identity, 'lock')).toBe(false)
  await ended
  expect(await currentProcess.isAlive(identity, 'lock')).toBe(false)
})

test('reports a zombie process as not alive', needsLinux, async () => {
  const parent = spawn('sh', ['-c', 'sleep 60 & echo $!; exec cat'])
  onTestFinished(() => void parent.kill())
  const [line] = await once(parent.stdout, 'data')
  // The shell could still reap the child. Once `cat` echoes the input, it has replaced the shell,
  // and the child is never reaped.
  parent.stdin.write('?')
  await once(parent.stdout, 'data')
  const pid = Number(String(line))
  const identity = await identityOf(pid)
  process.kill(pid, 'SIGKILL')
  const currentProcess = await currentProcessOwner(systemFiles)
  expect(await currentProcess.isAlive(identity, 'lock')).toBe(false)
  expect(await identityOf(pid)).toBe(identity) // The zombie is still in the process table.
})

/** Returns the identity that the process `pid` would write to its lock file. */
async function identityOf(pid: number | undefined): Promise<string> {
  const currentProcess = await currentProcessOwner(systemFiles)
  return currentProcess.identity.replace(/^\d+ \d+/, `${pid} ${await readStartTime(pid)}`)
}

async function readStartTime(pid: number | undefined): Promise<string> {
  const text = (await readFile(`/proc/${pid}/stat`)).toString()
  return text.slice(text.lastIndexOf(')') + 2).split(' ')[19] ?? ''
}

test('lockedByEtcd() finds no lock on an unlocked file, a symlink to it or a missing file', async () => {
  const file = path.join(testDir(), 'free')
  await writeFile(file, '')
  await symlink(file, `${file}-link`)
  expect(
    await findFileLockedByEtcd(
      { dbFile: file, segments: [`${file}-link`, `${file}-missing`] },
      systemFiles,
    ),
  ).toBeUndefined()
})

describeWithEtcd('a real etcd', () => {
  test('blocks opening its data directory while it runs, but not after it has stopped', async () => {
    await using etcd = await startRealEtcd()
    const data = `${etcd.dir}/data`
    await expect(openDataDir(data, { files: systemFiles, log: silentLog })).rejects.toThrow(
      new RegExp(
        `^data-dir "${data}" is in use by (another )?process.*, which locks ${data}/member/`,
      ),
    )
    await etcd.stop()
    const opened = await openDataDir(data, { files: systemFiles, log: silentLog })
    expect(opened).toMatchObject({ isFresh: false, hasDb: true, hasWal: true })
    await opened.close()
    await etcd.start()
  })
})
