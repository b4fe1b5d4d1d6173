// This module formats system call errors with the same wording as etcd's tools.

import { constants } from 'node:os'
import { errorMessage } from './error-message.js'
import { hasErrorCode } from './operating-error.js'

/**
 * The texts that Go programs print for system call errors, by error code. The exception is ESPIPE,
 * for which Go's "illegal seek" is replaced with an explanation.
 */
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

/** Node has no codes for these errors and reports both as UNKNOWN. */
const codesUnknownToNode = ['EDQUOT', 'ESTALE'] as const

function errorCode(error: unknown): string | undefined {
  const { code, errno = 0 } = Object(error) as NodeJS.ErrnoException
  return codesUnknownToNode.find((name) => constants.errno[name] === Math.abs(errno)) ?? code
}

/** Returns Go's text for a system error, or undefined if `error` has no known system error code. */
export const systemErrorText = (error: unknown): string | undefined =>
  goErrorTexts[errorCode(error) ?? '']

/**
 * Formats a failed system call on `target` as etcd's tools do, such as `open db.part: permission
 * denied`.
 */
export function formatSystemError(syscall: string, target: string, error: unknown): string {
  // A BucketError comes from S3 storage. Its message is more specific than an error code, and
  // already names the object.
  if (error instanceof Error && error.name === 'BucketError') return error.message
  // Go checks the target before it renames, and reports an existing directory as "file exists".
  const isTargetDirectory = syscall === 'rename' && errorCode(error) === 'EISDIR'
  const message = errorMessage(error)
  const reason = isTargetDirectory ? goErrorTexts.EEXIST : (systemErrorText(error) ?? message)
  return `${syscall} ${target}: ${reason}`
}

/**
 * Formats a Node file system error in the style of `formatSystemError`. Returns undefined for any
 * other error.
 */
export function formatFileError(error: unknown): string | undefined {
  const isFileError = error instanceof Error && 'syscall' in error && 'path' in error
  return isFileError
    ? formatSystemError(String(error.syscall), String(error.path), error)
    : undefined
}

/**
 * Returns an error handler that rewrites a system call error to a readable message naming `file`,
 * and rethrows it.
 */
export const rethrowWithPath =
  (file: string) =>
  (error: unknown): never => {
    if (error instanceof Error && 'syscall' in error) {
      error.message = formatSystemError(String(error.syscall), file, error)
      const code = errorCode(error)
      // Report an exceeded disk quota as ENOSPC, so that callers treat it like a full disk.
      Object.assign(error, { path: file, code: code === 'EDQUOT' ? 'ENOSPC' : code })
    }
    throw error
  }

/** Returns whether `error` means that the disk is full or the user's quota is exhausted. */
export const isDiskFullError = (error: unknown): boolean => hasErrorCode(error, 'ENOSPC')

/**
 * Returns the original error if `await using` wrapped it in a SuppressedError because closing a
 * file failed too.
 */
export function originalError(error: unknown): unknown {
  let current = error
  while (current instanceof Error && current.name === 'SuppressedError') {
    current = (current as SuppressedError).suppressed
  }
  return current
}
