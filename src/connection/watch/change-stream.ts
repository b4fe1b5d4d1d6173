// This module runs several watches of all keys on one gRPC stream, for callers such as the backup
// agent that must account for every revision. Unlike `Connection.watch`, it does not reconnect: the
// next connection may reach a cluster with a different history, which only the caller can detect.
import { OperatingError } from '../../platform/operating-error.js'
import { WatchRequest, type WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { type ParsedWatchResponse, parseWatchResponse } from '../../protocol/etcd/watch-response.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { CallOptions, Calls } from '../calls.js'
import { CompactedError, cancellationStatus } from '../errors.js'
import { openEnd } from '../key-range.js'
import { throwIfCompacted } from './compaction-check.js'
import { fetchServerBugs, type ServerBugs } from './server-bugs.js'

export interface ChangeStreamOptions {
  signal?: AbortSignal | undefined
  /**
   * Lets the server split large responses into fragments. Otherwise a response above
   * `answerMaxBytes` ends the stream with a `LargeAnswerError`. Use it only when needed, because
   * etcd's fragmenting takes quadratic time in the number of events.
   */
  isFragmented: boolean
  /** The size limit of one watch response. It is ignored if `isFragmented` is set. */
  answerMaxBytes: number
}

/** One gRPC stream that carries any number of watches, each of which covers all keys. */
export interface ChangeStream {
  /** Starts a watch at revision `from`. The caller chooses the IDs, starting at 1. */
  watch(id: number, from: number): void
  cancel(id: number): void
  /**
   * Yields the responses of all watches. Throws if the stream breaks or a watch is rejected, with a
   * CompactedError if its start revision has been compacted.
   */
  answers(): AsyncGenerator<ParsedWatchResponse, void, undefined>
}

/** Thrown when an unfragmented response exceeds `answerMaxBytes`. */
export class LargeAnswerError extends OperatingError {
  readonly code = 'responseTooLarge'
}

/** Opens the stream. The caller must iterate `answers()`, whose end releases it. */
export async function openChangeStream(
  calls: Calls,
  { signal, isFragmented, answerMaxBytes }: ChangeStreamOptions,
): Promise<ChangeStream> {
  const limit = isFragmented ? {} : { receiveMaxBytes: answerMaxBytes }
  const controller = calls.createController(signal)
  const options = { signal: controller.signal, needsLeader: true, ...limit }
  const stream = await calls.stream('/etcdserverpb.Watch/Watch', options).catch((error) => {
    controller.abort()
    throw calls.convertError(error, { signal })
  })
  const send = (request: Parameters<typeof WatchRequest.fromPartial>[0]): void => {
    // The write is not awaited: it only waits for buffer space, and a failure surfaces in the
    // responses.
    stream.write(WatchRequest.encode(WatchRequest.fromPartial(request)).finish()).catch(() => {})
  }
  const guard = new CatchUpGuard(calls, controller.signal)
  return {
    watch(id, from) {
      guard.add(String(id), from)
      const allKeys = { key: openEnd, range_end: openEnd }
      const position = { watch_id: String(id), start_revision: String(from) }
      send({ create_request: { ...allKeys, ...position, fragment: isFragmented } })
    },
    cancel(id) {
      guard.remove(String(id))
      send({ cancel_request: { watch_id: String(id) } })
    },
    async *answers() {
      try {
        for await (const message of stream) {
          const response = parseWatchResponse(message)
          throwIfCanceled(response.rest)
          if (guard.isCatchingUp(response)) await guard.check(response)
          yield response
        }
        throw new RpcError(Status.unavailable, 'the stream has ended')
      } catch (error) {
        if (!isFragmented && error instanceof RpcError && error.code === Status.resourceExhausted) {
          throw new LargeAnswerError('a watch response is too large', { cause: error })
        }
        // Prepare for the caller's next stream, which may succeed with another member or a new
        // token.
        calls.switchAddress(error)
        stream.reportFailure(error)
        throw calls.convertError(error, { signal })
      } finally {
        stream.cancel()
        controller.abort()
      }
    },
  }
}

const checkTimeoutMs = 10_000

/**
 * Protects the watches that catch up from the bug `hidesCompaction`: their events are accepted only
 * if the revision before them can still be read.
 */
class CatchUpGuard {
  readonly #calls: Calls
  readonly #options: CallOptions
  /** The next revision of each watch, and whether the server had already passed it. */
  readonly #positions = new Map<string, { nextRevision: number; isBehind: boolean }>()
  #bugs: ServerBugs | undefined
  #checkedRevision = 0

  constructor(calls: Calls, signal: AbortSignal) {
    this.#calls = calls
    this.#options = { signal, deadlineMs: checkTimeoutMs }
  }

  add(id: string, from: number): void {
    this.#positions.set(id, { nextRevision: from, isBehind: false })
  }

  remove(id: string): void {
    this.#positions.delete(id)
  }

  /** Records a response, and returns whether it must be passed to `check`. */
  isCatchingUp({ rest, changes }: ParsedWatchResponse): boolean {
    const position = this.#positions.get(rest.watch_id)
    if (position === undefined || this.#bugs?.hidesCompaction === false) return false
    const revision = Number(rest.header?.revision)
    const { nextRevision, isBehind } = position
    this.#checkedRevision = nextRevision - 1
    const last = changes.at(-1)?.revision
    if (last !== undefined) position.nextRevision = rest.fragment ? last : last + 1
    position.isBehind = position.nextRevision <= revision
    return last === undefined ? position.isBehind : isBehind || nextRevision < revision
  }

  /** Throws a CompactedError if the server may have omitted changes from the response. */
  async check({ rest }: ParsedWatchResponse): Promise<void> {
    this.#bugs ??= await fetchServerBugs(this.#calls, rest.header?.member_id, this.#options)
    if (!this.#bugs.hidesCompaction) return
    const position = { key: openEnd, revision: BigInt(this.#checkedRevision) }
    await throwIfCompacted(this.#calls, position, this.#options)
  }
}

/**
 * Throws if the server canceled a watch. A cancellation that the client requested has no reason and
 * is ignored.
 */
function throwIfCanceled(response: WatchResponse): void {
  const { canceled, compact_revision, cancel_reason } = response
  if (!canceled) return
  if (compact_revision !== '0') throw new CompactedError(Number(compact_revision))
  if (cancel_reason !== '') throw cancellationStatus(response)
}
