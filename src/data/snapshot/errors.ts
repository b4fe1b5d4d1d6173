// This module defines the error class for operations on snapshot files. Its messages use etcd's
// wording where etcd has one, and its `cause` is the system call error, if there was one.

import { OperatingError, type OperatingErrorOptions } from '../../platform/operating-error.js'

/**
 * A snapshot cannot be saved, read or restored. The message is suitable for showing to the user.
 */
export class SnapshotError extends OperatingError {
  override readonly name = 'SnapshotError'
  readonly code = 'snapshotFailed'
  /** The path of the file, if the error means that it is damaged or unreadable. */
  readonly file: string | undefined

  constructor(message: string, options: OperatingErrorOptions & { file?: string } = {}) {
    super(message, options)
    this.file = options.file
  }
}

export const invalidRecordMessage = (name: string, offset: number): string =>
  `${name} is damaged at byte ${offset} (invalid record); use another snapshot`

export const damagedSnapshotMessage = (path: string): string =>
  `${path} is damaged: its SHA-256 digest is wrong; use another snapshot`
