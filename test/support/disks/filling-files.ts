// This module wraps a file system so that a test can simulate a full disk. While `isFull` is set,
// every write fails with ENOSPC.
import type { FileHandle, Files } from '../../../src/platform/files/files.js'

export interface FillingFiles extends Files {
  isFull: boolean
}

export function fillingFiles(files: Files): FillingFiles {
  const filling: FillingFiles = {
    ...files,
    isFull: false,
    async open(file, mode) {
      const handle = await files.open(file, mode)
      const write: FileHandle['write'] = (buffers, position) => {
        if (!filling.isFull) return handle.write(buffers, position)
        const text = `ENOSPC: no space left on device, write '${file}'`
        return Promise.reject(Object.assign(new Error(text), { code: 'ENOSPC' }))
      }
      return { ...handle, write }
    },
  }
  return filling
}
