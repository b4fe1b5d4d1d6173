// This module defines the errors of the storage layer. A `CorruptionError` means that bytes on disk
// differ from what was written and that nothing was repaired. A `DataDirError` means that the data
// directory as a whole cannot be used in its current state. Both have one-line messages that are
// suitable for users.

import { errorMessage } from '../platform/error-message.js'
import { OperatingError } from '../platform/operating-error.js'

/**
 * Reports a damaged file, with a message such as `wal 0000-0000.wal is damaged at byte 4096 (found
 * checksum 1a2b, expected 3c4d)`. The `fileKind` argument is the start of the message, here `wal`.
 */
export class CorruptionError extends OperatingError {
  override readonly name = 'CorruptionError'
  readonly code = 'damagedFile'
  readonly fileKind: string
  /** The path of the damaged file. */
  readonly file: string
  /** The byte offset at which the damage was detected. */
  readonly offset: number
  readonly expected: string
  readonly found: string

  constructor(
    fileKind: string,
    details: Omit<CorruptionError, keyof OperatingError | 'fileKind'>,
    cause?: unknown,
  ) {
    const { file, offset, expected, found } = details
    const problem = `${fileKind} ${file} is damaged at byte ${offset}`
    super(`${problem} (found ${found}, expected ${expected})`, { cause })
    this.fileKind = fileKind
    this.file = file
    this.offset = offset
    this.expected = expected
    this.found = found
  }
}

/**
 * The data directory cannot be used: it belongs to another program, is in use, is not writable or
 * is incomplete.
 */
export class DataDirError extends OperatingError {
  override readonly name = 'DataDirError'
  readonly code = 'unusableDataDir'
}

/** Another process holds the lock of the directory. */
export class DirInUseError extends DataDirError {
  /** The ID of that process, if it is known. */
  readonly holderPid: number | undefined

  constructor(message: string, holderPid: number | undefined) {
    super(message)
    this.holderPid = holderPid
  }
}

/** The directory of a running server was deleted, replaced or taken over by etcd. */
export class DataDirLostError extends DataDirError {}

/** The WAL stopped accepting writes after an I/O error. It must be reopened. */
export class WalBrokenError extends OperatingError {
  readonly code = 'walBroken'
}

/** A write failed because the disk is full. No part of it was kept, so it can be retried later. */
export class NoSpaceError extends OperatingError {
  readonly code = 'ENOSPC'
}

/**
 * Wraps a file system error on a directory (read-only, permission denied, disk full) in a
 * `DataDirError`.
 */
export function toDataDirError(action: string, dir: string, cause: unknown): DataDirError {
  if (cause instanceof DataDirError) return cause
  const reason = errorMessage(cause)
  return new DataDirError(`cannot ${action} directory "${dir}": ${reason}`, { cause })
}
