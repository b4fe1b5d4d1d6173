// change-stream.ts: watches of all keys side by side on one stream, for whoever keeps account of
// every revision. Other than a watch (watch-stream.ts) it does not outlive its connection: the
// next one may lead to a cluster with another history, and only the caller can tell.
import { WatchRequest, type WatchResponse } from '../protocol/etcd/gen/rpc.js'
import { type ParsedWatchResponse, parseWatchResponse } from '../protocol/etcd/watch-response.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { Calls } from './calls.js'
import { CompactedError } from './errors.js'
import { openEnd } from './key-range.js'

export interface ChangeStreamOptions {
  signal?: AbortSignal | undefined
  /**
   * Large answers come in fragments. Without it they are refused above answerMaxBytes: etcd takes
   * a time that grows with the square of their number to cut an answer with very many events.
   */
  isFragmented: boolean
  answerMaxBytes: number
}

export interface ChangeStream {
  /** Begins a watch from a revision on. IDs are the caller's, from 1 on. */
  watch(id: number, from: number): void
  cancel(id: number): void
  /**
   * Those of all watches. Throws when the stream breaks or a watch is refused; CompactedError when
   * it begins with a revision that is gone.
   */
  answers(): AsyncGenerator<ParsedWatchResponse, void, undefined>
}

/** An answer was larger than the caller takes at once. */
export class LargeAnswerError extends Error {
  override readonly name = 'LargeAnswerError'
}

export function openChangeStream(
  calls: Calls,
  { signal, isFragmented, answerMaxBytes }: ChangeStreamOptions,
): ChangeStream {
  const limit = isFragmented ? {} : { receiveMaxBytes: answerMaxBytes }
  const stream = calls.stream('/etcdserverpb.Watch/Watch', { signal, needsLeader: true, ...limit })
  const send = (request: Parameters<typeof WatchRequest.fromPartial>[0]): void => {
    // Not awaited: it resolves when there is room, and a failure shows in the answers.
    stream.write(WatchRequest.encode(WatchRequest.fromPartial(request)).finish()).catch(() => {})
  }
  return {
    watch(id, from) {
      const allKeys = { key: openEnd, range_end: openEnd }
      const position = { watch_id: String(id), start_revision: String(from) }
      send({ create_request: { ...allKeys, ...position, fragment: isFragmented } })
    },
    cancel: (id) => send({ cancel_request: { watch_id: String(id) } }),
    async *answers() {
      try {
        for await (const message of stream) {
          const response = parseWatchResponse(message)
          throwIfCanceled(response.rest)
          yield response
        }
        throw new RpcError(Status.unavailable, 'the stream has ended')
      } catch (error) {
        if (!isFragmented && error instanceof RpcError && error.code === Status.resourceExhausted) {
          throw new LargeAnswerError('an answer is too large', { cause: error })
        }
        // Another member may serve, and another token may do.
        calls.switchAddress()
        await calls.renewToken(error)
        throw calls.convertError(error, { signal })
      } finally {
        stream.cancel()
      }
    },
  }
}

/** An end that was asked for has no reason. */
function throwIfCanceled(response: WatchResponse): void {
  const { canceled, compact_revision, cancel_reason } = response
  if (!canceled) return
  if (compact_revision !== '0') throw new CompactedError(Number(compact_revision))
  const [, details = cancel_reason] =
    /^rpc error: code = \w+ desc = (.*)$/s.exec(cancel_reason) ?? []
  if (details !== '') throw new RpcError(Status.unauthenticated, details)
}
