// This module defines the error class for operations on snapshot files. Its messages use etcd's
// wording where etcd has one, and its `cause` is the system call error, if there was one.

/**
 * A snapshot cannot be saved, read or restored. The message is suitable for showing to the user.
 */
export class SnapshotError extends Error {
  override readonly name = 'SnapshotError'
  /** Advice for the user on how to fix the problem. */
  readonly hint: string | undefined

  constructor(
    message: string,
    { hint, ...options }: ErrorOptions & { hint?: string | undefined } = {},
  ) {
    super(message, options)
    this.hint = hint
  }
}
