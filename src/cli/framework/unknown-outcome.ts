// This module warns that a write may have been applied although its command failed.
import { isOutcomeUnknown } from '../../connection/errors.js'

const reportedErrors = new WeakSet<object>()

/** Records that the command has given its own advice on the outcome of `error`. */
export function markOutcomeReported(error: unknown): void {
  if (error instanceof Error) reportedErrors.add(error)
}

/** Returns the warning for `error` as a line, or '' if none is needed. */
export const describeOutcome = (error: Error): string =>
  isOutcomeUnknown(error) && !reportedErrors.has(error)
    ? 'The request may have been applied. Check that before you run the command again.\n'
    : ''
