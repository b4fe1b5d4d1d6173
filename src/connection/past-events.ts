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
import type { Change } from '../protocol/etcd/pair.js'
import { EtcdError, etcdErrorCode } from '../protocol/etcd/rpc-errors.js'
import { type WatchAnswer, watchAnswer } from '../protocol/etcd/watch-answer.js'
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
const silenceMs = 50

/** Before another stream when one broke. */
const pauseMs = 100

/** Of an answer that is no fragment. A deletion of a million keys has less. */
const answerBytesMax = 64 * 1024 * 1024

/** Events of other watches, with none of this one between them, after which there is none left. */
const roundsMin = 3

/** Who may not read the whole store cannot have the other watches; so much silence has to do. */
const refusalsMin = 10

/** Throws CompactedError when events of the span are gone. */
export async function* pastEvents(
  calls: Calls,
  span: PastSpan,
  { deadlineMs = Number.POSITIVE_INFINITY, signal: own }: PastOptions = {},
): AsyncGenerator<readonly Change[], void, undefined> {
  const { clock } = calls
  const signal = calls.signal(own)
  const past = new Past(span)
  let heardAt = clock.now()
  const check = (cause?: unknown): void => {
    if (signal.aborted) throw new ContextError('canceled', { cause })
    const isLate = clock.now() - heardAt > deadlineMs
    if (isLate) throw new ContextError('deadlineExceeded', { cause })
  }
  let fragment = false
  while (!past.isOver) {
    const limit = fragment ? {} : { receiveMaxBytes: answerBytesMax }
    const watching = { signal, needsLeader: true, ...limit }
    const stream = calls.stream('/etcdserverpb.Watch/Watch', watching)
    const messages = stream[Symbol.asyncIterator]()
    const next = (): Promise<IteratorResult<Buffer>> => {
      const message = messages.next()
      message.catch(() => {}) // Seen below, unless the end comes first.
      return message
    }
    try {
      past.begin(stream, { fragment })
      for (let coming = next(); !past.isOver; ) {
        const got = await within(clock, coming, silenceMs)
        if (got?.done) break
        if (got === undefined) {
          check()
          if (span.isLastKnown === true) continue
          past.ask(stream, { isProgressInOrder: await isProgressInOrder(calls, deadlineMs) })
          continue
        }
        const changes = past.take(watchAnswer(got.value), stream)
        if (changes.length > 0) yield changes
        heardAt = clock.now() // The reader's time is not the server's.
        // Not before: the next answer may be as large, and is on its way without being asked for.
        coming = next()
      }
    } catch (error) {
      const isTooLarge = error instanceof RpcError && error.code === Status.resourceExhausted
      if (isTooLarge && !fragment) {
        fragment = true
        continue
      }
      if (!(error instanceof RpcError) || !resumable.has(error.code)) throw calls.named(error)
      check(error)
      calls.switchAddress()
    } finally {
      stream.cancel()
    }
    if (!past.isOver) await pause({ clock }, pauseMs, { signal })
  }
}

/** How a stream ends when its connection or its server goes away. */
const resumable: ReadonlySet<number> = new Set([
  Status.unavailable,
  Status.internal,
  Status.canceled,
  Status.aborted,
])

/** What has come, and whether that is all. */
class Past {
  isOver = false
  readonly #span: PastSpan
  /** The first revision that was not handed on as a whole, and how many of its events were. */
  #next: number
  #handedOn = 0
  /** Events that come a second time, on another stream. */
  #repeated = 0
  /** Of the watch that this is about, on the current stream. */
  #watchId: string | undefined
  /** Whether the server is asked for progress; undefined: it was not asked for anything. */
  #asksProgress: boolean | undefined
  /** Another watch waits for its event. */
  #isOtherWaiting = false
  /** The last one that got it; more may come to it until it is gone. */
  #otherId: string | undefined
  /** Other watches that got theirs, and those that were refused, since this one had an event. */
  #rounds = 0
  #refusals = 0

  constructor(span: PastSpan) {
    this.#span = span
    this.#next = span.from
  }

  begin(stream: ClientStream, { fragment }: { fragment: boolean }): void {
    this.#watchId = undefined
    this.#isOtherWaiting = false
    this.#otherId = undefined
    this.#rounds = 0
    this.#repeated = this.#handedOn
    watch(stream, { ...this.#span.range, fragment }, this.#next)
  }

  /** Is there anything left? To be called when nothing comes. */
  ask(stream: ClientStream, { isProgressInOrder }: { isProgressInOrder: boolean }): void {
    this.#asksProgress = isProgressInOrder
    if (isProgressInOrder) send(stream, { progress_request: {} })
    else if (!this.#isOtherWaiting) {
      this.#isOtherWaiting = true
      watch(stream, { key: openEnd, range_end: openEnd }, this.#span.to)
    }
  }

  take({ rest, changes }: WatchAnswer, stream: ClientStream): Change[] {
    if (rest.created) this.#watchId ??= rest.watch_id
    if (rest.watch_id === this.#watchId) {
      if (rest.canceled) throw refusal(rest)
      if (changes.length > 0) return this.#events(changes, rest.fragment)
    }
    if (this.#asksProgress === true) {
      this.isOver = !rest.created && Number(rest.header?.revision) >= this.#span.to
    } else if (rest.watch_id !== this.#watchId) {
      this.#heardOther(rest, changes.length > 0, stream)
    }
    return []
  }

  /** Those that are new and in the span. */
  #events(changes: readonly Change[], isFragment: boolean): Change[] {
    this.#rounds = 0
    this.#refusals = 0
    const { to } = this.#span
    const fresh: Change[] = []
    for (const change of changes) {
      const { revision } = change
      if (revision > to) break
      if (revision === this.#next && this.#repeated > 0) {
        this.#repeated--
        continue
      }
      if (revision !== this.#next) this.#handedOn = 0
      this.#next = revision
      this.#handedOn++
      fresh.push(change)
    }
    const last = changes.at(-1)?.revision ?? 0
    // All events of one revision come in one answer, which may be in fragments.
    this.isOver = last > to || (last === to && !isFragment)
    return fresh
  }

  #heardOther(rest: WatchResponse, hasEvent: boolean, stream: ClientStream): void {
    if (rest.created && rest.canceled) {
      this.#isOtherWaiting = false
      this.#refusals++
      this.isOver = this.#refusals >= refusalsMin
      // Not sooner: an event at the last revision may still tell the end.
      if (this.isOver && this.#span.needsEnd) throw new EtcdError('permissionDenied')
    }
    if (!hasEvent || rest.watch_id === this.#otherId) return
    this.#isOtherWaiting = false
    this.#otherId = rest.watch_id
    send(stream, { cancel_request: { watch_id: rest.watch_id } })
    this.#rounds++
    this.isOver = this.#rounds >= roundsMin
    if (!this.isOver) this.ask(stream, { isProgressInOrder: false })
  }
}

const watch = (stream: ClientStream, watched: DeepPartial<WatchCreateRequest>, from: number) =>
  send(stream, { create_request: { ...watched, start_revision: String(from) } })

function send(stream: ClientStream, request: DeepPartial<WatchRequest>): void {
  // Not awaited: it resolves when there is room, and a failure shows in the answers.
  stream.write(WatchRequest.encode(WatchRequest.fromPartial(request)).finish()).catch(() => {})
}

function refusal(answer: WatchResponse): Error {
  if (answer.compact_revision !== '0') return new CompactedError(Number(answer.compact_revision))
  const reason = cancelReason(answer)
  const code = etcdErrorCode(reason)
  return code === undefined ? new Error(reason) : new EtcdError(code)
}

/** By the version of the server; one that does not tell it is taken for an old one. */
async function isProgressInOrder(calls: Calls, deadlineMs: number): Promise<boolean> {
  const options = Number.isFinite(deadlineMs) ? { deadlineMs } : {}
  const path = '/etcdserverpb.Maintenance/Status'
  const answer = await calls.unary(path, Buffer.alloc(0), 'read', options).catch(() => undefined)
  return answersInOrder(answer === undefined ? '' : StatusResponse.decode(answer).version)
}

/** Whether a server of this version says how far a watch is behind all events up to there. */
export function answersInOrder(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = version
    .split('.')
    .map((part) => Number.parseInt(part, 10))
  if (major !== 3 || minor > 5) return major >= 3
  return minor === 5 ? patch >= 8 : minor === 4 && patch >= 25
}

/** What comes in that time; undefined: nothing does. */
async function within<T>(clock: Clock, coming: Promise<T>, ms: number): Promise<T | undefined> {
  let timer: Timer | undefined
  const silence = new Promise<undefined>((resolve) => {
    timer = clock.after(ms, () => resolve(undefined))
  })
  try {
    return await Promise.race([coming, silence])
  } finally {
    timer?.cancel()
  }
}
