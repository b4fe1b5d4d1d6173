// This module detects an etcd that is using a data directory. etcd locks its WAL and database with
// system calls that Node does not expose. On Linux, /proc/locks lists those locks by inode;
// elsewhere, `Files.locks` tests them. That reveals an etcd that is running now, but cannot prevent
// one from starting later.
import type { FileStat, Files } from '../platform/files.js'
import { readTrimmedFile, waitForExit } from '../platform/process-state.js'

export interface LockedFile {
  file: string
  /** The ID of the process that holds the lock, or undefined if the kernel does not report it. */
  pid: string | undefined
}

/**
 * Returns the first of `candidates` on which a process holds the kind of lock that etcd uses, or
 * 'unknown' if this system cannot tell.
 */
export async function findFileLockedByEtcd(
  candidates: readonly string[],
  files: Files,
): Promise<LockedFile | 'unknown' | undefined> {
  const lockedFile = await findLockedFile(candidates, files)
  const pid = typeof lockedFile === 'object' ? lockedFile.pid : undefined
  // A killed etcd keeps its locks until it has exited, so wait for that and check again.
  const hasHolderExited = pid !== undefined && (await waitForExit(Number(pid), files))
  return hasHolderExited ? findLockedFile(candidates, files) : lockedFile
}

/** Names the holder of a lock in a message. */
export const describeHolder = ({ pid }: LockedFile): string =>
  pid === undefined ? 'another process' : `process ${pid}`

async function findLockedFile(
  candidates: readonly string[],
  files: Files,
): Promise<LockedFile | 'unknown' | undefined> {
  const lockList = await readTrimmedFile('/proc/locks', files)
  const locks = lockList === undefined ? undefined : parseLocks(lockList)
  let result: 'unknown' | undefined
  for (const file of candidates) {
    const stat = await files.stat(file)
    if (stat === undefined) continue
    if (locks !== undefined) {
      const matches = locks.filter(({ inode }) => inode === stat.inode)
      const device = matches.length > 0 ? await findLockDevice(stat, files) : undefined
      const pid = matches.find((lock) => device === undefined || lock.device === device)?.pid
      if (pid !== undefined) return { file, pid: pid === '-1' ? undefined : pid }
    } else if (files.locks !== undefined) {
      const isHeld = await files.locks.isHeld(file)
      if (isHeld) return { file, pid: undefined }
      if (isHeld === undefined) result = 'unknown'
    }
  }
  return result
}

interface Lock {
  readonly pid: string
  /** The major and minor number in decimal, such as `254:0`. */
  readonly device: string
  readonly inode: bigint
}

/** Parses /proc/locks. A line looks like `1: OFDLCK ADVISORY WRITE -1 fe:00:1234 0 EOF`. */
function parseLocks(text: string): Lock[] {
  const linePattern = /^\d+: (?:FLOCK|OFDLCK)\s+\S+\s+WRITE\s+(-?\d+) (\w+):(\w+):(\d+) /gm
  return [...text.matchAll(linePattern)].map(
    ([, pid = '', major = '', minor = '', inode = '']) => ({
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
