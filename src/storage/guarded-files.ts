// This module wraps `Files`, so that no code can change a file without the consent of a guard.
import type { FileHandle, Files } from '../platform/files/files.js'

interface Checks {
  /** Rejects if the paths must no longer be used. */
  checkPaths(): Promise<void>
  /** Returns the error with which changes of open files fail, if they are forbidden. */
  writeError(): Error | undefined
}

export function guardFiles(files: Files, checks: Checks): Files {
  // The directory can vanish during an operation. The guard must notice that before the caller
  // sees the error, which would otherwise end the server.
  const recheckOnError = <T>(result: Promise<T>): Promise<T> =>
    result.catch((error: unknown) => checks.checkPaths().then(() => Promise.reject(error)))
  const checked = <T>(operation: () => Promise<T>): Promise<T> =>
    checks.checkPaths().then(() => recheckOnError(operation()))
  return {
    open: (file, mode) => checked(async () => guardHandle(await files.open(file, mode), checks)),
    readFile: (file) => checked(() => files.readFile(file)),
    makeDir: (dir) => checked(() => files.makeDir(dir)),
    rename: (from, to) => checked(() => files.rename(from, to)),
    remove: (file) => checked(() => files.remove(file)),
    syncDir: (dir) => recheckOnError(files.syncDir(dir)),
    list: (dir) => recheckOnError(files.list(dir)),
    exists: (file) => files.exists(file),
    stat: (file) => files.stat(file),
    realPath: (file) => files.realPath(file),
    ...(files.locks && { locks: files.locks }),
  }
}

function guardHandle(handle: FileHandle, { writeError }: Checks): FileHandle {
  const refusal = (): Promise<never> | undefined => {
    const error = writeError()
    return error && Promise.reject(error)
  }
  return {
    ...handle,
    write: (buffers, position) => refusal() ?? handle.write(buffers, position),
    truncate: (length) => refusal() ?? handle.truncate(length),
  }
}
