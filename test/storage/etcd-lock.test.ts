// Tests how a lock in /proc/locks is attributed to a file. data-dir.test.ts uses real locks.
import { expect, test } from 'vitest'
import { type FileStat, type Files, systemFiles } from '../../src/platform/files/files.js'
import { findFileLockedByEtcd, isDatabaseVisiblyLocked } from '../../src/storage/etcd-lock.js'

test.for([
  ['the same file system', '103:123', 'ext4', true],
  ['another file system with the same inode number', '103:01', 'ext4', false],
  ['a file system that reports two devices', '00:2a', 'btrfs', true],
] as const)('a lock on %s', async ([, lockDevice, type, isLocked]) => {
  const texts: Record<string, string> = {
    '/proc/locks': `1: OFDLCK ADVISORY  WRITE -1 ${lockDevice}:12 0 EOF\n`,
    '/proc/self/mountinfo': `31 1 259:291 / /data rw shared:1 - ${type} /dev/disk rw\n`,
  }
  const files: Files = {
    ...systemFiles,
    readFile: async (file) => Buffer.from(texts[file] ?? ''),
    stat: async () => ({ inode: 12n, posix: { device: 0x110323n } }) as FileStat,
  }
  const expected = isLocked ? { file: '/data/db', pid: undefined } : undefined
  expect(await findFileLockedByEtcd({ dbFile: '/data/db', segments: [] }, files)).toEqual(expected)
  expect(await isDatabaseVisiblyLocked('/data/db', files)).toBe(isLocked && type === 'ext4')
})

test.for([
  ["this process's lock on another subvolume", ['FLOCK'], { wal: 'held' }, false],
  ['the etcd of which this is a snapshot', ['OFDLCK'], { wal: 'held', db: 'held' }, false],
  ['an etcd on these files', ['FLOCK', 'OFDLCK'], { wal: 'held', db: 'busy' }, true],
  ['an etcd without OFD locks', ['FLOCK'], { wal: 'busy' }, true],
  ['an etcd whose database is missing', ['OFDLCK'], { wal: 'held' }, true],
] as const)('an equal inode number on Btrfs, from %s', async ([, kinds, states, isLocked]) => {
  const locks = kinds.map((kind) => `1: ${kind} ADVISORY  WRITE -1 00:2a:12 0 EOF\n`).join('')
  const files = {
    ...systemFiles,
    readFile: async (file) => Buffer.from(file === '/proc/locks' ? locks : ''),
    stat: async (file) => ({ inode: file === 'wal' ? 12n : 13n, posix: { device: 0x2bn } }),
    locks: { flock: async (file) => ({ state: states[file] ?? 'unsupported', release() {} }) },
  }
  const found = await findFileLockedByEtcd({ dbFile: 'db', segments: ['wal'] }, files)
  expect(found).toEqual(isLocked ? { file: 'wal', pid: undefined } : undefined)
})
