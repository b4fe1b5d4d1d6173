// This module uses the file locks of macOS, BSD and Windows, which have no /proc to show who uses a
// file. Node has no call for locks, but these systems can take one while they open a file. They
// release it when the process exits, however that happens.
import { constants } from 'node:fs'
import { GeneralError } from './operating-error.js'

export interface FileLocks {
  /** Makes `isHeld` true for `file` until the returned function is called or the process exits. */
  hold(file: string): Promise<() => Promise<void>>
  /**
   * Returns whether any process holds a lock on `file`, or on Windows has it open. Returns
   * undefined if the system or the file system cannot tell.
   */
  isHeld(file: string): Promise<boolean | undefined>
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

export function createFileLocks(platform: string, open: OpenWithFlags): FileLocks {
  const flags = flagsByPlatform[platform]

  async function tryLock(file: string, kind: 'shared' | 'exclusive') {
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
  }
}
