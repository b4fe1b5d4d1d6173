// past-events.ts: what happened to a range between two revisions that are both past, by a watch
// that starts at the first one. The art is to know when all has come: a watch has no end.
//
//     watch from 10, up to 50      events 12, 13, 31, …      is 31 the last one before 50?
//
// An event at or behind 50 answers it. Else the server is asked, whenever it is silent for a while:
// a progress answer says up to where there is nothing more to come. Before 3.4.25 and 3.5.8,
// though, it overtakes events. But the answers for all watches of one stream stand in one queue,
// and the server fills it by rounds, in which every watch that is behind has its turn. So there
// another watch is begun that is sure to get an event, and when it has it the next one. Which watch
// comes first in a round is left to chance, so that only the third event shows that the first watch
// had a whole round in which it got nothing:
//
//     round 1      events 12, 13  │  other
//     round 2               other │  events 31, 40        would be lost if two were enough
//     round 3               other │  …
//
// All events of a revision come in one answer, and of up to a thousand while the watch is behind.
// etcd can cut it into fragments, which takes it the square of their events: 15 s for one deletion
// of 100,000 keys. So they are asked for only behind an answer that is too large to be taken whole.

import type { Clock, Timer } from '../platform/clock.js'
import {
  type DeepPartial,
  StatusResponse,
  type WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../protocol/etcd/gen/rpc.js'
import type { Change } from '../protocol/etcd/key-value-view.js'
import { EtcdError, etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { type ParsedWatchResponse, parseWatchResponse } from '../protocol/etcd/watch-response.js'
import type { ClientStream } from '../protocol/grpc/client/channel.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { Calls } from './calls.js'
import { CompactedError, ContextError, cancelReason } from './errors.js'
import { type KeyRange, openEnd } from './key-range.js'
import { pause } from './retry.js'

export interface PastSpan {
  range: KeyRange
  /** First and last revision; both are in it, and the last one is no older than the first. */
  from: number
  to: number
  /** There is an event at `to` or behind it. Nobody needs to ask for the end, which costs a lot. */
  isLastKnown?: boolean
  /** Fails where only silence would tell the end, after which there may be more. */
  needsEnd?: boolean
}

export interface PastOptions {
  /** How long the server may take until something comes from it. */
  deadlineMs?: number | undefined
  signal?: AbortSignal | undefined
}

/** How long the server is silent before it is asked. etcd lets watches catch up every 100 ms. */
const idleMs = 50

/** Before another stream when one broke. */
const retryDelayMs = 100

/** Of an answer that is no fragment. A deletion of a million keys has less. */
const maxResponseBytes = 64 * 1024 * 1024

/** Events of other watches, with none of this one between them, after which there is none left. */
const requiredProbeEvents = 3

/** Who may not read the whole store cannot have the other watches; so much silence has to do. */
const maxRejectedProbes = 10

/** Throws CompactedError when events of the span are gone. */
export async function* pastEvents(
  calls: Calls,
  span: PastSpan,
  { deadlineMs = Number.POSITIVE_INFINITY, signal: callerSignal }: PastOptions = {},
): AsyncGenerator<readonly Change[], void, undefined> {
  const { clock } = calls
  const signal = calls.signal(callerSignal)
  const tracker = new SpanTracker(span)
  let lastResponseAt = clock.now()
  const throwIfEnded = (cause?: unknown): void => {
    if (signal.aborted) throw new ContextError('canceled', { cause })
    const isTimedOut = clock.now() - lastResponseAt > deadlineMs
    if (isTimedOut) throw new ContextError('deadlineExceeded', { cause })
  }
  let fragment = false
  while (!tracker.isDone) {
    const limit = fragment ? {} : { receiveMaxBytes: maxResponseBytes }
    const streamOptions = { signal, needsLeader: true, ...limit }
    const stream = calls.stream('/etcdserverpb.Watch/Watch', streamOptions)
    const messages = stream[Symbol.asyncIterator]()
    const next = (): Promise<IteratorResult<Buffer>> => {
      const message = messages.next()
      message.catch(() => {}) // Seen below, unless the end comes first.
      return message
    }
    try {
      tracker.start(stream, { fragment })
      for (let pending = next(); !tracker.isDone; ) {
        const received = await withTimeout(clock, pending, idleMs)
        if (received?.done) break
        if (received === undefined) {
          throwIfEnded()
          if (span.isLastKnown === true) continue
          tracker.checkForEnd(stream, {
            isProgressInOrder: await isProgressInOrder(calls, deadlineMs),
          })
          continue
        }
        const changes = tracker.handleResponse(parseWatchResponse(received.value), stream)
        if (changes.length > 0) yield changes
        lastResponseAt = clock.now() // The reader's time is not the server's.
        // Not before: the next answer may be as large, and is on its way without being asked for.
        pending = next()
      }
    } catch (error) {
      const isTooLarge = error instanceof RpcError && error.code === Status.resourceExhausted
      if (isTooLarge && !fragment) {
        fragment = true
        continue
      }
      if (!(error instanceof RpcError) || !resumableCodes.has(error.code))
        throw calls.convertError(error)
      throwIfEnded(error)
      calls.switchAddress()
    } finally {
      stream.cancel()
    }
    if (!tracker.isDone) await pause({ clock }, retryDelayMs, { signal })
  }
}

/** How a stream ends when its connection or its server goes away. */
const resumableCodes: ReadonlySet<number> = new Set([
  Status.unavailable,
  Status.internal,
  Status.canceled,
  Status.aborted,
])

/** What has come, and whether that is all. */
class SpanTracker {
  isDone = false
  readonly #span: PastSpan
  /** The first revision that was not handed on as a whole, and how many of its events were. */
  #nextRevision: number
  #deliveredCount = 0
  /** Events that come a second time, on another stream. */
  #duplicateCount = 0
  /** Of the watch that this is about, on the current stream. */
  #watchId: string | undefined
  /** Whether the server is asked for progress; undefined: it was not asked for anything. */
  #usesProgress: boolean | undefined
  /** Another watch waits for its event. */
  #isProbePending = false
  /** The last one that got it; more may come to it until it is gone. */
  #lastProbeId: string | undefined
  /** Other watches that got theirs, and those that were refused, since this one had an event. */
  #probeEventCount = 0
  #rejectedProbeCount = 0

  constructor(span: PastSpan) {
    this.#span = span
    this.#nextRevision = span.from
  }

  start(stream: ClientStream, { fragment }: { fragment: boolean }): void {
    this.#watchId = undefined
    this.#isProbePending = false
    this.#lastProbeId = undefined
    this.#probeEventCount = 0
    this.#duplicateCount = this.#deliveredCount
    startWatch(stream, { ...this.#span.range, fragment }, this.#nextRevision)
  }

  /** Is there anything left? To be called when nothing comes. */
  checkForEnd(stream: ClientStream, { isProgressInOrder }: { isProgressInOrder: boolean }): void {
    this.#usesProgress = isProgressInOrder
    if (isProgressInOrder) send(stream, { progress_request: {} })
    else if (!this.#isProbePending) {
      this.#isProbePending = true
      startWatch(stream, { key: openEnd, range_end: openEnd }, this.#span.to)
    }
  }

  handleResponse({ rest, changes }: ParsedWatchResponse, stream: ClientStream): Change[] {
    if (rest.created) this.#watchId ??= rest.watch_id
    if (rest.watch_id === this.#watchId) {
      if (rest.canceled) throw cancellationError(rest)
      if (changes.length > 0) return this.#acceptEvents(changes, rest.fragment)
    }
    if (this.#usesProgress === true) {
      this.isDone = !rest.created && Number(rest.header?.revision) >= this.#span.to
    } else if (rest.watch_id !== this.#watchId) {
      this.#handleProbeResponse(rest, changes.length > 0, stream)
    }
    return []
  }

  /** Those that are new and in the span. */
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
    // All events of one revision come in one answer, which may be in fragments.
    this.isDone = last > to || (last === to && !isFragment)
    return newChanges
  }

  #handleProbeResponse(rest: WatchResponse, hasEvent: boolean, stream: ClientStream): void {
    if (rest.created && rest.canceled) {
      this.#isProbePending = false
      this.#rejectedProbeCount++
      this.isDone = this.#rejectedProbeCount >= maxRejectedProbes
      // Not sooner: an event at the last revision may still tell the end.
      if (this.isDone && this.#span.needsEnd) throw new EtcdError('permissionDenied')
    }
    if (!hasEvent || rest.watch_id === this.#lastProbeId) return
    this.#isProbePending = false
    this.#lastProbeId = rest.watch_id
    send(stream, { cancel_request: { watch_id: rest.watch_id } })
    this.#probeEventCount++
    this.isDone = this.#probeEventCount >= requiredProbeEvents
    if (!this.isDone) this.checkForEnd(stream, { isProgressInOrder: false })
  }
}

const startWatch = (stream: ClientStream, request: DeepPartial<WatchCreateRequest>, from: number) =>
  send(stream, { create_request: { ...request, start_revision: String(from) } })

function send(stream: ClientStream, request: DeepPartial<WatchRequest>): void {
  // Not awaited: it resolves when there is room, and a failure shows in the answers.
  stream.write(WatchRequest.encode(WatchRequest.fromPartial(request)).finish()).catch(() => {})
}

function cancellationError(response: WatchResponse): Error {
  if (response.compact_revision !== '0')
    return new CompactedError(Number(response.compact_revision))
  const reason = cancelReason(response)
  const code = etcdErrorCode(reason)
  return code === undefined ? new Error(reason) : new EtcdError(code)
}

/** By the version of the server; one that does not tell it is taken for an old one. */
async function isProgressInOrder(calls: Calls, deadlineMs: number): Promise<boolean> {
  const options = Number.isFinite(deadlineMs) ? { deadlineMs } : {}
  const path = '/etcdserverpb.Maintenance/Status'
  const response = await calls.unary(path, Buffer.alloc(0), 'read', options).catch(() => undefined)
  return hasOrderedProgress(response === undefined ? '' : StatusResponse.decode(response).version)
}

/** Whether a server of this version says how far a watch is behind all events up to there. */
export function hasOrderedProgress(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version
    .split('.')
    .map((part) => Number.parseInt(part, 10))
  if (major !== 3 || minor > 5) return major >= 3
  return minor === 5 ? patch >= 8 : minor === 4 && patch >= 25
}

/** What comes in that time; undefined: nothing does. */
async function withTimeout<T>(
  clock: Clock,
  pending: Promise<T>,
  ms: number,
): Promise<T | undefined> {
  let timer: Timer | undefined
  const timeout = new Promise<undefined>((resolve) => {
    timer = clock.after(ms, () => resolve(undefined))
  })
  try {
    return await Promise.race([pending, timeout])
  } finally {
    timer?.cancel()
  }
}
