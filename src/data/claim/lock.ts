// This module keeps two runs from writing one target. It uses the lock of data directories, which
// is void once its process has ended, and adapts it to many short runs of different users.
import { absolutePath } from '../../platform/files/absolute-path.js'
import type { Files } from '../../platform/files/files.js'
import { hasErrorCode } from '../../platform/operating-error.js'
import { readTrimmedFile } from '../../platform/process/process-state.js'
import { originalError } from '../../platform/system-error.js'
import { systemClock } from '../../platform/time/clock.js'
import { acquireLock, currentProcessOwner, type LockOwner } from '../../storage/dir-lock.js'
import { DataDirError, DirInUseError } from '../../storage/errors.js'
import { ClaimError } from './target.js'

export interface TargetLock {
  /** Without the kernel's lock, a process in another container takes the lock for a stale one. */
  isTakenOver(): Promise<boolean>
  release(): Promise<void>
}

interface LockOptions {
  readonly lockFile: string
  readonly files: Files
}

/** The lock files of this process, which cannot tell its own holders apart by their content. */
const ownLockFiles = new Set<string>()

/** Creates `lockFile`. Throws ClaimError if another run is writing `target`. */
export async function lockTarget(target: string, options: LockOptions): Promise<TargetLock> {
  const lockFile = absolutePath(options.lockFile)
  if (ownLockFiles.has(lockFile)) throw inUseError(target, process.pid)
  ownLockFiles.add(lockFile)
  const forget = (): void => void ownLockFiles.delete(lockFile)
  try {
    const lock = await createLock(target, options)
    return { ...lock, release: () => lock.release().finally(forget) }
  } catch (error) {
    forget()
    throw error
  }
}

async function createLock(target: string, { lockFile, files }: LockOptions): Promise<TargetLock> {
  const thisProcess = await currentProcessOwner(files)
  const owner: LockOwner = {
    identity: thisProcess.identity,
    // The holder may have ended normally since its lock was read, and another may have followed.
    isAlive: async (holder, file) =>
      (await thisProcess.isAlive(holder, file)) || (await readTrimmedFile(file, files)) !== holder,
    async hold(file) {
      // Another user must be able to see that the holder is dead. Some file systems have no modes.
      await files.setAccess?.(file, { mode: 0o644 }).catch(() => undefined)
      return (await thisProcess.hold?.(file)) ?? (async () => undefined)
    },
  }
  const lockFiles: Files = { ...files, readFile: (file) => readWhenWritten(file, files) }
  const options = { kernelLock: { onlyIfFast: true } }
  const release = await acquireLock(lockFile, owner, lockFiles, options).catch(
    (thrown: unknown) => {
      const error = originalError(thrown)
      // The file is missing at its rename if another run has removed the same stale lock first.
      const hasLostRace = hasErrorCode(error, 'ENOENT') && Object(error).syscall === 'rename'
      if (hasLostRace) throw inUseError(target)
      if (error instanceof DirInUseError) throw inUseError(target, error.holderPid)
      throw error instanceof DataDirError ? error.cause : error
    },
  )
  return {
    async isTakenOver() {
      const holder = await readTrimmedFile(lockFile, files)
      return holder !== undefined && holder !== owner.identity
    },
    release,
  }
}

function inUseError(target: string, pid?: number): ClaimError {
  const holder = pid === undefined ? 'another command' : `another command (process ${pid})`
  return new ClaimError('inUse', `${holder} is writing ${target}`)
}

/** A lock file is briefly empty after its creation, and stays so if its process dies then. */
const emptyReadsMax = 20
const emptyReadIntervalMs = 25

async function readWhenWritten(file: string, files: Files): Promise<Buffer> {
  for (let readCount = 1; ; readCount++) {
    const content = await files.readFile(file)
    if (content.length > 0 || readCount === emptyReadsMax) return content
    await new Promise<void>((resolve) => systemClock.after(emptyReadIntervalMs, resolve).hold?.())
  }
}
