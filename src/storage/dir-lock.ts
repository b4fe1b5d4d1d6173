// This module prevents two tsctl processes from using the same directory. The lock is a file that
// identifies its owner. A killed process leaves the file behind, so the lock is valid only while
// that exact process is running. Process IDs are reused, so the ID alone cannot show that: on Linux
// the file also has the start time and the boot ID, and elsewhere the owner holds a file lock
// on it. A process in another container can be seen only through a lock that the kernel holds.
import path from 'node:path'
import type { FlockOptions } from '../platform/files/file-locks.js'
import type { Files } from '../platform/files/files.js'
import { GeneralError } from '../platform/operating-error.js'
import {
  processExists,
  readProcessIdentity,
  readTrimmedFile,
  waitForExit,
} from '../platform/process/process-state.js'
import { isDiskFullError } from '../platform/system-error.js'
import { DataDirError, DirInUseError, toDataDirError } from './errors.js'

interface LockOptions {
  /**
   * Where the lock file is kept while the lock is free. Its disk block then stays allocated, so the
   * lock can be acquired again on a full disk.
   */
  spareFile?: string
  /** If this is given, Linux holds a lock on the lock file, which other containers see too. */
  kernelLock?: FlockOptions
}

interface Lock extends LockOptions {
  file: string
  owner: LockOwner
  files: Files
}

/** Releases a lock. With `keepsFile`, the path of the lock file is not touched. */
export type Unlock = (options?: { keepsFile: boolean }) => Promise<void>

/** Acquires the lock and returns a function that releases it. */
export async function acquireLock(
  file: string,
  owner: LockOwner,
  files: Files,
  options: LockOptions = {},
): Promise<Unlock> {
  const lock = { file, owner, files, ...options }
  let release = await tryLock(lock)
  if (release === undefined) {
    await removeStaleLock(lock)
    release = await tryLock(lock)
  }
  // Locks are mandatory on SMB, so this one follows the write, and lets others read the file.
  const kernelLock =
    release && lock.kernelLock && (await files.locks?.flock(file, 'shared', lock.kernelLock))
  const isOurs = async () => (await readTrimmedFile(file, files)) === owner.identity
  // Check that the lock is still ours: another server that is starting may have read the file while
  // it was still empty and removed it as stale.
  if (release === undefined || !(await isOurs())) {
    await release?.().finally(kernelLock?.release)
    throw inUseError(file)
  }
  return async (unlockOptions) => {
    try {
      if (!unlockOptions?.keepsFile && (await isOurs())) await keepAsSpareOrRemove(file, lock)
    } finally {
      await release().finally(kernelLock?.release)
    }
  }
}

/** Returns the ID of the process that the lock file names, if that process is running. */
export async function findLiveHolder(
  file: string,
  owner: LockOwner,
  files: Files,
): Promise<number | undefined> {
  const holder = await readTrimmedFile(file, files)
  return holder && (await owner.isAlive(holder, file)) ? pidFromIdentity(holder) : undefined
}

type Release = () => Promise<void>

/** Takes the lock with a new file or the spare one. Returns undefined if the lock file exists. */
async function tryLock(lock: Lock): Promise<Release | undefined> {
  const { spareFile } = lock
  try {
    return await createLock(lock)
  } catch (error) {
    const cause = error instanceof DataDirError ? error.cause : error
    if (spareFile === undefined || !isDiskFullError(cause)) throw error
    // If the spare file cannot be reused, its removal may have freed enough space. Otherwise,
    // `createLock` reports the cause.
    return linkSpareFile(spareFile, lock).catch(() => createLock(lock))
  }
}

/**
 * Makes the spare file the lock file, which needs no free block. A link, unlike a rename, cannot
 * replace the lock of another process. The spare file is removed if that fails.
 */
async function linkSpareFile(spareFile: string, lock: Lock): Promise<Release> {
  const { file, owner, files } = lock
  // Only one process can succeed in this rename, so no other writes to the file.
  const asidePath = asidePathOf(lock)
  await files.rename(spareFile, asidePath)
  let release: Release = async () => {}
  try {
    if (files.link === undefined) throw new GeneralError('hard links are not supported')
    await using handle = await files.open(asidePath, 'write')
    release = (await owner.hold?.(asidePath)) ?? release
    const content = lockContent(owner)
    await handle.write([content], 0)
    await handle.truncate(content.length)
    await files.link(asidePath, file)
    return release
  } catch (error) {
    await release()
    throw error
  } finally {
    await files.remove(asidePath)
  }
}

async function keepAsSpareOrRemove(oldFile: string, { files, spareFile }: Lock): Promise<void> {
  const remove = () => files.remove(oldFile)
  await (spareFile === undefined ? remove() : files.rename(oldFile, spareFile).catch(remove))
}

const asidePathOf = ({ file, owner }: Lock): string => `${file}.${pidFromIdentity(owner.identity)}`

const lockContent = ({ identity }: LockOwner): Buffer => Buffer.from(`${identity}\n`)

/** Creates the lock file and holds it. Returns undefined if it already exists. */
async function createLock({ file, owner, files }: Lock): Promise<Release | undefined> {
  await using handle = await files.open(file, 'create').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EEXIST') throw error
    return undefined
  })
  if (handle === undefined) return undefined
  let release: Release = async () => {}
  try {
    // Hold the file before it names its owner, or another process could find it stale.
    release = (await owner.hold?.(file)) ?? release
    await handle.write([lockContent(owner)], 0)
    return release
  } catch (error) {
    await release()
    await files.remove(file)
    throw toDataDirError('write to', path.dirname(file), error)
  }
}

/** Removes the lock file of a dead process. Throws if its owner is still running. */
async function removeStaleLock(lock: Lock): Promise<void> {
  const { file, owner, files } = lock
  const holderIdentity = await readTrimmedFile(file, files)
  if (holderIdentity === undefined) return
  if (holderIdentity !== '' && (await owner.isAlive(holderIdentity, file))) {
    const isOnlyPid = !holderIdentity.includes(' ')
    const advice = isOnlyPid ? '; if that process is not tsctl, remove the file' : ''
    throw inUseError(file, pidFromIdentity(holderIdentity), advice)
  }
  const probe = lock.kernelLock && (await files.locks?.flock(file, 'exclusive'))
  await probe?.release()
  if (probe?.state === 'busy') throw inUseError(file)
  // Another server that is starting may have found the same stale lock and already replaced it.
  // Move the file aside, check that it is the one that was inspected, and move it back if it is
  // not.
  const asidePath = asidePathOf(lock)
  await files.rename(file, asidePath)
  if ((await readTrimmedFile(asidePath, files)) !== holderIdentity) {
    await files.rename(asidePath, file)
    throw inUseError(file)
  }
  // An empty file has no block, and the process that created it may still write to it.
  if (holderIdentity === '') await files.remove(asidePath)
  else await keepAsSpareOrRemove(asidePath, lock)
}

export function inUseError(file: string, pid?: number, advice = ''): DirInUseError {
  const holder = pid === undefined ? 'another process' : `process ${pid}`
  const dir = file.replace(/\/member\/[^/]*$/, '')
  return new DirInUseError(`data-dir "${dir}" is in use by ${holder} (${file})${advice}`, pid)
}

export interface LockOwner {
  /**
   * Persisted format: the lock file's only line, `PID START_TIME BOOT_ID`, or `PID held` without
   * /proc. Older versions wrote just `PID` there.
   */
  identity: string
  /**
   * Returns whether the process with this identity, which the lock `file` names, is running. If it
   * is dying, waits for it to exit first.
   */
  isAlive(identity: string, file: string): Promise<boolean>
  /** Holds a file lock on `file`, if `isAlive` depends on that. */
  hold?(file: string): Promise<Release>
}

/** Returns the `LockOwner` for the current process. */
export async function currentProcessOwner(files: Files): Promise<LockOwner> {
  const ownIdentity = await readProcessIdentity(process.pid, files)
  if (ownIdentity === undefined) return ownerWithoutProc(files)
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

function ownerWithoutProc({ locks }: Files): LockOwner {
  const heldSuffix = ' held'
  return {
    identity: `${process.pid}${heldSuffix}`,
    async isAlive(holderIdentity, file) {
      const isHeld = holderIdentity.endsWith(heldSuffix) ? await locks?.isHeld(file) : undefined
      return isHeld ?? processExists(pidFromIdentity(holderIdentity))
    },
    ...(locks && { hold: locks.hold }),
  }
}

const pidFromIdentity = (identity: string): number => Number(identity.split(' ')[0])
