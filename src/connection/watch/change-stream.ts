// This module runs several watches of all keys on one gRPC stream, and ends when that stream does.
// docs/internals/watch.md compares it with the other readers of events.
import { OperatingError } from '../../platform/operating-error.js'
import type { WatchResponse } from '../../protocol/etcd/gen/rpc.js'
import { openEnd } from '../../protocol/etcd/key-order.js'
import { type ParsedWatchResponse, parseWatchResponse } from '../../protocol/etcd/watch-response.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { CallOptions, CallStream, Calls } from '../contracts/calls.js'
import type { ChangeStream, ChangeStreamOptions, ServerBugs } from '../contracts/watch.js'
import { CompactedError, cancellationStatus } from '../errors.js'
import { WatchRequests } from './stream/watch-requests.js'
import { throwIfCompacted } from './workarounds/compaction-check.js'
import { MergeGuard } from './workarounds/merge-guard.js'
import { fetchServerBugs } from './workarounds/server-bugs.js'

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
  const watches = new ChangeWatches(calls, stream, { isFragmented, signal: controller.signal })
  return {
    watch: (id, from) => watches.add(id, from),
    cancel: (id) => watches.remove(id),
    get isGrpcProxy() {
      return watches.isGrpcProxy
    },
    async *answers() {
      try {
        for await (const message of stream) {
          const response = parseWatchResponse(message)
          throwIfCanceled(response.rest)
          const watch = watches.find(response.rest)
          if (watch === undefined) continue
          await watches.accept(watch, response)
          response.rest.watch_id = String(watch.id)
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

interface ChangeWatch {
  /** The ID that the caller has chosen. */
  readonly id: number
  /** The ID on the stream, or undefined until the server has created the watch. */
  serverId?: string | undefined
  nextRevision: number
  /** Whether the server had already passed `nextRevision` at the last response. */
  isBehind: boolean
}

/** The watches of one stream. Those that catch up are protected from the server's bugs. */
class ChangeWatches {
  readonly #calls: Calls
  readonly #options: CallOptions
  readonly #requests: WatchRequests<ChangeWatch>
  readonly #watches = new Map<number, ChangeWatch>()
  readonly #runningWatches = new Map<string, ChangeWatch>()
  readonly #mergeGuard = new MergeGuard()
  #bugs: ServerBugs | undefined

  constructor(
    calls: Calls,
    stream: CallStream,
    { isFragmented, signal }: { isFragmented: boolean; signal: AbortSignal },
  ) {
    this.#calls = calls
    this.#options = { signal, deadlineMs: checkTimeoutMs }
    const request = { key: openEnd, range_end: openEnd, fragment: isFragmented }
    this.#requests = new WatchRequests(({ nextRevision }) => {
      return { ...request, start_revision: String(nextRevision) }
    })
    this.#requests.setStream(stream)
  }

  get isGrpcProxy(): boolean | undefined {
    return this.#bugs && this.#bugs.isGrpcProxy === true
  }

  add(id: number, from: number): void {
    const watch = { id, nextRevision: from, isBehind: false }
    this.#watches.set(id, watch)
    this.#requests.create(watch)
  }

  remove(id: number): void {
    const serverId = this.#watches.get(id)?.serverId
    this.#watches.delete(id)
    if (serverId !== undefined && this.#runningWatches.delete(serverId))
      this.#requests.cancel(serverId)
  }

  /** Returns the watch to which a response belongs, unless it has been removed. */
  find(response: WatchResponse): ChangeWatch | undefined {
    const { watch_id: serverId } = response
    if (response.created) {
      this.#requests.receiveCreated(response, (watch) => {
        if (watch !== undefined && this.#watches.get(watch.id) === watch) {
          watch.serverId = serverId
          this.#runningWatches.set(serverId, watch)
        } else this.#requests.cancel(serverId)
      })
    }
    return this.#runningWatches.get(serverId)
  }

  /**
   * Advances the position of a watch. Throws a CompactedError if the server may have omitted
   * changes from the response, which is the case if the revision before them cannot be read.
   */
  async accept(watch: ChangeWatch, { rest, changes }: ParsedWatchResponse): Promise<void> {
    const revision = Number(rest.header?.revision)
    const { nextRevision: from, isBehind: wasBehind } = watch
    const last = changes.at(-1)?.revision
    if (last !== undefined) watch.nextRevision = rest.fragment ? last : last + 1
    watch.isBehind = watch.nextRevision <= revision
    const isCatchingUp = last === undefined ? watch.isBehind : wasBehind || from < revision
    if (!isCatchingUp) return
    this.#bugs ??= await fetchServerBugs(this.#calls, rest.header?.member_id, this.#options)
    if (this.#bugs.hidesCompaction) {
      const position = { key: openEnd, revision: BigInt(from - 1) }
      await throwIfCompacted(this.#calls, position, this.#options)
    }
    if (last === undefined || !this.#bugs.isGrpcProxy) return
    if (!this.#mergeGuard.needsRestart({ from, last, revision })) return
    this.remove(watch.id)
    this.add(watch.id, watch.nextRevision)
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
