// This module warns that a write may have been applied although its command failed.

import { isOutcomeUnknown } from '../../../connection/errors.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { RpcError } from '../../../protocol/grpc/status.js'

const reportedErrors = new WeakSet<object>()

/** Records that the command has given its own advice on the outcome of `error`. */
export function markOutcomeReported(error: unknown): void {
  if (error instanceof Error) reportedErrors.add(error)
}

/**
 * etcd applies only the writes in flight when its database fills, and rejects all later ones with
 * the same error. The usual warning would overstate the risk for those.
 */
const isDatabaseFull = (error: unknown): boolean =>
  error instanceof Error && (isEtcdError(error, 'noSpace') || isDatabaseFull(error.cause))

/** A response that is not gRPC comes from a web server, a proxy, or a member that is stopping. */
const isHttpResponse = (error: unknown): boolean =>
  error instanceof RpcError
    ? error.origin === 'http'
    : error instanceof Error && isHttpResponse(error.cause)

/** Returns the warning for `error` as a line, or '' if none is needed. */
export function describeOutcome(error: Error): string {
  if (!isOutcomeUnknown(error) || reportedErrors.has(error)) return ''
  if (isDatabaseFull(error))
    return 'The request may have been applied if it was the one that filled the database.\n'
  return isHttpResponse(error)
    ? 'If this endpoint does lead to etcd, for example through a proxy, the request may have ' +
        'been applied, so check before you run the command again.\n'
    : 'The request may have been applied. It was sent but not confirmed, ' +
        'so check before you run the command again.\n'
}
