// This module decides what --count and --timeout mean for a watch: which events are still handled,
// and whether a timeout is a failure. It does no I/O.

import type { Event } from '../../../protocol/etcd/gen/kv.js'
import { CommandError } from '../../framework/command.js'
import type { EventFilter } from './rows.js'
import type { StepOptions } from './step-source.js'

export interface WatchLimits extends Pick<StepOptions, 'only'> {
  /** The number of matching events after which the watch stops. */
  readonly eventCount: number | undefined
  readonly matches?: EventFilter | undefined
}

/** Returns the events up to the one that completes --count, and the count that is left. */
export function takeEvents(
  events: readonly Event[],
  remainingCount: number,
  { eventCount, matches }: WatchLimits,
): { events: Event[]; remainingCount: number } {
  const taken: Event[] = []
  let left = remainingCount
  for (const event of events) {
    if (left <= 0) break
    taken.push(event)
    if (eventCount !== undefined && (matches?.(event) ?? true)) left--
  }
  return { events: taken, remainingCount: left }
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
