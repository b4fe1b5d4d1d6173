// These helpers describe and imitate how macOS and Windows differ from Linux.
import { existsSync } from 'node:fs'
import { symlink } from 'node:fs/promises'
import { onTestFinished, type TestContext } from 'vitest'
import { createFileLocks, type OpenWithFlags } from '../../../src/platform/files/file-locks.js'
import { type Files, systemFiles } from '../../../src/platform/files/files.js'

export const isWindows = process.platform === 'win32'

/** The mode of a file that was created with 0600. Windows reports 0666 for every writable file. */
export const privateFileMode = isWindows ? 0o666 : 0o600

/**
 * Creates a symbolic link to an existing file, or skips the test. Windows requires a privilege for
 * links, and Wine reports success without creating one.
 */
export async function symlinkOrSkip(
  target: string,
  link: string,
  skip: TestContext['skip'],
): Promise<void> {
  await symlink(target, link).catch((error: NodeJS.ErrnoException) => {
    if (!isWindows || error.code !== 'EPERM') throw error
  })
  skip(isWindows && !existsSync(link), 'symbolic links cannot be created on this machine')
}

/** Sets `process.platform` until the end of the current test. */
export function usePlatform(platform: NodeJS.Platform): void {
  const original = process.platform
  Object.defineProperty(process, 'platform', { value: platform })
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: original }))
}

const systemError = (code: string, syscall: string): Error =>
  Object.assign(new Error(code), { code, syscall })

/**
 * Returns an open call that locks as the system does. On macOS, only opens with O_SHLOCK or
 * O_EXLOCK take part; on Windows, every open does.
 */
export function fakeLockingOpen(platform: 'darwin' | 'win32'): OpenWithFlags {
  const locks = new Set<{ file: string; isExclusive: boolean }>()
  return async (file, flags) => {
    const lock = { file, isExclusive: (flags & (platform === 'win32' ? 0x1000_0000 : 0x20)) !== 0 }
    if (platform === 'win32' || (flags & 0x30) !== 0) {
      const others = [...locks].filter((other) => other.file === file)
      if (others.some((other) => other.isExclusive || lock.isExclusive)) {
        throw systemError(platform === 'win32' ? 'EBUSY' : 'EAGAIN', 'open')
      }
      locks.add(lock)
    }
    return { close: async () => void locks.delete(lock) }
  }
}

/** The real files without /proc. Like Linux itself, they cannot test a lock in another way. */
export const filesWithoutProc: Files = {
  ...systemFiles,
  readFile: (file) =>
    file.startsWith('/proc/')
      ? Promise.reject(systemError('ENOENT', 'open'))
      : systemFiles.readFile(file),
}

/** Returns the real files with the locks of macOS. */
export const createMacOsFiles = () =>
  ({
    ...filesWithoutProc,
    locks: createFileLocks('darwin', fakeLockingOpen('darwin')),
  }) satisfies Files

/** Returns the real files as on Windows, where an open file is held and cannot be replaced. */
export function createWindowsFiles() {
  const locks = createFileLocks('win32', fakeLockingOpen('win32'))
  return {
    ...filesWithoutProc,
    locks,
    async open(file, mode) {
      const handle = await systemFiles.open(file, mode)
      const release = await locks.hold(file)
      const close = () => release().then(() => handle.close())
      return { ...handle, close, [Symbol.asyncDispose]: close }
    },
    async rename(from, to) {
      if (await locks.isHeld(to)) throw systemError('EPERM', 'rename')
      await systemFiles.rename(from, to)
    },
  } satisfies Files
}
