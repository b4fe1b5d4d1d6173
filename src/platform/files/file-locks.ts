// This module uses the system's file locks, which it releases when the process exits, however that
// happens. macOS, BSD and Windows have no /proc to show who uses a file, but can take a lock while
// they open it. Linux needs the calls of lock-calls.ts, which may be unavailable to either side.
// There, a lock that is busy shows a running process, and a lock that is free shows nothing.
import fs, { constants } from 'node:fs'
import { promisify } from 'node:util'
import { GeneralError } from '../operating-error.js'

export interface FileLocks {
  /** Makes `isHeld` true for `file` until the returned function is called or the process exits. */
  hold(file: string): Promise<() => Promise<void>>
  /**
   * Returns whether any process holds a lock on `file`, or on Windows has it open. Returns
   * undefined if the system or the file system cannot tell.
   */
  isHeld(file: string): Promise<boolean | undefined>
  /** Takes Linux's flock(2) lock on a file or directory. It neither waits nor rejects. */
  flock(file: string, kind: LockKind, options?: FlockOptions): Promise<KernelLock>
  /** Takes Linux's open file description (OFD) write lock on a byte, until the file is closed. */
  lockByte(descriptor: number, offset: number): Promise<LockState>
}

type LockKind = 'shared' | 'exclusive'

/** `busy` means that another holder has a conflicting lock. Any other failure is `unsupported`. */
export type LockState = 'held' | 'busy' | 'unsupported'

export interface FlockOptions {
  /** Skips the lock if it needs a child process, which takes several milliseconds. */
  readonly onlyIfFast?: boolean
}

export interface KernelLock {
  readonly state: LockState
  /** Unless the lock is busy, the file stays open, so that its inode number cannot be reused. */
  readonly descriptor?: number
  release(): Promise<void>
}

/** The system calls of Linux, as far as the runtime can make them. */
export interface LockCalls extends Pick<FileLocks, 'lockByte'> {
  readonly startsProcess: boolean
  flock(descriptor: number, kind: LockKind): Promise<LockState>
}

export type OpenWithFlags = (file: string, flags: number) => Promise<{ close(): Promise<void> }>

/** O_SHLOCK and O_EXLOCK of <fcntl.h>. They take flock(2) locks, as etcd does on macOS and BSD. */
const bsdFlags = { shared: 0x10 | constants.O_NONBLOCK, exclusive: 0x20 | constants.O_NONBLOCK }

/** libuv's UV_FS_O_EXLOCK opens a file without sharing, which fails if it is open elsewhere. */
export const windowsFlags = { shared: 0, exclusive: 0x1000_0000 }

const flagsByPlatform: Readonly<Record<string, typeof bsdFlags>> = {
  darwin: bsdFlags,
  freebsd: bsdFlags,
  netbsd: bsdFlags,
  openbsd: bsdFlags,
  win32: windowsFlags,
}

const macOsEopnotsupp = 102

export function createFileLocks(
  platform: string,
  open: OpenWithFlags,
  lockCalls?: LockCalls,
): FileLocks {
  const calls = platform === 'linux' ? lockCalls : undefined
  const flags = flagsByPlatform[platform]

  async function tryLock(file: string, kind: LockKind) {
    if (flags === undefined) return 'unsupported'
    try {
      return await open(file, constants.O_RDONLY | flags[kind])
    } catch (error) {
      const { code, errno } = error as NodeJS.ErrnoException
      if (code === 'EAGAIN' || code === 'EBUSY') return 'busy'
      // Node has no name for EOPNOTSUPP on macOS.
      if (code === 'ENOTSUP' || errno === -macOsEopnotsupp) return 'unsupported'
      throw error
    }
  }

  return {
    async hold(file) {
      const lock = await tryLock(file, 'shared')
      if (lock === 'busy') throw new GeneralError(`${file} is locked by another process`)
      return async () => (lock === 'unsupported' ? undefined : lock.close())
    },
    async isHeld(file) {
      const lock = await tryLock(file, 'exclusive')
      if (typeof lock === 'string') return lock === 'busy' ? true : undefined
      try {
        // Some file systems grant every lock. Locks are enforced only if a second attempt fails.
        const second = await tryLock(file, 'exclusive')
        if (typeof second !== 'string') await second.close()
        return second === 'busy' ? false : undefined
      } finally {
        await lock.close()
      }
    },
    async flock(file, kind, { onlyIfFast = false } = {}) {
      if (calls === undefined || (onlyIfFast && calls.startsProcess)) return noLock
      return flockPath(file, kind, calls).catch(() => noLock)
    },
    lockByte: async (descriptor, offset) =>
      calls?.lockByte(descriptor, offset).catch(() => noLock.state) ?? noLock.state,
  }
}

const noLock: KernelLock = { state: 'unsupported', release: async () => {} }

async function flockPath(file: string, kind: LockKind, calls: LockCalls): Promise<KernelLock> {
  // Without O_NONBLOCK, opening a pipe would wait for its writer.
  const descriptor = await promisify(fs.open)(file, constants.O_RDONLY | constants.O_NONBLOCK)
  // A second close(2) could close another file that has received the same descriptor.
  let closed: Promise<void> | undefined
  const release = () => (closed ??= promisify(fs.close)(descriptor))
  const state = await calls.flock(descriptor, kind).catch(() => noLock.state)
  if (state !== 'busy') return { state, descriptor, release }
  await release()
  return { state, release }
}
