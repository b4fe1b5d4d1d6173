// This module decides whether the end of a watch by --timeout is a failure. It does no I/O.

import { CommandError } from '../../framework/command.js'
import type { EventFilter } from './rows.js'

export interface WatchLimits {
  /** The only type of event to report, or undefined for both. */
  readonly only: 'put' | 'delete' | undefined
  /** The number of matching events after which the watch stops. */
  readonly eventCount: number | undefined
  readonly matches?: EventFilter | undefined
}

export interface WatchProgress {
  /** The number of events that --count still waits for. */
  remainingCount: number
  hasResponse: boolean
  /** The error of a member without a leader, unless the watch has had a response since. */
  noLeaderError: unknown
}

const eventNouns = { put: 'puts', delete: 'deletions', any: 'changes' }

/** Returns the error for a watch that --timeout has ended, or undefined if that is a success. */
export function timeoutError(
  { remainingCount, hasResponse, noLeaderError }: WatchProgress,
  { eventCount, only, matches }: WatchLimits,
  connectError: Error | undefined,
): CommandError | undefined {
  // The other members may have committed events, so this ends as a watch without --state does.
  if (noLeaderError !== undefined) {
    const problem = 'timed out while waiting for a leader'
    return new CommandError(problem, { code: 'interrupted', cause: noLeaderError })
  }
  if (eventCount !== undefined) {
    const events = `${matches ? 'matching ' : ''}${eventNouns[only ?? 'any']}`
    const problem = `only ${eventCount - remainingCount} of ${eventCount} ${events} arrived`
    return new CommandError(problem, { code: 'conditionNotMet' })
  }
  if (hasResponse) return undefined
  // Without a response, the absence of events does not show that nothing has changed.
  const problem = 'timed out before any server accepted the watch'
  return new CommandError(problem, { code: 'noConnection', cause: connectError })
}
