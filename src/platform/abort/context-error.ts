// This module defines the error of work that timed out or was canceled. It has Go's wording, which
// scripts match on.
import { OperatingError } from '../operating-error.js'

/**
 * Thrown when the caller's deadline passes or the caller cancels. `cause` holds the underlying
 * failure.
 */
export class ContextError extends OperatingError {
  override readonly name = 'ContextError'
  readonly code: 'deadlineExceeded' | 'canceled'
  /** True if the call was a write that etcd may have applied despite this error. */
  readonly isOutcomeUnknown: boolean = false

  constructor(code: 'deadlineExceeded' | 'canceled', options?: ErrorOptions) {
    super(code === 'canceled' ? 'context canceled' : 'context deadline exceeded', options)
    this.code = code
  }
}

export const isTimeout = (error: unknown): boolean =>
  error instanceof ContextError && error.code === 'deadlineExceeded'
