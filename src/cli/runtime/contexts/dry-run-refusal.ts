// This module makes a dry run fail if its context would refuse the real run.
import type { Guard, GuardError } from '../../../connection/contracts/guard.js'
import { CommandError } from '../../errors.js'

/** A read-only context is the usual way to preview a change, so its dry runs succeed. */
export function checkDryRunRefusal(
  guard: Guard | undefined,
  refusal: GuardError | undefined,
): void {
  const isReadOnly = guard?.refusal() !== undefined
  if (isReadOnly || refusal === undefined) return
  const message = `without --dry-run, this would fail with: ${refusal.message}`
  const hint = 'to preview the change without this error, use a read-only context'
  throw new CommandError(message, { code: 'conditionNotMet', hint })
}
