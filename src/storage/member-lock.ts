// This module gives one tsctl process the right to change a data directory. On Linux, the kernel
// holds a lock on DATA/member, which counts in every container and ends with its process. DATA
// itself is not locked, because users wrap their own jobs in `flock DATA`.
//
// The lock file of dir-lock.ts is always taken too. It is the fallback where the kernel's lock is
// not available.

import type { KernelLock } from '../platform/files/file-locks.js'
import type { Files } from '../platform/files/files.js'
import { systemClock } from '../platform/time/clock.js'
import { acquireLock, findLiveHolder, inUseError, type LockOwner, type Unlock } from './dir-lock.js'
import { DirInUseError } from './errors.js'

export interface MemberLock {
  /** The descriptor of DATA/member, if it is open. */
  readonly descriptor: number | undefined
  /** Writes the lock file again if it has been removed. */
  restoreFile(): Promise<void>
  release: Unlock
}

interface MemberLockOptions {
  files: Files
  owner: LockOwner
  /** See `acquireLock`. */
  spareFile?: string
}

export const memberLockFile = (dataDir: string): string => `${dataDir}/member/tsctl.lock`

/** The lock file in a copy of a running server's directory names a process that is alive. */
export const copiedLockAdvice =
  "; if this directory is only a copy of that process's, remove the copy's member/tsctl.lock"

/** @throws DirInUseError */
export async function lockMember(dataDir: string, options: MemberLockOptions): Promise<MemberLock> {
  const { files, owner: thisProcess, ...fileOptions } = options
  const file = memberLockFile(dataDir)
  const kernelLock = await lockDirectory(dataDir, options)
  // A container without a /proc of its own has the same identity after each restart.
  const isPredecessor = (holder: string) =>
    kernelLock?.state === 'held' && holder === thisProcess.identity
  const owner: LockOwner = {
    ...thisProcess,
    isAlive: async (holder) => !isPredecessor(holder) && thisProcess.isAlive(holder, file),
  }
  const lockFile = () => acquireLock(file, owner, files, fileOptions)
  let unlockFile = await lockFile().catch(async (error: unknown) => {
    await kernelLock?.release()
    if (!(error instanceof DirInUseError) || error.holderPid === undefined) throw error
    throw new DirInUseError(error.message + copiedLockAdvice, error.holderPid)
  })
  return {
    descriptor: kernelLock?.descriptor,
    async restoreFile() {
      if (await files.exists(file)) return
      const unlockRemovedFile = unlockFile
      unlockFile = await lockFile()
      await unlockRemovedFile({ keepsFile: true })
    },
    release: (unlockOptions) => unlockFile(unlockOptions).finally(kernelLock?.release),
  }
}

/** A killed process keeps its lock until it has exited, which another container cannot observe. */
const retryDelaysMs = [0, 100, 400]

async function lockDirectory(
  dataDir: string,
  { files, owner }: MemberLockOptions,
): Promise<KernelLock | undefined> {
  const file = memberLockFile(dataDir)
  for (let attempt = 0; ; attempt++) {
    const lock = await files.locks?.flock(`${dataDir}/member`, 'exclusive')
    if (lock?.state !== 'busy') return lock
    const pid = await findLiveHolder(file, owner, files)
    const delayMs = retryDelaysMs[attempt]
    if (pid !== undefined) throw inUseError(file, pid)
    if (delayMs === undefined) throw inUseError(file, pid, '; it may run in another container')
    await new Promise<void>((resolve) => systemClock.after(delayMs, resolve).hold?.())
  }
}
