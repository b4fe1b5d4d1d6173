// This module reads the events of a key range between two past revisions, with a watch that starts
// at the first one. If its stream breaks, a new stream continues after the last delivered event.
// `SpanTracker` knows that position and detects the end, and `span-decisions.ts` decides what
// follows an idle or failed stream.
//
// A server with the bug `hidesCompaction` may omit compacted events without an error. Each batch
// of events, and the end, is then accepted only if the revision before it can still be read.

import { ContextError } from '../../../platform/abort/context-error.js'
import { pause, waitAtMost } from '../../../platform/time/pause.js'
import type { WatchResponse } from '../../../protocol/etcd/gen/rpc.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import {
  type BatchedWatchResponse,
  parseWatchResponseInBatches,
} from '../../../protocol/etcd/watch-response.js'
import type { CallStream, Calls } from '../../contracts/calls.js'
import type { PastOptions, PastSpan, ServerBugs } from '../../contracts/watch.js'
import { cancellationError, cancellationStatus } from '../../errors.js'
import { throwIfCompacted } from '../workarounds/compaction-check.js'
import { MergeGuard } from '../workarounds/merge-guard.js'
import { fetchServerBugs } from '../workarounds/server-bugs.js'
import { decideAfterFailure, decideWhenIdle, firstMode, type SpanState } from './span-decisions.js'
import { type ProbeTarget, SpanTracker } from './span-tracker.js'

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

/** The last target of each connection. A command reads several ranges up to one revision. */
const probeTargets = new WeakMap<Calls, ProbeTarget>()

/**
 * Yields the events of the span in order. Throws CompactedError if some of them have been
 * compacted.
 */
export async function* pastEvents(
  calls: Calls,
  span: PastSpan,
  { deadlineMs, signal }: PastOptions = {},
): AsyncGenerator<readonly Change[], void, undefined> {
  const controller = calls.createController(signal)
  try {
    yield* new SpanReader(calls, span, { deadlineMs, signal: controller.signal }).read()
  } finally {
    controller.abort()
  }
}

type Messages = AsyncIterator<Buffer>

class SpanReader {
  readonly #calls: Calls
  readonly #span: PastSpan
  readonly #options: PastOptions & { signal: AbortSignal }
  readonly #tracker: SpanTracker
  readonly #mergeGuard = new MergeGuard()
  #mode = firstMode
  #bugs: ServerBugs | undefined
  #eventCount = 0
  #lastDataAtMs: number

  constructor(
    calls: Calls,
    span: PastSpan,
    { deadlineMs, signal }: PastOptions & { signal: AbortSignal },
  ) {
    this.#calls = calls
    this.#span = span
    this.#options = { signal, deadlineMs: Number.isFinite(deadlineMs) ? deadlineMs : undefined }
    this.#tracker = new SpanTracker(span, probeTargets.get(calls))
    this.#lastDataAtMs = calls.clock.now()
  }

  async *read(): AsyncGenerator<readonly Change[], void, undefined> {
    while (!this.#tracker.isDone) {
      let stream: CallStream | undefined
      try {
        stream = await this.#openStream()
        yield* this.#readStream(stream)
      } catch (error) {
        if (this.#recover(error, stream) === 'atOnce') continue
      } finally {
        stream?.cancel()
      }
      if (!this.#tracker.isDone) await pause(this.#calls, retryDelayMs, this.#options)
    }
  }

  #openStream(): Promise<CallStream> {
    this.#bugs = undefined
    return this.#calls.stream('/etcdserverpb.Watch/Watch', {
      signal: this.#options.signal,
      needsLeader: true,
      // On a slow link, one response can take longer than `deadlineMs` to arrive.
      onData: () => this.#resetSilence(),
      ...(this.#mode.name === 'whole' && { receiveMaxBytes: maxResponseBytes }),
    })
  }

  /**
   * Ends when the span is complete or needs a new stream. It requests a response only after the
   * consumer has finished with the previous one, because both may be large.
   */
  async *#readStream(stream: CallStream): AsyncGenerator<readonly Change[], void, undefined> {
    const tracker = this.#tracker
    const messages = stream[Symbol.asyncIterator]()
    tracker.start(stream, { fragment: this.#mode.name === 'fragments' })
    while (!tracker.isDone) {
      const response = await this.#receive(messages)
      if (response === undefined) return
      const { rest } = response
      const needsLogin = rest.canceled && stream.reportFailure(cancellationStatus(rest))
      if (needsLogin) {
        this.#throwIfEnded()
        return
      }
      await this.#throwIfProxyCompacted(rest, messages)
      const from = tracker.completeRevision + 1
      const hasEvents = tracker.hasEvents(response)
      yield* this.#accept(response)
      // The time spent in the consumer does not count against the server.
      this.#resetSilence()
      const batch = {
        from,
        last: tracker.completeRevision,
        revision: Number(rest.header?.revision),
      }
      if (hasEvents && this.#bugs?.isGrpcProxy && this.#mergeGuard.needsRestart(batch)) return
    }
  }

  /** Returns the next response, or undefined if a new stream is needed. */
  async #receive(messages: Messages): Promise<BatchedWatchResponse | undefined> {
    const pending = messages.next()
    for (;;) {
      const received = await waitAtMost(pending, { clock: this.#calls.clock, ms: idleMs })
      if (received) return received.done ? undefined : parseWatchResponseInBatches(received.value)
      this.#throwIfEnded()
      const step = decideWhenIdle(this.#state, this.#silentMs)
      if (step.action === 'checkForEnd') this.#tracker.checkForEnd(step)
      if (step.action === 'checkCompaction')
        await this.#checkCompaction(this.#tracker.completeRevision)
      if (step.action === 'reopen') {
        this.#mode = step.mode
        return undefined
      }
    }
  }

  /** Advances the position, and yields the new changes of a response. */
  async *#accept(response: BatchedWatchResponse): AsyncGenerator<readonly Change[], void> {
    const tracker = this.#tracker
    const { canceled, header } = response.rest
    if (!canceled)
      this.#bugs ??= await fetchServerBugs(this.#calls, header?.member_id, this.#options)
    const { completeRevision } = tracker
    const hasEvents = tracker.hasEvents(response)
    if (hasEvents) await this.#checkCompaction(completeRevision)
    let changes = tracker.handleResponse(response)
    if (tracker.probeTarget !== undefined) probeTargets.set(this.#calls, tracker.probeTarget)
    if (tracker.isDone && !hasEvents) await this.#checkCompaction(completeRevision)
    if (this.#bugs?.isGrpcProxy || this.#mode.name === 'fragments') this.#span.onIndivisible?.()
    let batch = response
    // The first batch of a probe is all that the tracker needs.
    while (hasEvents && !tracker.isDone && batch.next !== undefined) {
      this.#span.onPartialResponse?.()
      yield* this.#deliver(changes)
      batch = batch.next()
      changes = tracker.handleResponse(batch)
    }
    yield* this.#deliver(changes)
  }

  *#deliver(changes: readonly Change[]): Generator<readonly Change[]> {
    this.#eventCount += changes.length
    if (changes.length > 0) yield changes
  }

  /** Returns when to open the next stream, or throws if the failure is final. */
  #recover(error: unknown, stream: CallStream | undefined): 'atOnce' | 'afterDelay' {
    const calls = this.#calls
    // The cluster may have been restored or compacted, so that the target's event is gone.
    probeTargets.delete(calls)
    const step = decideAfterFailure(this.#state, error)
    if (step.action === 'reopen') {
      this.#mode = step.mode
      return 'atOnce'
    }
    if (this.#options.signal.aborted) throw new ContextError('canceled', { cause: error })
    const retries =
      step.action === 'retryIfTransient' &&
      (stream?.reportFailure(error) || calls.recoverStream(error))
    if (!retries) throw calls.convertError(error)
    this.#throwIfEnded(error)
    return 'afterDelay'
  }

  async #checkCompaction(revision: number): Promise<void> {
    if (!this.#bugs?.hidesCompaction) return
    const position = { key: this.#span.range.key, revision: BigInt(revision) }
    await throwIfCompacted(this.#calls, position, this.#options)
  }

  /**
   * Until a compacted watch is canceled, etcd's gRPC proxy merges new watches of its range with it,
   * and they receive nothing. The caller may be about to create one.
   */
  async #throwIfProxyCompacted(response: WatchResponse, messages: Messages): Promise<void> {
    if (!this.#bugs?.isGrpcProxy || response.compact_revision === '0') return
    this.#tracker.cancel(response.watch_id)
    await waitAtMost(messages.next(), { clock: this.#calls.clock, ms: cancelTimeoutMs })
    throw cancellationError(response)
  }

  #throwIfEnded(cause?: unknown): void {
    const { signal, deadlineMs = Number.POSITIVE_INFINITY } = this.#options
    if (signal.aborted) throw new ContextError('canceled', { cause })
    if (this.#silentMs > deadlineMs) throw new ContextError('deadlineExceeded', { cause })
  }

  #resetSilence(): void {
    this.#lastDataAtMs = this.#calls.clock.now()
  }

  get #silentMs(): number {
    return this.#calls.clock.now() - this.#lastDataAtMs
  }

  get #state(): SpanState {
    return {
      mode: this.#mode,
      bugs: this.#bugs,
      isLastKnown: this.#span.isLastKnown === true,
      eventCount: this.#eventCount,
      completeRevision: this.#tracker.completeRevision,
      isDone: this.#tracker.isDone,
    }
  }
}
