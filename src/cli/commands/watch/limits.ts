// This module declares what --only, --where and --count ask of a watch. It does no I/O.

import { CommandError } from '../../command.js'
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
}

const eventNouns = { put: 'puts', delete: 'deletions', any: 'changes' }

/** Throws if --timeout has ended a watch before --count. */
export function throwIfTooFewEvents(
  { remainingCount }: WatchProgress,
  { eventCount, only, matches }: WatchLimits,
): void {
  if (eventCount === undefined) return
  const events = `${matches ? 'matching ' : ''}${eventNouns[only ?? 'any']}`
  const problem = `only ${eventCount - remainingCount} of ${eventCount} ${events} arrived`
  throw new CommandError(problem, { code: 'conditionNotMet' })
}
