// A `ScreenError` reports why a request from a UI cannot be served, for example because another
// client has changed a key or a revision has been compacted. Its message is shown to the user.
import { OperatingError } from '../../../platform/operating-error.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'

export class ScreenError extends OperatingError {
  readonly code = 'screenFailed'

  /**
   * Whether a retry may succeed. That is the case if the error has an underlying cause, and that
   * cause is not a rejection of the user's credentials or permissions.
   */
  get isTransient(): boolean {
    return this.cause !== undefined && !isRejection(this.cause)
  }
}

/** Another client has changed the key that an edit is based on. */
export class ConflictError extends ScreenError {}

/** The gRPC status codes INVALID_ARGUMENT, PERMISSION_DENIED and UNAUTHENTICATED. */
const rejectionStatuses: ReadonlySet<number> = new Set([3, 7, 16])

const isRejection = (error: unknown): boolean =>
  error instanceof EtcdError
    ? rejectionStatuses.has(error.status)
    : error instanceof Error && isRejection(error.cause)

export function rejectRequest(problem: string): never {
  throw new ScreenError(problem)
}
