// This module ends HTTP requests that make no progress. The SDK's `socketTimeout` cannot do that in
// the single executable: there it ends slow uploads and misses stalled ones.
import { addAbortSignal, Readable } from 'node:stream'
import type { NodeHttpHandler } from '@smithy/node-http-handler'
import type { Clock, Timer } from '../../platform/time/clock.js'

export type RequestHandler = Pick<NodeHttpHandler, 'handle'>

/** A larger request body is written in slices of this size, each of which counts as progress. */
const sliceBytes = 64 * 1024

/**
 * Socket buffers can hold megabytes, whose progress cannot be observed. After the last slice, they
 * are therefore given the time that the body needs at this speed.
 */
const drainBytesPerMs = 50

export const stallCode = 'Stalled'

export const stallError = (): Error =>
  Object.assign(new Error('the connection stalled'), { code: stallCode })

/**
 * Wraps a handler so that a request fails if it neither sends nor receives anything for
 * `timeoutMs`. It resolves when the whole response has arrived, with the body as a Buffer.
 */
export function withStallTimeout(
  handler: RequestHandler,
  { clock, timeoutMs }: { clock: Clock; timeoutMs: number },
): RequestHandler {
  return {
    async handle(request) {
      const abortController = new AbortController()
      let timer: Timer | undefined
      const restartTimer = (extraMs = 0): void => {
        timer?.cancel()
        timer = clock.after(timeoutMs + extraMs, () => abortController.abort())
      }
      function* slicesOf(bytes: Uint8Array): Generator<Uint8Array> {
        for (let offset = 0; offset < bytes.length; offset += sliceBytes) {
          restartTimer()
          yield bytes.subarray(offset, offset + sliceBytes)
        }
        restartTimer(bytes.length / drainBytesPerMs)
      }
      const isLarge = request.body instanceof Uint8Array && request.body.length > sliceBytes
      const body = isLarge ? Readable.from(slicesOf(request.body), { highWaterMark: 1 }) : undefined
      const outgoing = body === undefined ? request : Object.assign(request.clone(), { body })
      restartTimer()
      try {
        const { response } = await handler.handle(outgoing, { abortSignal: abortController.signal })
        const chunks: Buffer[] = []
        for await (const chunk of addAbortSignal<Readable>(abortController.signal, response.body)) {
          restartTimer()
          chunks.push(chunk)
        }
        return { response: Object.assign(response, { body: Buffer.concat(chunks) }) }
      } catch (error) {
        throw abortController.signal.aborted ? stallError() : error
      } finally {
        timer?.cancel()
      }
    },
  }
}
