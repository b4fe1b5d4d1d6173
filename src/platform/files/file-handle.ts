// This module implements `FileHandle` for the real file system. It is loaded lazily when the first
// file is opened, because few commands open any.
import callbackFs, { constants } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import { rethrowWithPath } from '../system-error.js'

/** An open file. Close it with `close` or with `await using`. */
export interface FileHandle extends AsyncDisposable {
  /**
   * Fills `buffer` from `position` and returns the number of bytes read, which is smaller only at
   * the end of the file.
   */
  read(buffer: Uint8Array, position: number): Promise<number>
  /** Writes all of `buffers` consecutively, starting at `position`. */
  write(buffers: readonly Uint8Array[], position: number): Promise<void>
  /** Resolves when the file's contents and length are on disk (fdatasync). */
  sync(): Promise<void>
  truncate(length: number): Promise<void>
  size(): Promise<number>
  /** Closes the file. Further calls do nothing. */
  close(): Promise<void>
  /**
   * The file descriptor, with which another thread can read the same file. It is absent if the
   * handle is not backed by a real file.
   */
  readonly descriptor?: number
}

/**
 * `read` opens an existing file read-only, `write` opens an existing file for reading and writing,
 * and `create` creates a new file with mode 0600 and fails if it exists. `readUncached` bypasses
 * the page cache on Linux, where a file system may then refuse the file or any read.
 */
export type OpenMode = 'read' | 'readUncached' | 'write' | 'create'

const openFlags: Record<OpenMode, number> = {
  read: constants.O_RDONLY,
  readUncached: constants.O_RDONLY | (constants.O_DIRECT ?? 0),
  write: constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
}

/** Opens a file whose reads run on the thread pool. */
export async function openFile(file: string, mode: OpenMode): Promise<FileHandle> {
  const fd = await openDescriptor(file, mode)
  return createHandle({ fd, file, mode }, (...args) => readOnThreadPool(fd, ...args))
}

/**
 * Opens a file whose reads block the current thread, for a program that has nothing else to do
 * meanwhile.
 */
export async function openFileBlocking(file: string, mode: OpenMode): Promise<FileHandle> {
  const fd = await openDescriptor(file, mode)
  return createHandle({ fd, file, mode }, createBlockingRead(fd))
}

/**
 * Syncs the entries of a directory. It uses a raw descriptor, because Yarn's Plug'n'Play replaces
 * the handles of fs.promises with ones that cannot sync.
 */
export async function syncDirectory(dir: string): Promise<void> {
  const fd = await open(dir, constants.O_RDONLY)
  try {
    await promisify(callbackFs.fsync)(fd)
  } finally {
    await close(fd)
  }
}

export const statDescriptor = (fd: number): Promise<callbackFs.BigIntStats> =>
  fstat(fd, { bigint: true })

async function openDescriptor(file: string, mode: OpenMode): Promise<number> {
  // Reject directories and pipes early. Both can be opened but not read by position, and opening a
  // pipe would wait for its writer.
  const stats = mode === 'read' ? await stat(file).catch(() => undefined) : undefined
  const code = stats?.isDirectory() ? 'EISDIR' : stats?.isFIFO() ? 'ESPIPE' : undefined
  if (code !== undefined)
    rethrowWithPath(file)(Object.assign(new Error(code), { code, syscall: 'open' }))
  return open(file, openFlags[mode], 0o600).catch(rethrowWithPath(file))
}

// These functions use raw descriptors instead of fs.promises, through which a write and a sync take
// 30 µs longer. That is a quarter of the sync time of a fast disk.
const open = promisify(callbackFs.open)
const close = promisify(callbackFs.close)
const read = promisify(callbackFs.read)
const write = promisify(callbackFs.write)
const fdatasync = promisify(callbackFs.fdatasync)
const ftruncate = promisify(callbackFs.ftruncate)
const stat = promisify(callbackFs.stat)
const fstat = promisify(callbackFs.fstat)

/**
 * Writes up to this size are synchronous, because copying them to the page cache is faster than
 * waking another thread. A 16 KiB write with its fdatasync uses a fifth less CPU time this way, and
 * the fdatasync can start without waiting for the event loop. Most writes to the write-ahead log
 * are smaller than this.
 */
const blockingWriteBytesMax = 64 * 1024

type ReadFunction = FileHandle['read']

/** Fills `buffer` using the thread pool, and returns the number of bytes read. */
async function readOnThreadPool(fd: number, buffer: Uint8Array, position: number): Promise<number> {
  let doneBytes = 0
  while (doneBytes < buffer.length) {
    const remainingBytes = buffer.length - doneBytes
    const { bytesRead } = await read(fd, buffer, doneBytes, remainingBytes, position + doneBytes)
    if (bytesRead === 0) break
    doneBytes += bytesRead
  }
  return doneBytes
}

/**
 * Blocking reads yield to the event loop after this many bytes, about every millisecond, so that
 * signals and timers are handled.
 */
const yieldIntervalBytes = 1024 * 1024

function createBlockingRead(fd: number): ReadFunction {
  let bytesSinceYield = 0
  return async (buffer, position) => {
    let doneBytes = 0
    while (doneBytes < buffer.length) {
      const remainingBytes = buffer.length - doneBytes
      const bytesRead = callbackFs.readSync(
        fd,
        buffer,
        doneBytes,
        remainingBytes,
        position + doneBytes,
      )
      if (bytesRead === 0) break
      doneBytes += bytesRead
    }
    bytesSinceYield += doneBytes
    if (bytesSinceYield >= yieldIntervalBytes) {
      bytesSinceYield = 0
      await setImmediate()
    }
    return doneBytes
  }
}

async function writeAll(
  fd: number,
  buffers: readonly Uint8Array[],
  position: number,
): Promise<void> {
  let filePosition = position
  for (const buffer of buffers) {
    let doneBytes = 0
    while (doneBytes < buffer.length) {
      const remainingBytes = buffer.length - doneBytes
      const bytesWritten =
        remainingBytes <= blockingWriteBytesMax
          ? callbackFs.writeSync(fd, buffer, doneBytes, remainingBytes, filePosition)
          : (await write(fd, buffer, doneBytes, remainingBytes, filePosition)).bytesWritten
      doneBytes += bytesWritten
      filePosition += bytesWritten
    }
  }
}

interface OpenedFile {
  fd: number
  file: string
  mode: OpenMode
}

async function syncFile({ fd, file, mode }: OpenedFile): Promise<void> {
  if (mode !== 'read' || process.platform !== 'win32')
    return fdatasync(fd).catch(rethrowWithPath(file))
  // Windows flushes a file only through a handle that may write to it.
  await using writable = await openFile(file, 'write')
  await writable.sync()
}

function createHandle(opened: OpenedFile, read: ReadFunction): FileHandle {
  const { fd, file } = opened
  // A second close(2) could close another file that has received the same descriptor.
  let closed: Promise<void> | undefined
  return {
    descriptor: fd,
    read: (buffer, position) => read(buffer, position).catch(rethrowWithPath(file)),
    write: (buffers, position) => writeAll(fd, buffers, position).catch(rethrowWithPath(file)),
    sync: () => syncFile(opened),
    truncate: (length) => ftruncate(fd, length).catch(rethrowWithPath(file)),
    async size() {
      return (await fstat(fd)).size
    },
    close() {
      closed ??= close(fd)
      return closed
    },
    [Symbol.asyncDispose]() {
      return this.close()
    },
  }
}
