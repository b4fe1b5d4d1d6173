// This module counts the keys that the consumer of a watch may have, without I/O. After a
// compaction, the count shows whether the consumer has missed the deletion of such a key.
//
// A creation is counted before it is printed, and a deletion after it was handled. The count is
// therefore never too low, even if a run ends within a response.

import { revisionOf } from '../../../connection/watch/restore/baseline.js'
import { type Event, Event_EventType } from '../../../protocol/etcd/gen/kv.js'
import { isEncodedEvent } from '../../../protocol/etcd/key-value-view.js'

/** The keys that were created up to `revision`, and not deleted up to the watch's checkpoint. */
export interface KeyCount {
  readonly count: number
  /** No key was created between this revision and a later checkpoint. */
  readonly revision: bigint
}

/** Adds the keys that the events of whole transactions create, unless they are counted already. */
export function withCreations(known: KeyCount, events: readonly Event[]): KeyCount {
  const created = events.filter((event) => isCreation(event) && revisionOf(event) > known.revision)
  if (created.length === 0) return known
  return { count: known.count + created.length, revision: revisionOf(created.at(-1)) }
}

/** Subtracts the keys that the events up to the revision of the next checkpoint delete. */
export function withDeletions(known: KeyCount, events: readonly Event[], upTo: bigint): KeyCount {
  const deleted = events.filter((event) => isDeletion(event) && revisionOf(event) <= upTo)
  return { count: known.count - deleted.length, revision: known.revision }
}

const isDeletion = ({ type }: Event): boolean => type === Event_EventType.DELETE

function isCreation(event: Event): boolean {
  if (isDeletion(event)) return false
  if (!isEncodedEvent(event)) return event.kv?.create_revision === event.kv?.mod_revision
  const { kv } = event.view()
  return kv?.exactCreateRevision === kv?.exactModRevision
}
