// `Files` is the interface to the file operations that storage is built on. It is injectable so
// that a simulation can lose unsynced data and a test can run out of space. Paths are absolute or
// relative to the working directory, and errors carry Node's `code` (ENOENT, ENOSPC, EACCES, ...).
import { type BigIntStats, constants } from 'node:fs'
import fs from 'node:fs/promises'
import path from 'node:path'
import { GeneralError } from '../operating-error.js'
import { rethrowWithPath } from '../system-error.js'
import { systemClock } from '../time/clock.js'
import { requireWorkingDirectory } from './absolute-path.js'
import type { EntryStat } from './entries.js'
import type { FileHandle, OpenMode } from './file-handle.js'
import type { FileLocks } from './file-locks.js'

export type { EntryStat } from './entries.js'
export type { FileHandle, OpenMode } from './file-handle.js'

export interface FileStat {
  isDirectory: boolean
  /** Whether this is a regular file, as opposed to a directory, pipe, socket or device. */
  isFile: boolean
  size: number
  /** The permission bits, such as 0o700. Windows has none. */
  mode: number | undefined
  inode: bigint
  /** The time of the last write. It is absent if the implementation keeps none. */
  modifiedNs?: bigint
  /** It is absent if the system has no owners, or the implementation no disk. */
  posix?: { uid: number; gid: number; device: bigint; allocatedBytes: number }
}

export interface FileOwner {
  readonly uid: number
  readonly gid: number
}

export interface FileSystemStat {
  /** The space that any user can allocate. */
  availableBytes: number
  /** The space that root can allocate, which includes the reserved blocks. */
  freeBytes: number
  /** It is undefined if the file system has no fixed number of inodes. */
  freeInodes: number | undefined
  isReadOnly: boolean
}

export interface Files {
  open(file: string, mode: OpenMode): Promise<FileHandle>
  readFile(file: string): Promise<Buffer>
  /**
   * Reads a pipe or a device. Each chunk is valid only until the next one is read. It is absent if
   * the implementation has neither.
   */
  readChunks?(file: string): AsyncIterable<Uint8Array>
  /** Returns the names in a directory, sorted in byte order. */
  list(dir: string): Promise<string[]>
  exists(file: string): Promise<boolean>
  /** Returns the file's metadata, or undefined if it does not exist. */
  stat(file: string): Promise<FileStat | undefined>
  /** Like `stat`, for an open file. It is absent if the implementation has no descriptors. */
  statOpen?(descriptor: number): Promise<FileStat>
  /** Like `stat`, but does not follow a link. It is absent if the implementation has no links. */
  statEntry?(entry: string): Promise<EntryStat | undefined>
  /** Returns whether `file` is no link, can be read, and holds exactly `content`. */
  hasContent?(file: string, content: Uint8Array): Promise<boolean>
  /** Returns the path with all symbolic links resolved. */
  realPath(file: string): Promise<string>
  /**
   * Returns the content of a symbolic link, or undefined for any other path. It is absent if the
   * implementation has no links.
   */
  readLink?(file: string): Promise<string | undefined>
  /** Creates a directory and its missing parents with mode 0700. */
  makeDir(dir: string): Promise<void>
  /** Renames a file or directory. On Windows, this fails if `to` is open. */
  rename(from: string, to: string): Promise<void>
  /** Creates a hard link, and fails if `to` exists. It is absent if the implementation has none. */
  link?(from: string, to: string): Promise<void>
  /** Removes a file or a directory tree. A missing path is not an error. */
  remove(file: string): Promise<void>
  /** Removes a directory if it is empty and may be removed. It never fails. */
  removeIfEmpty?(dir: string): Promise<void>
  /**
   * Makes the renames and removals inside `dir` durable. It does nothing on Windows, on file
   * systems that cannot sync a directory, such as some SMB mounts, and if `dir` is not readable.
   */
  syncDir(dir: string): Promise<void>
  /**
   * Gives `to` the owner and group of `from`. It is absent if the implementation has no file
   * owners.
   */
  copyOwner?(from: string, to: string): Promise<void>
  /** Changes the owner or the permission bits. It is absent if the implementation has neither. */
  setAccess?(file: string, access: { owner?: FileOwner; mode?: number | undefined }): Promise<void>
  /** Like `setAccess`, but does not follow a link that another user may have put in its place. */
  setOwner?(file: string, owner: FileOwner): Promise<void>
  /** Describes the file system that holds `dir`. It is absent if the files are on no disk. */
  statFileSystem?(dir: string): Promise<FileSystemStat>
  /** The system's file locks. They are absent if no other process can use these files. */
  readonly locks?: FileLocks
  /**
   * Runs `cleanUp` before SIGINT or SIGTERM ends the process, until the returned function is
   * called. It is absent in the library, because the signals belong to the program that uses it.
   */
  cleanUpOnSignal?(cleanUp: () => Promise<void>): Promise<() => void>
}

/** The real file system. */
export const systemFiles: Files = {
  async open(file, mode) {
    return (await import('./file-handle.js')).openFile(file, mode)
  },
  readFile: (file) => fs.readFile(file).catch(rethrowWithPath(file)),
  // A stream would read ahead, and a pending read of a pipe keeps the process from exiting.
  async *readChunks(file) {
    const handle = await fs.open(file).catch(rethrowWithPath(file))
    const buffer = Buffer.allocUnsafe(64 * 1024)
    const read = () => handle.read(buffer, 0, buffer.length, null).catch(rethrowWithPath(file))
    try {
      for (let next = await read(); next.bytesRead > 0; next = await read())
        yield buffer.subarray(0, next.bytesRead)
    } finally {
      await handle.close()
    }
  },
  async list(dir) {
    const names = await fs.readdir(dir).catch(rethrowWithPath(dir))
    return names.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
  },
  async exists(file) {
    return (await systemFiles.stat(file)) !== undefined
  },
  async stat(file) {
    try {
      return toFileStat(await fs.stat(file, { bigint: true }))
    } catch (error) {
      return (error as NodeJS.ErrnoException).code === 'ENOENT'
        ? undefined
        : rethrowWithPath(file)(error)
    }
  },
  async statOpen(descriptor) {
    const { statDescriptor } = await import('./file-handle.js')
    return toFileStat(await statDescriptor(descriptor))
  },
  statEntry: async (entry) => (await loadEntries()).statEntry(entry),
  hasContent: async (file, content) => (await loadEntries()).hasContent(file, content),
  async realPath(file) {
    requireWorkingDirectory(file)
    return fs.realpath(file)
  },
  readLink: (file) => fs.readlink(file).catch(() => undefined),
  makeDir,
  async rename(from, to) {
    // Refuse to replace a device. Otherwise, saving a snapshot to /dev/null as root would replace
    // that device for the whole system.
    const targetStats = await fs.lstat(to).catch(() => undefined)
    if (targetStats?.isCharacterDevice() || targetStats?.isBlockDevice())
      throw new GeneralError(`${to} is a device, and cannot be replaced`)
    await renameWithRetry(from, to)
  },
  link: (from, to) => fs.link(from, to),
  remove: (file) => fs.rm(file, { recursive: true, force: true }),
  removeIfEmpty: (dir) => fs.rmdir(dir).catch(() => undefined),
  async syncDir(dir) {
    if (process.platform === 'win32') return
    const { syncDirectory } = await import('./file-handle.js')
    await syncDirectory(dir).catch((error: NodeJS.ErrnoException) => {
      const isImpossible = ['EINVAL', 'ENOTSUP', 'ENOSYS', 'EACCES'].includes(error.code ?? '')
      if (!isImpossible) rethrowWithPath(dir)(error)
    })
  },
  async copyOwner(from, to) {
    const { uid, gid } = await fs.stat(from)
    await fs.chown(to, uid, gid)
  },
  async setAccess(file, { owner, mode }) {
    if (owner !== undefined) await fs.chown(file, owner.uid, owner.gid)
    if (mode !== undefined) await fs.chmod(file, mode)
  },
  setOwner: (file, { uid, gid }) => fs.lchown(file, uid, gid),
  async statFileSystem(dir) {
    const { bsize, bavail, bfree, files, ffree } = await fs.statfs(dir).catch(rethrowWithPath(dir))
    const isReadOnly = await fs.access(dir, constants.W_OK).then(
      () => false,
      (error: NodeJS.ErrnoException) => error.code === 'EROFS',
    )
    const freeInodes = files === 0 ? undefined : ffree
    return { availableBytes: bavail * bsize, freeBytes: bfree * bsize, freeInodes, isReadOnly }
  },
  locks: {
    hold: async (file) => (await loadLocks()).hold(file),
    isHeld: async (file) => (await loadLocks()).isHeld(file),
    flock: async (...args) => (await loadLocks()).flock(...args),
    lockByte: async (...args) => (await loadLocks()).lockByte(...args),
  },
}

function toFileStat(stats: BigIntStats): FileStat {
  return {
    isDirectory: stats.isDirectory(),
    isFile: stats.isFile(),
    size: Number(stats.size),
    mode: process.platform === 'win32' ? undefined : Number(stats.mode) & 0o7777,
    inode: stats.ino,
    modifiedNs: stats.mtimeNs,
    ...(process.platform !== 'win32' && {
      posix: {
        uid: Number(stats.uid),
        gid: Number(stats.gid),
        device: stats.dev,
        allocatedBytes: Number(stats.blocks) * 512,
      },
    }),
  }
}

let entriesModule: Promise<typeof import('./entries.js')> | undefined

/** Keeps the module, because an import costs more than a call of its functions. */
function loadEntries() {
  entriesModule ??= import('./entries.js')
  return entriesModule
}

const loadLocks = async (): Promise<FileLocks> =>
  (await import('./file-locks.js')).createFileLocks(
    process.platform,
    (await import('./locking-open.js')).openWithLockFlags,
    (await import('./lock-calls.js')).lockCalls,
  )

/** On Windows, a virus scanner or an indexer briefly opens a new file, which blocks its rename. */
const renameRetryDelaysMs = [10, 50, 200, 500, 1000]

async function renameWithRetry(from: string, to: string): Promise<void> {
  for (const delayMs of process.platform === 'win32' ? renameRetryDelaysMs : []) {
    try {
      return await fs.rename(from, to)
    } catch (error) {
      if (!['EPERM', 'EBUSY'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error
    }
    await new Promise<void>((resolve) => systemClock.after(delayMs, resolve).hold?.())
  }
  await fs.rename(from, to)
}

/**
 * Creates `dir` and its parents. It avoids mkdir's `recursive` option, which misreports a read-only
 * file system as ENOENT.
 */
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
 * A `Files` with blocking reads, for a program that has nothing else to do while it reads. Most of
 * a file is in the page cache, and copying from there is faster than handing the work to another
 * thread.
 */
export const blockingFiles: Files = {
  ...systemFiles,
  async open(file, mode) {
    return (await import('./file-handle.js')).openFileBlocking(file, mode)
  },
}
