// This module defines the error class for operations on snapshot files. Its messages use etcd's
// wording where etcd has one, and its `cause` is the system call error, if there was one.

/**
 * A snapshot cannot be saved, read or restored. The message is suitable for showing to the user.
 */
export class SnapshotError extends Error {
  override readonly name = 'SnapshotError'
  /** Advice for the user on how to fix the problem. */
  readonly hint: string | undefined
  /** The path of the file, if the error means that it is damaged or unreadable. */
  readonly file: string | undefined

  constructor(
    message: string,
    { hint, file, ...options }: ErrorOptions & { hint?: string | undefined; file?: string } = {},
  ) {
    super(message, options)
    this.hint = hint
    this.file = file
  }
}

export const invalidRecordMessage = (name: string, offset: number): string =>
  `${name} is damaged at byte ${offset} (invalid record); use another snapshot`
