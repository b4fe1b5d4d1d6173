// This module cancels long work on files. Each of its steps reads, so a check before every read
// stops all of them.
import type { FileHandle, Files } from './files.js'

/** Returns `files` whose reads reject with the reason of `signal` once it is aborted. */
export function cancelableFiles({ files, signal }: { files: Files; signal?: AbortSignal }): Files {
  return {
    ...files,
    async open(file, mode) {
      const handle = await files.open(file, mode)
      const read: FileHandle['read'] = (buffer, position) =>
        signal?.aborted ? Promise.reject(signal.reason) : handle.read(buffer, position)
      return { ...handle, read }
    },
  }
}
