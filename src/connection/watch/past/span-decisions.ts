// This module decides what the reader in `past-events.ts` does when its stream is idle or has
// failed. Its functions are pure.
//
// A response contains all events of a revision, and of up to 1,000 revisions while the watch lags.
// etcd can fragment it, but that takes quadratic time: 15 s for one deletion of 100,000 keys.
// Fragments are therefore requested only after a response has exceeded the size limit, and only
// until one of them stalls.

import { RpcError, Status } from '../../../protocol/grpc/status.js'
import type { ServerBugs } from '../../contracts/watch.js'
import { CompactedError } from '../../errors.js'

/**
 * In a history of at least `stallEventsMin` events, a fragment that takes this long is taken to be
 * part of a large deletion. With fewer, the server is more likely to be reading large values.
 */
const firstStallMs = 1000
const stallEventsMin = 10_000

/** The form in which responses are requested. `stallMs` is the silence that counts as a stall. */
export type ResponseMode =
  | { readonly name: 'whole'; readonly stallMs: number }
  /** The response after the revision `tooLargeAfter` has exceeded the size limit. */
  | { readonly name: 'fragments'; readonly stallMs: number; readonly tooLargeAfter: number }

export const firstMode: ResponseMode = { name: 'whole', stallMs: firstStallMs }

export interface SpanState {
  readonly mode: ResponseMode
  /** The bugs of the current stream's server, which are unknown until it has responded. */
  readonly bugs: ServerBugs | undefined
  /** See `PastSpan.isLastKnown`. */
  readonly isLastKnown: boolean
  /** The number of events that have been delivered. */
  readonly eventCount: number
  /** The last revision whose events have all been delivered. */
  readonly completeRevision: number
  readonly isDone: boolean
}

type Reopen = { readonly action: 'reopen'; readonly mode: ResponseMode }

type IdleStep =
  | Reopen
  | { readonly action: 'wait' | 'checkCompaction' }
  | { readonly action: 'checkForEnd'; readonly usesProgress: boolean }

export function decideWhenIdle(state: SpanState, silentMs: number): IdleStep {
  const { mode, bugs } = state
  const isStalled =
    mode.name === 'fragments' &&
    state.eventCount >= stallEventsMin &&
    state.completeRevision > mode.tooLargeAfter &&
    silentMs > mode.stallMs
  // On a slow server every fragment stalls, and each new watch costs the server a scan.
  if (isStalled) return { action: 'reopen', mode: { name: 'whole', stallMs: 2 * mode.stallMs } }
  if (bugs === undefined) return { action: 'wait' }
  // The event that would mark the end may have been omitted.
  if (state.isLastKnown) return { action: 'checkCompaction' }
  return { action: 'checkForEnd', usesProgress: !bugs.withholdsProgress && !bugs.isGrpcProxy }
}

type FailureStep = Reopen | { readonly action: 'giveUp' | 'retryIfTransient' }

export function decideAfterFailure(
  { mode, completeRevision, isDone }: SpanState,
  error: unknown,
): FailureStep {
  const isTooLarge = error instanceof RpcError && error.code === Status.resourceExhausted
  if (isTooLarge && mode.name === 'whole')
    return {
      action: 'reopen',
      mode: { ...mode, name: 'fragments', tooLargeAfter: completeRevision },
    }
  // A failure after the last response is that of the final check, which a retry would skip.
  return { action: isDone || error instanceof CompactedError ? 'giveUp' : 'retryIfTransient' }
}
