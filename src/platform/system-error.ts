// system-error.ts: the errors of system calls in the words that etcd's tools print.
import { constants } from 'node:os'

/** Names that Go's programs give to the errors of system calls. */
const goErrorTexts: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EAGAIN: 'resource temporarily unavailable',
  EBADF: 'bad file descriptor',
  EBUSY: 'device or resource busy',
  EDQUOT: 'disk quota exceeded',
  EEXIST: 'file exists',
  EFBIG: 'file too large',
  EINVAL: 'invalid argument',
  EIO: 'input/output error',
  EISDIR: 'is a directory',
  ELOOP: 'too many levels of symbolic links',
  EMFILE: 'too many open files',
  EMLINK: 'too many links',
  ENAMETOOLONG: 'file name too long',
  ENFILE: 'too many open files in system',
  ENODEV: 'no such device',
  ENOENT: 'no such file or directory',
  ENOMEM: 'cannot allocate memory',
  ENOSPC: 'no space left on device',
  ENOSYS: 'function not implemented',
  ENOTDIR: 'not a directory',
  ENOTEMPTY: 'directory not empty',
  ENOTSUP: 'operation not supported',
  ENXIO: 'no such device or address',
  EOVERFLOW: 'value too large for defined data type',
  EPERM: 'operation not permitted',
  EPIPE: 'broken pipe',
  EROFS: 'read-only file system',
  ESPIPE: 'is a pipe, which can be read only once: write its data to a file first',
  ESTALE: 'stale file handle',
  ETIMEDOUT: 'connection timed out',
  ETXTBSY: 'text file busy',
  EXDEV: 'invalid cross-device link',
}

/** Node has no names for these, and gives both the code UNKNOWN. */
const codesUnknownToNode = ['EDQUOT', 'ESTALE'] as const

function errorCode(error: unknown): string | undefined {
  const { code, errno = 0 } = Object(error) as NodeJS.ErrnoException
  return codesUnknownToNode.find((name) => constants.errno[name] === Math.abs(errno)) ?? code
}

/** What the system says by the code of an error; undefined for one that it has no part in. */
export const systemErrorText = (error: unknown): string | undefined =>
  goErrorTexts[errorCode(error) ?? '']

/** `open db.part: permission denied`: how etcd's tools show a failed call on `what`. */
export function formatSystemError(syscall: string, target: string, error: unknown): string {
  // It says more than a code can, and names the object.
  if (error instanceof Error && error.name === 'BucketError') return error.message
  // Go looks at the target before it asks the system to rename, and calls a directory so.
  const isTargetDirectory = syscall === 'rename' && errorCode(error) === 'EISDIR'
  const message = error instanceof Error ? error.message : String(error)
  return `${syscall} ${target}: ${isTargetDirectory ? goErrorTexts.EEXIST : (systemErrorText(error) ?? message)}`
}

/** Node's own error of a call on a file: its message names the call last. */
export function formatFileError(error: unknown): string | undefined {
  const isFileError = error instanceof Error && 'syscall' in error && 'path' in error
  return isFileError
    ? formatSystemError(String(error.syscall), String(error.path), error)
    : undefined
}

/** Throws the error of a call on `file` with words for a person, whoever prints its message. */
export const rethrowWithPath =
  (file: string) =>
  (error: unknown): never => {
    if (error instanceof Error && 'syscall' in error) {
      error.message = formatSystemError(String(error.syscall), file, error)
      const code = errorCode(error)
      // Whoever can do without room can do without a larger quota.
      Object.assign(error, { path: file, code: code === 'EDQUOT' ? 'ENOSPC' : code })
    }
    throw error
  }

/** The device has no room, or its user none left on it. */
export const isDiskFullError = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && error.code === 'ENOSPC'

/** What went wrong first, where `await using` then failed to close a file as well. */
export function originalError(error: unknown): unknown {
  let current = error
  while (current instanceof Error && current.name === 'SuppressedError') {
    current = (current as SuppressedError).suppressed
  }
  return current
}
