// This module prevents two tsctl servers from using the same data directory, and detects an etcd
// that is using it.
//
// tsctl's lock is the file member/tsctl.lock, which identifies its owner. A killed process leaves
// the file behind, so the lock is valid only while that exact process is running. etcd locks its
// WAL and database with system calls that Node does not expose. /proc/locks lists those locks by
// inode, which reveals an etcd that is running now but cannot prevent one from starting later.
import path from 'node:path'
import type { Files } from '../platform/files.js'
import {
  processExists,
  readProcessIdentity,
  readTrimmedFile,
  waitForExit,
} from '../platform/process-state.js'
import { DataDirError, toDataDirError } from './errors.js'

/** Acquires the lock and returns a function that releases it. */
export async function acquireLock(
  file: string,
  owner: LockOwner,
  files: Files,
): Promise<() => Promise<void>> {
  if (!(await createLock(file, owner.identity, files))) {
    await removeStaleLock(file, owner, files)
    if (!(await createLock(file, owner.identity, files))) throw inUseError(file, 'another process')
  }
  // Check that the lock is still ours: another server that is starting may have read the file while
  // it was still empty and removed it as stale.
  if ((await readTrimmedFile(file, files)) !== owner.identity)
    throw inUseError(file, 'another process')
  return async () => {
    if ((await readTrimmedFile(file, files)) === owner.identity) await files.remove(file)
  }
}

async function createLock(file: string, identity: string, files: Files): Promise<boolean> {
  try {
    const handle = await files.open(file, 'create')
    try {
      await handle.write([Buffer.from(`${identity}\n`)], 0)
    } catch (error) {
      await files.remove(file)
      throw toDataDirError('write to', path.dirname(file), error)
    } finally {
      await handle.close()
    }
    return true
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false
    throw error
  }
}

/** Removes the lock file of a dead process. Throws if its owner is still running. */
async function removeStaleLock(file: string, owner: LockOwner, files: Files): Promise<void> {
  const holderIdentity = await readTrimmedFile(file, files)
  if (holderIdentity === undefined) return
  if (holderIdentity !== '' && (await owner.isAlive(holderIdentity)))
    throw inUseError(file, `process ${pidFromIdentity(holderIdentity)}`)
  // Another server that is starting may have found the same stale lock and already replaced it.
  // Move the file aside, check that it is the one that was inspected, and move it back if it is
  // not.
  const asidePath = `${file}.${pidFromIdentity(owner.identity)}`
  await files.rename(file, asidePath)
  if ((await readTrimmedFile(asidePath, files)) !== holderIdentity) {
    await files.rename(asidePath, file)
    throw inUseError(file, 'another process')
  }
  await files.remove(asidePath)
}

function inUseError(file: string, holder: string): DataDirError {
  const dir = file.replace(/\/member\/[^/]*$/, '')
  return new DataDirError(`data-dir "${dir}" is in use by ${holder} (${file})`)
}

/** Returns the first of `candidates` on which a process holds the kind of lock that etcd uses. */
export async function findFileLockedByEtcd(
  candidates: readonly string[],
  files: Files,
): Promise<LockedFile | undefined> {
  const lockedFile = await findLockedFile(candidates, files)
  // A killed etcd keeps its locks until it has exited, so wait for that and check again.
  const hasHolderExited =
    lockedFile?.pid !== undefined && (await waitForExit(Number(lockedFile.pid), files))
  return hasHolderExited ? findLockedFile(candidates, files) : lockedFile
}

interface LockedFile {
  file: string
  /** The ID of the process that holds the lock, or undefined if the kernel does not report it. */
  pid: string | undefined
}

async function findLockedFile(
  candidates: readonly string[],
  files: Files,
): Promise<LockedFile | undefined> {
  const locks = parseLocks((await readTrimmedFile('/proc/locks', files)) ?? '')
  if (locks.size === 0) return undefined
  for (const file of candidates) {
    const inode = (await files.stat(file))?.inode
    const pid = inode === undefined ? undefined : locks.get(inode)
    if (pid !== undefined) return { file, pid: pid === '-1' ? undefined : pid }
  }
  return undefined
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

export interface LockOwner {
  /**
   * Persisted format: the lock file's only line, `PID START_TIME BOOT_ID`, or just `PID` without
   * /proc.
   */
  identity: string
  /**
   * Returns whether the process with this identity is running. If it is dying, waits for it to exit
   * first.
   */
  isAlive(identity: string): Promise<boolean>
}

/**
 * Returns the `LockOwner` for the current process. Its identity includes the start time and the
 * boot ID, so that a later process with the same process ID is not mistaken for it.
 */
export async function currentProcessOwner(files: Files): Promise<LockOwner> {
  const ownIdentity = await readProcessIdentity(process.pid, files)
  if (ownIdentity === undefined) {
    return {
      identity: `${process.pid}`,
      isAlive: async (holderIdentity) => processExists(pidFromIdentity(holderIdentity)),
    }
  }
  return {
    identity: ownIdentity,
    async isAlive(holderIdentity) {
      const pid = pidFromIdentity(holderIdentity)
      return (
        holderIdentity === (await readProcessIdentity(pid, files)) &&
        !(await waitForExit(pid, files))
      )
    },
  }
}

export const pidFromIdentity = (identity: string): number => Number(identity.split(' ')[0])
