// This module reads the events of a key range between two past revisions, using a watch (the main
// watch) that starts at the first one. A watch has no end, so the difficulty is knowing when all
// events have arrived. For example, a watch for revisions 10 to 50 has delivered events at 12, 13
// and 31: is there another one before 50?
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
//
// A server with the bug `hidesCompaction` may omit compacted events without an error. Each
// response, and the end, is then accepted only if the revision before it can still be read.
//
// A response contains all events of a revision, and of up to 1,000 revisions while the watch lags.
// etcd can fragment it, but that takes quadratic time: 15 s for one deletion of 100,000 keys.
// Fragments are therefore requested only after a response has exceeded the size limit, and only
// until one of them stalls.

import { ContextError } from '../../platform/abort/context-error.js'
import { pause, waitAtMost } from '../../platform/time/pause.js'
import type { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { openEnd } from '../../protocol/etcd/key-order.js'
import type { Change } from '../../protocol/etcd/key-value-view.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { type ParsedWatchResponse, parseWatchResponse } from '../../protocol/etcd/watch-response.js'
import type { ClientStream } from '../../protocol/grpc/client/channel.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { CallStream, Calls } from '../contracts/calls.js'
import type { PastOptions, PastSpan, ServerBugs } from '../contracts/watch.js'
import { CompactedError, cancellationError, cancellationStatus } from '../errors.js'
import { throwIfCompacted } from './compaction-check.js'
import { MergeGuard } from './merge-guard.js'
import { fetchServerBugs } from './server-bugs.js'
import { type CreateRequest, WatchRequests } from './watch-requests.js'

/**
 * How long the stream must be idle before a progress request or a probe is sent. etcd serves
 * lagging watches every 100 ms.
 */
const idleMs = 50

/** The delay before a broken stream is reopened. */
const retryDelayMs = 100

/** The longest wait for the response to a cancel request. */
const cancelTimeoutMs = 1000

/**
 * The size limit of an unfragmented response. A deletion of a million keys stays below it, and so
 * do 1,000 full transactions with values of 500 bytes.
 */
const maxResponseBytes = 80 * 1024 * 1024

/**
 * In a history of at least `stallEventsMin` events, a fragment that takes this long is taken to be
 * part of a large deletion. With fewer, the server is more likely to be reading large values.
 */
const firstStallMs = 1000
const stallEventsMin = 10_000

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
interface ProbeTarget {
  readonly revision: number
  readonly key: Buffer
}

/** The last target of each connection. A command reads several ranges up to one revision. */
const probeTargets = new WeakMap<Calls, ProbeTarget>()

/**
 * Yields the events of the span in order. Throws CompactedError if some of them have been
 * compacted.
 */
export async function* pastEvents(
  calls: Calls,
  span: PastSpan,
  { deadlineMs = Number.POSITIVE_INFINITY, signal }: PastOptions = {},
): AsyncGenerator<readonly Change[], void, undefined> {
  const controller = calls.createController(signal)
  try {
    yield* readSpan(calls, span, { deadlineMs, signal: controller.signal })
  } finally {
    controller.abort()
  }
}

async function* readSpan(
  calls: Calls,
  span: PastSpan,
  { deadlineMs, signal }: { deadlineMs: number; signal: AbortSignal },
): AsyncGenerator<readonly Change[], void, undefined> {
  const { clock } = calls
  const tracker = new SpanTracker(span, probeTargets.get(calls))
  const mergeGuard = new MergeGuard()
  let lastDataAt = clock.now()
  // On a slow link, one response can take longer than `deadlineMs` to arrive.
  const onData = (): void => {
    lastDataAt = clock.now()
  }
  const throwIfEnded = (cause?: unknown): void => {
    if (signal.aborted) throw new ContextError('canceled', { cause })
    const isTimedOut = clock.now() - lastDataAt > deadlineMs
    if (isTimedOut) throw new ContextError('deadlineExceeded', { cause })
  }
  const callOptions = { signal, deadlineMs: Number.isFinite(deadlineMs) ? deadlineMs : undefined }
  let fragment = false
  /** The last complete revision when a response was too large. */
  let tooLargeAfter = 0
  let eventCount = 0
  let stallMs = firstStallMs
  const isFragmentStalled = (): boolean =>
    fragment &&
    eventCount >= stallEventsMin &&
    tracker.completeRevision > tooLargeAfter &&
    clock.now() - lastDataAt > stallMs
  while (!tracker.isDone) {
    const limit = fragment ? {} : { receiveMaxBytes: maxResponseBytes }
    const streamOptions = { signal, needsLeader: true, onData, ...limit }
    let stream: CallStream | undefined
    try {
      stream = await calls.stream('/etcdserverpb.Watch/Watch', streamOptions)
      const messages = stream[Symbol.asyncIterator]()
      const next = (): Promise<IteratorResult<Buffer>> => {
        const message = messages.next()
        message.catch(() => {}) // The rejection is handled below, unless the span ends first.
        return message
      }
      let bugs: ServerBugs | undefined
      const checkCompaction = async (revision: number): Promise<void> => {
        if (!bugs?.hidesCompaction) return
        const position = { key: span.range.key, revision: BigInt(revision) }
        await throwIfCompacted(calls, position, callOptions)
      }
      tracker.start(stream, { fragment })
      for (let pending = next(); !tracker.isDone; ) {
        const received = await waitAtMost(pending, { clock, ms: idleMs })
        if (received?.done) break
        if (received === undefined) {
          throwIfEnded()
          if (isFragmentStalled()) {
            fragment = false
            // On a slow server every fragment stalls, and each new watch costs the server a scan.
            stallMs *= 2
            break
          }
          if (bugs === undefined) continue
          // The event that would mark the end may have been omitted.
          if (span.isLastKnown === true) await checkCompaction(tracker.completeRevision)
          else tracker.checkForEnd({ usesProgress: !bugs.withholdsProgress && !bugs.isGrpcProxy })
          continue
        }
        const response = parseWatchResponse(received.value)
        if (response.rest.canceled && stream.reportFailure(cancellationStatus(response.rest))) {
          throwIfEnded()
          break
        }
        if (bugs?.isGrpcProxy && response.rest.compact_revision !== '0') {
          // Until this watch is canceled, the proxy merges new ones of its range with it, and they
          // receive nothing. The caller may be about to create one.
          tracker.cancel(response.rest.watch_id)
          await waitAtMost(next(), { clock, ms: cancelTimeoutMs })
          throw cancellationError(response.rest)
        }
        if (!response.rest.canceled)
          bugs ??= await fetchServerBugs(calls, response.rest.header?.member_id, callOptions)
        const { completeRevision } = tracker
        const hasEvents = tracker.hasEvents(response)
        if (hasEvents) await checkCompaction(completeRevision)
        const changes = tracker.handleResponse(response)
        if (tracker.probeTarget !== undefined) probeTargets.set(calls, tracker.probeTarget)
        if (tracker.isDone && !hasEvents) await checkCompaction(completeRevision)
        if (bugs?.isGrpcProxy || fragment) span.onIndivisible?.()
        eventCount += changes.length
        if (changes.length > 0) yield changes
        // The time spent in the consumer does not count against the server.
        lastDataAt = clock.now()
        if (hasEvents && bugs?.isGrpcProxy) {
          const revision = Number(response.rest.header?.revision)
          const batch = { from: completeRevision + 1, last: tracker.completeRevision, revision }
          if (mergeGuard.needsRestart(batch)) break
        }
        // Request the next response only after the consumer has finished with the current one,
        // because the next may be just as large.
        pending = next()
      }
    } catch (error) {
      // The cluster may have been restored or compacted, so that the target's event is gone.
      probeTargets.delete(calls)
      const isTooLarge = error instanceof RpcError && error.code === Status.resourceExhausted
      if (isTooLarge && !fragment) {
        fragment = true
        tooLargeAfter = tracker.completeRevision
        continue
      }
      if (signal.aborted) throwIfEnded(error)
      const isFinal = tracker.isDone || error instanceof CompactedError
      if (isFinal || (!stream?.reportFailure(error) && !calls.recoverStream(error)))
        throw calls.convertError(error)
      throwIfEnded(error)
    } finally {
      stream?.cancel()
    }
    if (!tracker.isDone) await pause({ clock }, retryDelayMs, { signal })
  }
}

const createRequests = () => new WatchRequests<CreateRequest>((request) => request)

/** Tracks which events have been delivered and detects when the span is complete. */
class SpanTracker {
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
