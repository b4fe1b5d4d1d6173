// file-handle.ts: an open file of the machine. files.ts loads this when the first file is opened:
// few commands open any.
import callbackFs, { constants } from 'node:fs'
import { setImmediate } from 'node:timers/promises'
import { promisify } from 'node:util'
import { rethrowWithPath } from './system-error.js'

/** Closed by close(), or at the end of a block by `await using`. */
export interface FileHandle extends AsyncDisposable {
  /** Fills `buffer` from `position`; returns the bytes read, fewer only at the end of the file. */
  read(buffer: Uint8Array, position: number): Promise<number>
  /** Writes all of `buffers` one after the other from `position` on. */
  write(buffers: readonly Uint8Array[], position: number): Promise<void>
  /** Returns when content and length are on disk (fdatasync). */
  sync(): Promise<void>
  truncate(length: number): Promise<void>
  size(): Promise<number>
  close(): Promise<void>
  /** What another thread can read the same file by; absent where the system knows no such file. */
  readonly descriptor?: number
}

/** `read`: must exist. `write`: must exist, read and write. `create`: must not exist, 0600. */
export type OpenMode = 'read' | 'write' | 'create'

const openFlags: Record<OpenMode, number> = {
  read: constants.O_RDONLY,
  write: constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
}

/** Reads on another thread. */
export async function openFile(file: string, mode: OpenMode): Promise<FileHandle> {
  const fd = await openDescriptor(file, mode)
  return createHandle(fd, file, (...args) => readOnThreadPool(fd, ...args))
}

/** Reads on this thread, for a program that has nothing else to do. */
export async function openFileBlocking(file: string, mode: OpenMode): Promise<FileHandle> {
  const fd = await openDescriptor(file, mode)
  return createHandle(fd, file, createBlockingRead(fd))
}

async function openDescriptor(file: string, mode: OpenMode): Promise<number> {
  // Both can be opened, and then not be read from any place. A pipe would wait for its writer.
  const stats = mode === 'read' ? await stat(file).catch(() => undefined) : undefined
  const code = stats?.isDirectory() ? 'EISDIR' : stats?.isFIFO() ? 'ESPIPE' : undefined
  if (code !== undefined)
    rethrowWithPath(file)(Object.assign(new Error(code), { code, syscall: 'open' }))
  return open(file, openFlags[mode], 0o600).catch(rethrowWithPath(file))
}

// Plain descriptors: a write and a sync through fs.promises take 30 µs more, a quarter of what
// a fast disk needs for the sync itself.
const open = promisify(callbackFs.open)
const close = promisify(callbackFs.close)
const read = promisify(callbackFs.read)
const write = promisify(callbackFs.write)
const fdatasync = promisify(callbackFs.fdatasync)
const ftruncate = promisify(callbackFs.ftruncate)
const stat = promisify(callbackFs.stat)
const fstat = promisify(callbackFs.fstat)

/**
 * So much is in the system's cache sooner than another thread could be woken to copy it there:
 * with its sync, a write of 16 KiB takes a fifth less processor time. And the sync can begin at
 * once, not when the loop hears of the write. Most batches of the log are smaller than this.
 */
const blockingWriteBytesMax = 64 * 1024

type ReadFunction = FileHandle['read']

/** On a thread of the pool. */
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

/** After so much, whatever else waits (a signal, a timer) has its turn: about every millisecond. */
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

function createHandle(fd: number, file: string, read: ReadFunction): FileHandle {
  return {
    descriptor: fd,
    read: (buffer, position) => read(buffer, position).catch(rethrowWithPath(file)),
    write: (buffers, position) => writeAll(fd, buffers, position).catch(rethrowWithPath(file)),
    sync: () => fdatasync(fd).catch(rethrowWithPath(file)),
    truncate: (length) => ftruncate(fd, length).catch(rethrowWithPath(file)),
    async size() {
      return (await fstat(fd)).size
    },
    close: () => close(fd),
    [Symbol.asyncDispose]() {
      return this.close()
    },
  }
}
