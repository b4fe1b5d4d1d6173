// This module detects an etcd that is using a data directory, and keeps one out where it can. On
// Linux, etcd has a flock(2) lock on its database, and an OFD lock on each WAL segment in use.
// /proc/locks lists both by inode, but hides the first from other containers. Elsewhere,
// `FileLocks.isHeld` tests etcd's locks.
import type { LockState } from '../platform/files/file-locks.js'
import type { FileHandle, FileStat, Files } from '../platform/files/files.js'
import { readTrimmedFile, waitForExit } from '../platform/process/process-state.js'

export interface LockedFile {
  file: string
  /** The ID of the process that holds the lock, or undefined if the kernel does not report it. */
  pid: string | undefined
}

/**
 * Returns the first file of a member on which a process holds the kind of lock that etcd uses, or
 * 'unknown' if this system cannot tell.
 */
export async function findFileLockedByEtcd(
  member: MemberFiles,
  files: Files,
): Promise<LockedFile | 'unknown' | undefined> {
  const lockedFile = await findLockedFile(member, files)
  const pid = typeof lockedFile === 'object' ? lockedFile.pid : undefined
  // A killed etcd keeps its locks until it has exited, so wait for that and check again.
  const hasHolderExited = pid !== undefined && (await waitForExit(Number(pid), files))
  return hasHolderExited ? findLockedFile(member, files) : lockedFile
}

interface MemberFiles {
  readonly dbFile: string
  readonly segments: readonly string[]
  /** If true, a lock on the database alone does not count. */
  readonly skipsDatabase?: boolean
}

/**
 * Like `findFileLockedByEtcd`, for a caller that is about to change the files. It also finds an
 * etcd in another container whose WAL is not among `segments`.
 */
export async function findEtcdBeforeWriting(
  { dbFile, segments }: MemberFiles,
  files: Files,
): Promise<LockedFile | 'unknown' | undefined> {
  const [listed, wasLocked] = await Promise.all([
    findFileLockedByEtcd({ dbFile, segments }, files),
    isDatabaseLocked(dbFile, files),
  ])
  if (typeof listed === 'object' || !wasLocked) return listed
  // A killed etcd may have exited in the meantime.
  return (await isDatabaseLocked(dbFile, files)) ? { file: dbFile, pid: undefined } : listed
}

/** Returns whether Linux shows that a program has the database open for writing. */
export const isDatabaseLocked = async (dbFile: string, files: Files): Promise<boolean> =>
  (await hasExclusiveFlock(dbFile, files)) === true

/** Returns undefined if the lock cannot be tried, as on a missing file. */
async function hasExclusiveFlock(file: string, { locks }: Files): Promise<boolean | undefined> {
  // Readers, such as `etcdutl snapshot status`, take a shared lock, which does not conflict.
  const probe = await locks?.flock(file, 'shared')
  await probe?.release()
  return probe === undefined || probe.state === 'unsupported' ? undefined : probe.state === 'busy'
}

/**
 * Like `isDatabaseLocked`, for a running server, which the start of a process would stall. On Node,
 * it therefore misses a lock in another container.
 */
export async function isDatabaseVisiblyLocked(dbFile: string, files: Files): Promise<boolean> {
  const probe = await files.locks?.flock(dbFile, 'shared', { onlyIfFast: true })
  await probe?.release()
  if (probe?.state !== 'unsupported') return probe?.state === 'busy'
  const [stat, locks] = await Promise.all([files.stat(dbFile), readLocks(files)])
  return (await findLocksOn(stat, locks ?? [], files)).some(({ isCertain }) => isCertain)
}

/** Returns a segment of a running server that another process has certainly locked. */
export async function findSegmentLockedByEtcd(
  { dbFile, segments }: MemberFiles,
  files: Files,
): Promise<string | undefined> {
  const locks = (await readLocks(files)) ?? []
  for (const file of locks.length > 0 ? segments : []) {
    const stat = await files.stat(file)
    for (const lock of await findLocksOn(stat, locks, files))
      if (await confirmLock(lock, { file, dbFile }, files)) return file
  }
  return undefined
}

/**
 * tsctl locks one byte, which conflicts with etcd's lock on the whole file, and can be told from it
 * in /proc/locks. The byte is far beyond the data, because a lock on SMB also excludes readers.
 */
const lockedByteOffset = 2 ** 31 - 2

/** Makes an etcd exit that starts on this WAL before `segment` is closed. */
export async function lockSegmentAgainstEtcd(
  segment: FileHandle,
  { locks }: Files,
): Promise<LockState> {
  if (locks === undefined || segment.descriptor === undefined) return 'unsupported'
  return locks.lockByte(segment.descriptor, lockedByteOffset)
}

/** Names the holder of a lock in a message. */
export const describeHolder = ({ pid }: LockedFile): string =>
  pid === undefined ? 'another process' : `process ${pid}`

async function findLockedFile(
  { dbFile, segments, skipsDatabase }: MemberFiles,
  files: Files,
): Promise<LockedFile | 'unknown' | undefined> {
  let lockList: Promise<Lock[] | undefined> | undefined
  let result: 'unknown' | undefined
  for (const file of skipsDatabase ? segments : [dbFile, ...segments]) {
    const stat = await files.stat(file)
    if (stat === undefined) continue
    // Reading the list takes about 10 ms, which a new directory does not need.
    lockList ??= readLocks(files)
    const locks = await lockList
    if (locks !== undefined) {
      for (const lock of await findLocksOn(stat, locks, files)) {
        if ((await confirmLock(lock, { file, dbFile }, files)) === false) continue
        return { file, pid: lock.pid === '-1' ? undefined : lock.pid }
      }
    } else if (files.locks !== undefined) {
      const isHeld = await files.locks.isHeld(file)
      if (isHeld) return { file, pid: undefined }
      if (isHeld === undefined) result = 'unknown'
    }
  }
  return result
}

interface Lock {
  readonly isFlock: boolean
  readonly pid: string
  /** The major and minor number in decimal, such as `254:0`. */
  readonly device: string
  readonly inode: bigint
}

interface MatchingLock extends Lock {
  /** If false, the lock may be on another file with the same inode number. */
  readonly isCertain: boolean
}

async function findLocksOn(
  stat: FileStat | undefined,
  locks: readonly Lock[],
  files: Files,
): Promise<MatchingLock[]> {
  const matches = locks.filter(({ inode }) => inode === stat?.inode)
  const device = stat && matches.length > 0 ? await findLockDevice(stat, files) : undefined
  return matches
    .filter((lock) => device === undefined || lock.device === device)
    .map((lock) => ({ ...lock, isCertain: device !== undefined }))
}

/**
 * Returns whether `lock` is on `file`, or undefined if that cannot be tested. Subvolumes and
 * snapshots repeat inode numbers. Node cannot try an OFD lock, but an etcd that has one on its WAL
 * has locked its database too.
 */
async function confirmLock(
  lock: MatchingLock,
  { file, dbFile }: { file: string; dbFile: string },
  files: Files,
): Promise<boolean | undefined> {
  return lock.isCertain || hasExclusiveFlock(lock.isFlock ? file : dbFile, files)
}

/**
 * Returns the write locks on whole files, or undefined without /proc/locks. A line there looks like
 * `1: OFDLCK ADVISORY WRITE -1 fe:00:1234 0 EOF`.
 */
async function readLocks(files: Files): Promise<Lock[] | undefined> {
  const text = await readTrimmedFile('/proc/locks', files)
  if (text === undefined) return undefined
  const linePattern = /^\d+: (FLOCK|OFDLCK)\s+\S+\s+WRITE\s+(-?\d+) (\w+):(\w+):(\d+) 0 EOF/gm
  return [...text.matchAll(linePattern)].map(
    ([, kind, pid = '', major = '', minor = '', inode = '']) => ({
      isFlock: kind === 'FLOCK',
      pid,
      device: `${Number.parseInt(major, 16)}:${Number.parseInt(minor, 16)}`,
      inode: BigInt(inode),
    }),
  )
}

/**
 * Returns the device that a lock on the file would name. It is undefined unless the file system is
 * known to report the same device in both places, which Btrfs and OverlayFS do not.
 */
async function findLockDevice({ posix }: FileStat, files: Files): Promise<string | undefined> {
  if (posix === undefined) return undefined
  const major = (posix.device >> 8n) & 0xfffn
  const minor = (posix.device & 0xffn) | ((posix.device >> 12n) & 0xfff00n)
  const device = `${major}:${minor}`
  const mounts = (await readTrimmedFile('/proc/self/mountinfo', files)) ?? ''
  const mountPattern = new RegExp(`^\\d+ \\d+ ${device} .* - (ext[234]|xfs|tmpfs) `, 'm')
  return mountPattern.test(mounts) ? device : undefined
}
