// This module serves a stream on which each request gets one response. The requests are handled
// concurrently, and the responses are sent in their order.
//
// A response can become stale while it waits for an earlier one: a client counts a TTL from its
// arrival. Its request is then handled again, so requests must be idempotent.
import type { Clock } from '../../platform/time/clock.js'
import type { ServerStream } from '../../protocol/grpc/server/server.js'

/** The limit of a stream's requests in progress. Further ones wait in the stream's own queue. */
export const pendingRequestsMax = 256

/**
 * How long a response may wait for its turn. This is well below the second in which a TTL is
 * measured, and above the usual jitter between concurrent requests to the leader.
 */
export const responseAgeMsMax = 250

interface Exchange {
  readonly request: Buffer
  response: Promise<Uint8Array>
  /** It is undefined while the request is being handled, and if that has failed. */
  readyAtMs: number | undefined
}

/** The first error of `respond` ends the call, after the responses to all earlier requests. */
export function respondInOrder(
  stream: Pick<ServerStream, 'write' | typeof Symbol.asyncIterator>,
  clock: Pick<Clock, 'now'>,
  respond: (request: Buffer) => Promise<Uint8Array>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const pending: Exchange[] = []
    let lastWrite = Promise.resolve()
    let hasFailed = false
    let isRefreshing = false

    function recordReadyTime(exchange: Exchange): void {
      exchange.response.then(() => {
        exchange.readyAtMs = clock.now()
      }, ignore) // `writeAfter` reports the error in its turn.
    }

    /** Replaces all waiting responses at once, because each would take a round trip in its turn. */
    function refresh(): void {
      isRefreshing = true
      for (const exchange of pending.filter(({ readyAtMs }) => readyAtMs !== undefined)) {
        exchange.readyAtMs = undefined
        exchange.response = respond(exchange.request)
        recordReadyTime(exchange)
      }
    }

    const isStale = ({ readyAtMs }: Exchange): boolean =>
      readyAtMs !== undefined && clock.now() - readyAtMs > responseAgeMsMax

    async function writeAfter(previousWrite: Promise<void>, exchange: Exchange) {
      await previousWrite
      if (hasFailed) return
      try {
        if (isStale(exchange)) refresh()
        await stream.write(await exchange.response)
      } catch (error) {
        hasFailed = true
        reject(error)
      }
      pending.shift()
      if (pending.length === 0) isRefreshing = false
    }

    async function readRequests() {
      try {
        for await (const request of stream) {
          // On a slow cluster, new responses would become stale behind each refresh, without end.
          if (isRefreshing) await lastWrite
          if (hasFailed) return
          const exchange = { request, response: respond(request), readyAtMs: undefined }
          recordReadyTime(exchange)
          lastWrite = writeAfter(lastWrite, exchange)
          if (pending.push(exchange) >= pendingRequestsMax) await lastWrite
        }
      } finally {
        await lastWrite
      }
    }

    readRequests().then(resolve, reject)
  })
}

function ignore(): void {}
