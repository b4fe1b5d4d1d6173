// This module warns that a write may have been applied although its command failed.

import { isOutcomeUnknown } from '../../../connection/errors.js'
import { isEtcdError } from '../../../protocol/etcd/rpc-errors.js'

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

/** Returns the warning for `error` as a line, or '' if none is needed. */
export function describeOutcome(error: Error): string {
  if (!isOutcomeUnknown(error) || reportedErrors.has(error)) return ''
  return isDatabaseFull(error)
    ? 'The request may have been applied if it was the one that filled the database.\n'
    : 'The request may have been applied. It was sent but not confirmed, ' +
        'so check before you run the command again.\n'
}
