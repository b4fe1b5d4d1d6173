// This module makes paths absolute. `path.resolve` must not do that alone: if the working directory
// was deleted, Bun's version silently uses the folder of the executable instead.
import path from 'node:path'
import { OperatingError } from '../operating-error.js'

class DeletedDirectoryError extends OperatingError {
  readonly code = 'ENOENT'
}

/** Like `path.resolve`. */
export function absolutePath(...segments: string[]): string {
  requireWorkingDirectory(...segments)
  return path.resolve(...segments)
}

/** Throws if the path that `segments` form is relative to a directory that no longer exists. */
export function requireWorkingDirectory(...segments: string[]): void {
  try {
    if (!segments.some(path.isAbsolute)) process.cwd()
  } catch (cause) {
    const file = path.join(...segments)
    const message = `${file} is a relative path, but the working directory was deleted`
    throw new DeletedDirectoryError(message, { cause })
  }
}
