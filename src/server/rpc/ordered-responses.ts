// This module serves a stream on which each request gets one response. The requests are handled
// concurrently, and the responses are sent in their order.
import type { ServerStream } from '../../protocol/grpc/server/server.js'

/** The limit of a stream's requests in progress. Further ones wait in the stream's own queue. */
export const pendingRequestsMax = 256

/** The first error of `respond` ends the call, after the responses to all earlier requests. */
export function respondInOrder(
  stream: Pick<ServerStream, 'write' | typeof Symbol.asyncIterator>,
  respond: (request: Buffer) => Promise<Uint8Array>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let lastWrite = Promise.resolve()
    let pendingCount = 0
    let hasFailed = false

    async function writeAfter(previousWrite: Promise<void>, response: Promise<Uint8Array>) {
      await previousWrite
      try {
        if (!hasFailed) await stream.write(await response)
      } catch (error) {
        hasFailed = true
        reject(error)
      }
      pendingCount--
    }

    async function readRequests() {
      try {
        for await (const request of stream) {
          if (hasFailed) return
          const response = respond(request)
          response.catch(ignore) // `writeAfter` reports the error in its turn.
          lastWrite = writeAfter(lastWrite, response)
          if (++pendingCount >= pendingRequestsMax) await lastWrite
        }
      } finally {
        await lastWrite
      }
    }

    readRequests().then(resolve, reject)
  })
}

function ignore(): void {}
