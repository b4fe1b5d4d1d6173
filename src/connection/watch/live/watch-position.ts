// `WatchPosition` tracks the revision from which a watch must resume.
//
// A response header has the store's revision at the time when the response was built. While a watch
// catches up, that is ahead of events that are still to come, so the header of a response with
// events is never used:
//
//     the store is at revision 5000, and the watch starts at 1
//     response: header 5000, events 1 … 1000      resume at 1001, not at 5001
//
// All events of a revision are in one response, so the last event's revision + 1 is safe. The
// header is safe in the `created` response of a watch without a start revision, and in a periodic
// progress notification, which the server sends only when no events are pending. Those come every
// ten minutes, but history may be compacted every five, so the stream also requests progress
// itself.

import type { Event } from '../../../protocol/etcd/gen/kv.js'
import { revisionOf } from '../restore/baseline.js'
import type { Progress } from '../stream/subscription.js'

export class WatchPosition {
  #nextRevision: bigint
  /** Events before this revision are duplicates, or precede the start. */
  #firstNewRevision: bigint
  #presumedRevision = 0n
  #isContinuation: boolean

  constructor(startRevision: bigint, { isContinuation }: { isContinuation: boolean }) {
    this.#nextRevision = startRevision
    this.#firstNewRevision = startRevision
    this.#isContinuation = isContinuation
  }

  /**
   * The first revision that the consumer has not seen, or 0 for "now" until the server names it.
   */
  get nextRevision(): bigint {
    return this.#nextRevision
  }

  /**
   * Whether the consumer knows the state at the revision before `nextRevision`, and relies on
   * receiving every change since then. It is false at a past start revision that the caller named.
   */
  get isContinuation(): boolean {
    return this.#isContinuation && this.#nextRevision > 1n
  }

  /** Records the revision at which the server created the watch. */
  recordCreation(revision: bigint): void {
    this.#firstNewRevision = this.#nextRevision
    if (this.#nextRevision === 0n) this.#nextRevision = revision + 1n
    if (this.#nextRevision > revision) this.#isContinuation = true
  }

  /** Records the events of a response, and returns those that the consumer has not seen. */
  acceptEvents(events: Event[]): Event[] {
    const last = revisionOf(events.at(-1))
    const first = events.length === 1 ? last : revisionOf(events[0])
    const firstNew = this.#firstNewRevision
    if (last < firstNew) return []
    this.#firstNewRevision = last + 1n
    this.#nextRevision = last + 1n
    this.#isContinuation = true
    return first < firstNew ? events.filter((event) => revisionOf(event) >= firstNew) : events
  }

  recordProgress({ confirmedRevision = 0n, presumedRevision = 0n }: Progress): void {
    if (presumedRevision > this.#presumedRevision) this.#presumedRevision = presumedRevision
    if (confirmedRevision < this.#nextRevision || confirmedRevision === 0n) return
    this.#nextRevision = confirmedRevision + 1n
    this.#isContinuation = true
  }

  /**
   * Moves to the presumed revision if the watch can resume there after a compaction, and returns
   * whether it did. The presumed revision is never used while the confirmed one is still available.
   */
  skipTo(compactRevision: bigint): boolean {
    const presumed = this.#presumedRevision
    if (presumed < compactRevision || presumed < this.#nextRevision) return false
    this.recordProgress({ confirmedRevision: presumed })
    return true
  }
}
