// files.ts: the file operations that storage is built on, as an interface, so that a simulation
// can lose what was not synced and a test can run out of space. Paths are absolute or relative to
// the working directory; errors carry Node's `code` (ENOENT, ENOSPC, EACCES, ...).
import { constants } from 'node:fs'
import fs from 'node:fs/promises'
import path from 'node:path'
import type { FileHandle, OpenMode } from './file-handle.js'
import { rethrowWithPath } from './system-error.js'

export type { FileHandle, OpenMode } from './file-handle.js'

export interface FileStat {
  isDirectory: boolean
  /** Neither a directory nor a pipe, a socket or a device. */
  isFile: boolean
  size: number
  /** Permission bits, such as 0o700. */
  mode: number
  inode: bigint
}

export interface Files {
  open(file: string, mode: OpenMode): Promise<FileHandle>
  readFile(file: string): Promise<Buffer>
  /** Names in a directory, in byte order. */
  list(dir: string): Promise<string[]>
  exists(file: string): Promise<boolean>
  /** Undefined when nothing has that name. */
  stat(file: string): Promise<FileStat | undefined>
  /** Where a path leads when all links in it are followed. */
  realPath(file: string): Promise<string>
  /** Makes a directory and its missing parents, mode 0700. */
  makeDir(dir: string): Promise<void>
  rename(from: string, to: string): Promise<void>
  /** Removes a file or a whole directory; what is not there is no error. */
  remove(file: string): Promise<void>
  /** Makes renames and removals inside `dir` lasting. */
  syncDir(dir: string): Promise<void>
  /** Gives a file the owner of another; absent where files have none. */
  copyOwner?(from: string, to: string): Promise<void>
}

export const systemFiles: Files = {
  async open(file, mode) {
    return (await import('./file-handle.js')).openFile(file, mode)
  },
  readFile: (file) => fs.readFile(file).catch(rethrowWithPath(file)),
  async list(dir) {
    const names = await fs.readdir(dir).catch(rethrowWithPath(dir))
    return names.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
  },
  async exists(file) {
    return (await systemFiles.stat(file)) !== undefined
  },
  async stat(file) {
    try {
      const stats = await fs.stat(file, { bigint: true })
      return {
        isDirectory: stats.isDirectory(),
        isFile: stats.isFile(),
        size: Number(stats.size),
        mode: Number(stats.mode) & 0o7777,
        inode: stats.ino,
      }
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOENT'
        ? undefined
        : rethrowWithPath(file)(error)
    }
  },
  realPath: (file) => fs.realpath(file),
  makeDir,
  async rename(from, to) {
    // In root's hands a snapshot that is saved at /dev/null would take its place for everybody.
    const targetStats = await fs.lstat(to).catch(() => undefined)
    if (targetStats?.isCharacterDevice() || targetStats?.isBlockDevice())
      throw new Error(`${to} is a device`)
    await fs.rename(from, to)
  },
  remove: (file) => fs.rm(file, { recursive: true, force: true }),
  async syncDir(dir) {
    await using dirHandle = await fs.open(dir, constants.O_RDONLY)
    await dirHandle.sync()
  },
  async copyOwner(from, to) {
    const { uid, gid } = await fs.stat(from)
    await fs.chown(to, uid, gid)
  },
}

/** Not mkdir's own `recursive`, which says ENOENT for a disk that is read-only. */
async function makeDir(dir: string): Promise<void> {
  try {
    await fs.mkdir(dir, { mode: 0o700 })
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const parent = path.dirname(dir)
    if (code === 'ENOENT' && parent !== dir && !(await systemFiles.exists(parent))) {
      await makeDir(parent)
      await makeDir(dir)
    } else if (code !== 'EEXIST') rethrowWithPath(dir)(error)
    else if (!(await systemFiles.stat(dir))?.isDirectory) {
      rethrowWithPath(dir)(Object.assign(error as Error, { code: 'ENOTDIR' }))
    }
  }
}

/**
 * For a program that has nothing else to do while it reads. Most of a file is in the system's
 * cache, and copying it from there takes less time than handing the copying to another thread.
 */
export const blockingFiles: Files = {
  ...systemFiles,
  async open(file, mode) {
    return (await import('./file-handle.js')).openFileBlocking(file, mode)
  },
}
