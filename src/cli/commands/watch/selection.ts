// This module decides what a resumable watch prints of an update, and which checkpoint it has
// reached then. It does no I/O.

import type { RangeUpdate } from '../../../connection/watch/live/follow-range.js'
import {
  afterKeys,
  beforeKeys,
  type Checkpoint,
} from '../../../connection/watch/live/watch-checkpoint.js'
import {
  emptyBaseline,
  latestOf,
  revisionOf,
  withEvents,
} from '../../../connection/watch/restore/baseline.js'
import { type Event, Event_EventType } from '../../../protocol/etcd/gen/kv.js'
import { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import { toPutEvent } from '../../../protocol/etcd/wrap-key-values.js'
import type { WatchLimits, WatchProgress } from './limits.js'

interface SelectionState {
  readonly checkpoint: Checkpoint | undefined
  /** Its `remainingCount` is lowered by the selected events. */
  readonly progress: WatchProgress
  readonly options: WatchLimits & { createRequest: { progress_notify?: boolean } }
}

interface Selection {
  readonly response?: WatchResponse | undefined
  /**
   * The checkpoint to save before the first response of a listing is handled. Without it, the next
   * run would list another revision, and miss the deletion of a key that this run has printed.
   */
  readonly listingStart?: Checkpoint | undefined
  /** The checkpoint to save once the response has been handled, if there is one. */
  readonly checkpoint?: Checkpoint | undefined
  /** Whether all keys of a batch of the listing were handled. */
  readonly mayEndListing?: boolean
}

export function selectEvents(
  update: Exclude<RangeUpdate<KeyValueView>, { kind: 'lost' }>,
  state: SelectionState,
): Selection {
  if (update.kind === 'listed') return { checkpoint: update.checkpoint }
  if (update.kind === 'keys') return selectKeys(update, state)
  const { response } = update
  if (response.events.length > 0) return selectChanges(response, state)
  // The header has the revision up to which no event is pending, if this is a periodic progress
  // notification or the creation of a watch that starts now.
  const { created, canceled, header } = response
  const isUpToDate = created ? state.checkpoint === undefined : !canceled && header !== undefined
  const revision = BigInt(header?.revision ?? '0')
  const known = state.checkpoint?.baseline ?? emptyBaseline(revision)
  const baseline = { ...known, revision: latestOf(known.revision, revision) }
  return {
    response: canceled || state.options.createRequest.progress_notify ? response : undefined,
    checkpoint: isUpToDate ? { revision, extraEvents: 0, baseline } : state.checkpoint,
  }
}

function selectKeys(
  { keys, checkpoint }: RangeUpdate<KeyValueView> & { kind: 'keys' },
  state: SelectionState,
): Selection {
  const since = checkpoint.list?.since ?? 0n
  const { events, end } = take(keys, state, (key) =>
    since === 0n || key.exactModRevision > since ? toPutEvent(key) : undefined,
  )
  const mayEndListing = end === keys.length
  const isFirst = state.checkpoint?.list?.after === undefined
  // A renewed listing has its revision from the start. It is saved even without events, because
  // the next run would otherwise repeat the deletions before it.
  const isRenewed = Boolean(state.checkpoint?.revision)
  const savesStart = isFirst && (events.length > 0 || isRenewed)
  const listingStart = savesStart ? beforeKeys(checkpoint, keys) : undefined
  if (events.length === 0) return { listingStart, mayEndListing }
  const empty = WatchResponse.fromPartial({ header: { revision: String(checkpoint.revision) } })
  const reached = afterKeys(checkpoint, keys.slice(0, end))
  return { response: { ...empty, events }, listingStart, checkpoint: reached, mayEndListing }
}

function selectChanges(response: WatchResponse, state: SelectionState): Selection {
  const all = response.events
  const { revision: from = 0n, extraEvents = 0, baseline } = state.checkpoint ?? {}
  const isWanted = (event: Event) => hasWantedType(event, state.options)
  let skipCount = extraEvents
  const { events, end } = take(all, state, (event) => {
    if (!isWanted(event)) return undefined
    return skipCount-- > 0 && revisionOf(event) === from + 1n ? undefined : event
  })
  let transactionEnd = end
  while (all[transactionEnd] && revisionOf(all[transactionEnd]) === revisionOf(all[end - 1]))
    transactionEnd++
  const handled = all.slice(0, end).filter(isWanted)
  // Deletions that `--only put` drops must advance it too, because etcd then reports no progress.
  // If --count has ended the run, they remain for the next one, which may lack that flag.
  const lastPrinted = state.progress.remainingCount <= 0 ? handled.at(-1) : undefined
  const revision = revisionOf(lastPrinted ?? all[end - 1])
  const isPartial = revisionOf(all[end]) === revision
  const checkpoint = {
    revision: isPartial ? revision - 1n : revision,
    extraEvents: isPartial ? handled.filter((it) => revisionOf(it) === revision).length : 0,
    baseline: withEvents(baseline ?? emptyBaseline(from), all.slice(0, transactionEnd)),
  }
  return { response: events.length > 0 ? { ...response, events } : undefined, checkpoint }
}

/** The server itself filters the events for `--only delete`. */
const hasWantedType = ({ type }: Event, { only }: WatchLimits): boolean =>
  only !== 'put' || type === Event_EventType.PUT

/** Returns the number of events that pass --only and --where. */
export const countMatches = (events: readonly Event[], limits: WatchLimits): number =>
  events.filter((it) => hasWantedType(it, limits) && (limits.matches?.(it) ?? true)).length

/** Returns the checkpoint that --count would reach with the first `count` matching events. */
export function checkpointAfter(
  count: number,
  update: Exclude<RangeUpdate<KeyValueView>, { kind: 'lost' }>,
  { checkpoint, options }: SelectionState,
): Checkpoint | undefined {
  if (count === 0) return undefined
  const limits = { progress: { remainingCount: count }, options: { ...options, eventCount: count } }
  return selectEvents(update, { checkpoint, ...limits }).checkpoint
}

/** Returns the events of the items up to --count, and the index of the first item that is left. */
function take<Item>(
  items: readonly Item[],
  { progress, options: { eventCount, matches } }: SelectionState,
  toEvent: (item: Item) => Event | undefined,
): { events: Event[]; end: number } {
  const events: Event[] = []
  let end = 0
  for (const item of items) {
    const event = toEvent(item)
    if (event !== undefined) {
      if (progress.remainingCount <= 0) break
      events.push(event)
      if (eventCount !== undefined && (matches?.(event) ?? true)) progress.remainingCount--
    }
    end++
  }
  return { events, end }
}
