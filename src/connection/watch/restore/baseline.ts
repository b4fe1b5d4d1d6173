// This module builds a `Baseline` from the keys and events that a consumer has seen, without I/O.
//
// `completeAfter` limits what the baseline says about the range. The consumer knows the result of
// all changes after that revision, so any other change is evidence. Before it, the consumer knows
// only that the baseline's events happened. It is 0 after a listing, and else the watch's start.
import { type Event, Event_EventType } from '../../../protocol/etcd/gen/kv.js'
import { isEncodedEvent, type KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import type { Baseline, KeyState } from '../../contracts/watch.js'

export type ListedKey = Pick<KeyValueView, 'key' | 'value' | 'exactModRevision'> &
  Pick<KeyState, 'matchesValue'>

/** Returns the baseline of a consumer that knows nothing of the keys up to `revision`. */
export const emptyBaseline = (revision: bigint): Baseline => ({ revision, completeAfter: revision })

export const revisionOfKey = (key: KeyState | undefined): bigint => BigInt(key?.mod_revision ?? 0)

export function revisionOf(event: Event | undefined): bigint {
  if (event === undefined || !isEncodedEvent(event)) return revisionOfKey(event?.kv)
  return BigInt(event.view().kv?.exactModRevision ?? 0)
}

export const latestOf = (a: bigint, b: bigint): bigint => (a < b ? b : a)

/** Adds the next keys of a listing. */
export function withKeys(baseline: Baseline, keys: readonly ListedKey[]): Baseline {
  let newest: ListedKey | undefined
  let newestRevision: number | bigint = revisionOfKey(baseline.newestKey)
  for (const key of keys) {
    const revision = key.exactModRevision
    if (revision <= newestRevision) continue
    newest = key
    newestRevision = revision
  }
  // The bytes are copied, because a view would retain the whole response.
  const newestKey = newest && {
    key: Buffer.from(newest.key),
    value: Buffer.from(newest.value),
    mod_revision: String(newestRevision),
    matchesValue: newest.matchesValue,
  }
  const keyCount = (baseline.keyCount ?? 0) + keys.length
  return { ...baseline, keyCount, newestKey: newestKey ?? baseline.newestKey }
}

/** Adds the events of whole transactions, unless the baseline already covers their revisions. */
export function withEvents(baseline: Baseline, events: readonly Event[]): Baseline {
  const last = events.at(-1)
  const revision = revisionOf(last)
  if (last === undefined || revision <= baseline.revision) return baseline
  const { completeAfter } = baseline
  if (last.type === Event_EventType.PUT)
    return { revision, completeAfter, newestKey: keyStateOf(last) }
  const newestKey = events.findLast(isLastingPut)?.kv ?? baseline.newestKey
  return { revision, completeAfter, newestKey, lastDeletion: keyStateOf(last) }
}

function keyStateOf(event: Event): KeyState | undefined {
  if (!isEncodedEvent(event)) return event.kv
  const { kv } = event.view()
  return kv && new EncodedKeyState(kv)
}

/** It is decoded lazily, because the next event nearly always replaces it before it is read. */
class EncodedKeyState implements KeyState {
  readonly #view: KeyValueView

  constructor(view: KeyValueView) {
    this.#view = view
  }

  get key(): Buffer {
    return this.#view.key
  }

  get value(): Buffer {
    return this.#view.value
  }

  get mod_revision(): string {
    return String(this.#view.exactModRevision)
  }
}

/** No read can show a put whose own transaction has deleted the key again. */
function isLastingPut(event: Event, index: number, events: readonly Event[]): boolean {
  const put = event.type === Event_EventType.PUT ? event.kv : undefined
  if (put === undefined) return false
  for (let next = index + 1; ; next++) {
    const later = events[next]?.kv
    if (later?.mod_revision !== put.mod_revision) return true
    if (later.key.equals(put.key)) return false
  }
}
