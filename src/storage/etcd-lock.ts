// This module detects an etcd that is using a data directory. etcd locks its WAL and database with
// system calls that Node does not expose. On Linux, /proc/locks lists those locks by inode;
// elsewhere, `Files.locks` tests them. That reveals an etcd that is running now, but cannot prevent
// one from starting later.
import type { Files } from '../platform/files.js'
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
  const pidsByInode = lockList === undefined ? undefined : parseLocks(lockList)
  let result: 'unknown' | undefined
  for (const file of candidates) {
    const stat = await files.stat(file)
    if (stat === undefined) continue
    if (pidsByInode !== undefined) {
      const pid = pidsByInode.get(stat.inode)
      if (pid !== undefined) return { file, pid: pid === '-1' ? undefined : pid }
    } else if (files.locks !== undefined) {
      const isHeld = await files.locks.isHeld(file)
      if (isHeld) return { file, pid: undefined }
      if (isHeld === undefined) result = 'unknown'
    }
  }
  return result
}

/**
 * Parses /proc/locks into a map from inode to process ID. A line looks like `1: OFDLCK ADVISORY
 * WRITE -1 fe:00:1234 0 EOF`.
 */
function parseLocks(text: string): Map<bigint, string> {
  const linePattern = /^\d+: (?:FLOCK|OFDLCK)\s+\S+\s+WRITE\s+(-?\d+) [0-9a-f]+:[0-9a-f]+:(\d+) /
  const pidsByInode = new Map<bigint, string>()
  for (const lock of text.split('\n')) {
    const [, pid, inode] = linePattern.exec(lock) ?? []
    if (pid !== undefined && inode !== undefined) pidsByInode.set(BigInt(inode), pid)
  }
  return pidsByInode
}
