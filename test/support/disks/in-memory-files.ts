// This module serves given bytes through the `Files` interface, for tests of code that only reads.
import { type FileHandle, type Files, systemFiles } from '../../../src/platform/files/files.js'

/** Returns a read-only file system in which every path has the contents `bytes`. */
export function inMemoryFiles(bytes: Uint8Array): Files {
  const handle: FileHandle = {
    async read(buffer, position) {
      const part = bytes.subarray(position, position + buffer.length)
      buffer.set(part)
      return part.length
    },
    size: async () => bytes.length,
    close: async () => {},
    [Symbol.asyncDispose]: async () => {},
    write: rejectWrite,
    sync: rejectWrite,
    truncate: rejectWrite,
  }
  return {
    ...systemFiles,
    open: async (_, mode) => (mode === 'read' ? handle : rejectWrite()),
    exists: async () => true,
    stat: async () => undefined,
  }
}

async function rejectWrite(): Promise<never> {
  throw new Error('this file can only be read')
}
