// `SpanTracker` follows the watch (the main watch) that reads the events between two revisions. A
// watch has no end, so the difficulty is knowing when all events have arrived. For example, a watch
// for revisions 10 to 50 has delivered events at 12, 13 and 31: is there another one before 50?
//
// An event at or after revision 50 settles it. Otherwise, whenever the stream is idle, a progress
// notification is requested, which gives the revision up to which all events have been sent. With
// the bugs in `server-bugs.ts`, however, such a notification can overtake events or never arrive,
// and etcd's gRPC proxy sends none.
//
// For those servers, probe watches are used instead. A probe watches all keys from the last
// revision, so it is certain to receive an event; when it has, the next probe starts. All watches
// of a stream share one response queue, which the server fills in rounds that give every lagging
// watch a turn. The order within a round is random, so only the third consecutive probe event
// proves that the main watch received nothing for a whole round. Two are not enough, as this order
// shows:
//
//   round   first response              second response
//   1       main watch: events 12, 13   probe 1
//   2       probe 2                     main watch: events 31, 40
//
// The last revision may be a deletion of very many keys. Once a probe has received that, later
// probes of the same revision watch only one of its keys.

import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import type { ParsedWatchResponse } from '../../../protocol/etcd/watch-response.js'
import type { ClientStream } from '../../../protocol/grpc/client/channel.js'
import type { PastSpan } from '../../contracts/watch.js'
import { cancellationError } from '../../errors.js'
import { type CreateRequest, WatchRequests } from '../stream/watch-requests.js'

/**
 * This many probe events, with no event of the main watch between them, prove that the main watch
 * has no events left.
 */
const requiredProbeEvents = 3

/**
 * A user who cannot read all keys cannot create probes, so this many rejected probes without an
 * event count as the end.
 */
const maxRejectedProbes = 10

/** After a probe has received this many events at once, the next ones watch a single key. */
const largeProbeEventCount = 1000

/** A key that has an event at or after `revision`. */
export interface ProbeTarget {
  readonly revision: number
  readonly key: Buffer
}

const createRequests = () => new WatchRequests<CreateRequest>((request) => request)

/** Tracks which events have been delivered and detects when the span is complete. */
export class SpanTracker {
  #isDone = false
  readonly #span: PastSpan
  /** The revision from which a new stream must start. */
  #nextRevision: number
  /** The number of events of `#nextRevision` that have already been delivered. */
  #deliveredCount = 0
  /** Whether those are all events of `#nextRevision`. */
  #isRevisionComplete = false
  /** The number of already delivered events that a new stream will send again. */
  #duplicateCount = 0
  #requests = createRequests()
  /** The ID of the main watch on the current stream. */
  #watchId: string | undefined
  /**
   * Whether the end is detected by progress requests rather than probes. Undefined until the first
   * check.
   */
  #usesProgress: boolean | undefined
  /** Whether a probe is waiting for its event. */
  #isProbePending = false
  /** The last probe that received its event. It may receive more until it is canceled. */
  #lastProbeId: string | undefined
  /** The number of probes that received an event since the main watch's last event. */
  #probeEventCount = 0
  /** The number of probes that were rejected since the main watch's last event. */
  #rejectedProbeCount = 0
  #probeTarget: ProbeTarget | undefined

  constructor(span: PastSpan, probeTarget: ProbeTarget | undefined) {
    this.#span = span
    if (probeTarget?.revision === span.to) this.#probeTarget = probeTarget
    this.#nextRevision = span.from
  }

  get isDone(): boolean {
    return this.#isDone
  }

  get probeTarget(): ProbeTarget | undefined {
    return this.#probeTarget
  }

  /** The last revision whose events have all been delivered. */
  get completeRevision(): number {
    return this.#nextRevision - (this.#isRevisionComplete ? 0 : 1)
  }

  /** Returns whether a response has events of the main watch. */
  hasEvents({ rest, changes }: ParsedWatchResponse): boolean {
    return changes.length > 0 && rest.watch_id === this.#watchId
  }

  start(stream: ClientStream, { fragment }: { fragment: boolean }): void {
    this.#watchId = undefined
    this.#isProbePending = false
    this.#lastProbeId = undefined
    this.#probeEventCount = 0
    // A complete revision is not requested again, because a compaction may have removed some of it.
    if (this.#isRevisionComplete) {
      this.#nextRevision++
      this.#deliveredCount = 0
      this.#isRevisionComplete = false
    }
    this.#duplicateCount = this.#deliveredCount
    // kine responds to progress requests only for watches that have `progress_notify`.
    const request = { ...this.#span.range, fragment, progress_notify: true }
    this.#requests = createRequests()
    this.#requests.setStream(stream)
    this.#requests.create({ ...request, start_revision: String(this.#nextRevision) })
  }

  cancel(id: string): void {
    this.#requests.cancel(id)
  }

  /** Sends a progress request or starts a probe. Call it when the stream is idle. */
  checkForEnd({ usesProgress }: { usesProgress: boolean }): void {
    this.#usesProgress = usesProgress
    if (usesProgress) this.#requests.requestProgress()
    else if (!this.#isProbePending) {
      this.#isProbePending = true
      const key = this.#probeTarget?.key
      // etcd's gRPC proxy could merge the main watch with a probe of the same key.
      const isUsable = key !== undefined && !key.equals(this.#span.range.key)
      const range = isUsable
        ? { key, range_end: Buffer.alloc(0) }
        : { key: openEnd, range_end: openEnd }
      this.#requests.create({ ...range, start_revision: `${this.#span.to}` })
    }
  }

  handleResponse({ rest, changes }: ParsedWatchResponse): Change[] {
    if (rest.created) {
      // The main watch is the first one of its stream.
      this.#requests.receiveCreated(rest, () => {
        this.#watchId ??= rest.watch_id
      })
    }
    if (rest.watch_id === this.#watchId) {
      if (rest.canceled) throw cancellationError(rest)
      if (changes.length > 0) return this.#acceptEvents(changes, rest.fragment)
    }
    if (this.#usesProgress === true) {
      this.#isDone = !rest.created && Number(rest.header?.revision) >= this.#span.to
    } else if (rest.watch_id !== this.#watchId) {
      this.#handleProbeResponse(rest, changes)
    }
    return []
  }

  /** Returns the changes that are within the span and have not been delivered yet. */
  #acceptEvents(changes: readonly Change[], isFragment: boolean): Change[] {
    this.#probeEventCount = 0
    this.#rejectedProbeCount = 0
    const { to } = this.#span
    const newChanges: Change[] = []
    for (const change of changes) {
      const { revision } = change
      if (revision > to) break
      if (revision === this.#nextRevision && this.#duplicateCount > 0) {
        this.#duplicateCount--
        continue
      }
      if (revision !== this.#nextRevision) this.#deliveredCount = 0
      this.#nextRevision = revision
      this.#deliveredCount++
      newChanges.push(change)
    }
    const last = changes.at(-1)?.revision ?? 0
    this.#isRevisionComplete = !isFragment
    // All events of a revision are in one response, but that response may be fragmented.
    this.#isDone = last > to || (last === to && !isFragment)
    return newChanges
  }

  #handleProbeResponse(rest: WatchResponse, changes: readonly Change[]): void {
    if (rest.created && rest.canceled) {
      this.#isProbePending = false
      this.#rejectedProbeCount++
      this.#isDone = this.#rejectedProbeCount >= maxRejectedProbes
      // Throw only now and not at the first rejected probe, because until now an event at the last
      // revision could still have marked the end.
      if (this.#isDone && this.#span.needsEnd) throw new EtcdError('permissionDenied')
    }
    const [first] = changes
    if (first === undefined || rest.watch_id === this.#lastProbeId) return
    if (changes.length >= largeProbeEventCount)
      this.#probeTarget = { revision: this.#span.to, key: Buffer.from(first.pair.key) }
    this.#isProbePending = false
    this.#lastProbeId = rest.watch_id
    this.cancel(rest.watch_id)
    this.#probeEventCount++
    this.#isDone = this.#probeEventCount >= requiredProbeEvents
    if (!this.#isDone) this.checkForEnd({ usesProgress: false })
  }
}
