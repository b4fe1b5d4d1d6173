// A resumable watch is a series of steps. This module defines them, and computes the checkpoint
// that a step leads to.

import type { Checkpoint } from '../../../connection/watch/watch-checkpoint.js'
import { revisionOf } from '../../../connection/watch/watch-position.js'
import type { Event } from '../../../protocol/etcd/gen/kv.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { Origin } from './origin.js'

export type WatchStep =
  | { readonly kind: 'response'; readonly response: WatchResponse }
  | ListingStep
  /** All events up to `revision` have been handled. Nothing is printed. */
  | { readonly kind: 'checkpoint'; readonly revision: bigint }
  /** The following checkpoints have this origin, and with `isResumed` so has the previous one. */
  | { readonly kind: 'origin'; readonly origin: Origin; readonly isResumed: boolean }

/** A batch of the keys that exist at `revision` and were modified after `since`, as put events. */
export interface ListingStep {
  readonly kind: 'listing'
  readonly events: Event[]
  readonly revision: bigint
  readonly since: bigint
  readonly isLast: boolean
}

/**
 * Returns the checkpoint after the first `count` events of a step have been handled, or undefined
 * if the step does not advance it.
 */
export function checkpointAfter(
  step: WatchStep,
  count: number,
  previous: Checkpoint,
): Checkpoint | undefined {
  switch (step.kind) {
    case 'response':
      return checkpointAfterEvents(step.response, count, previous)
    case 'listing':
      return checkpointAfterKeys(step, count)
    case 'checkpoint':
      return { revision: step.revision, extraEvents: 0 }
    case 'origin':
      return step.isResumed ? previous : undefined
  }
}

/** The listing is in key order, not revision order, so the checkpoint records the last key. */
function checkpointAfterKeys(
  { events, revision, since, isLast }: ListingStep,
  count: number,
): Checkpoint | undefined {
  const after = events[count - 1]?.kv?.key
  if (after === undefined) return undefined
  const isFinished = isLast && count === events.length
  return { revision, extraEvents: 0, list: isFinished ? undefined : { since, after } }
}

function checkpointAfterEvents(
  response: WatchResponse,
  count: number,
  previous: Checkpoint,
): Checkpoint | undefined {
  const { events, created, canceled, watch_id: id, header } = response
  if (canceled) return undefined
  const last = events[count - 1]
  if (last === undefined) {
    // A periodic progress notification advances the checkpoint to its header revision. The response
    // to an explicit progress request (watch ID -1) does not, because old servers can send it
    // before the events that it covers.
    const isUpToDate = !created && id !== '-1' && events.length === 0
    return isUpToDate && header !== undefined
      ? { revision: BigInt(header.revision), extraEvents: 0 }
      : undefined
  }
  const revision = revisionOf(last)
  const next = events[count]
  if (next === undefined || revisionOf(next) !== revision) return { revision, extraEvents: 0 }
  const sameRevisionEvents = events
    .slice(0, count)
    .filter((event) => revisionOf(event) === revision)
  const earlierCount = previous.revision === revision - 1n ? previous.extraEvents : 0
  return { revision: revision - 1n, extraEvents: earlierCount + sameRevisionEvents.length }
}
