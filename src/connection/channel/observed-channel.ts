// This module wraps a gRPC channel so that every attempt of every call is reported: its endpoint,
// duration, sizes and outcome. A stream counts as one attempt and is reported when it ends.

import type { Clock } from '../../platform/time/clock.js'
import type { Channel, ClientStream } from '../../protocol/grpc/client/channel.js'
import { replaceCalls } from './replace-calls.js'

export type { Channel }

export interface CallAttempt {
  /** The gRPC method path, such as `/etcdserverpb.KV/Range`. */
  readonly path: string
  /** The encoded request, or the first message of a stream. */
  readonly request: Uint8Array
  /** The attempt number within its call, starting at 1. */
  readonly attempt: number
  /** The endpoint as host:port, or undefined if no connection was established. */
  readonly endpoint: string | undefined
  readonly durationMs: number
  readonly sentBytes: number
  readonly receivedBytes: number
  readonly error: unknown
}

type AttemptTraffic = Pick<CallAttempt, 'request' | 'sentBytes' | 'receivedBytes'>

/** Returns a channel that forwards to `channel` and calls `onAttempt` after each attempt. */
export function createObservedChannel(
  channel: Channel,
  { clock, onAttempt }: { clock: Clock; onAttempt(attempt: CallAttempt): void },
): Channel {
  const startAttempt = (path: string, attempt: number) => {
    const startedAt = clock.now()
    let endpoint: string | undefined
    return {
      onPeer(name: string): void {
        endpoint = name
      },
      end(traffic: AttemptTraffic, error?: unknown): void {
        onAttempt({
          path,
          attempt,
          endpoint,
          durationMs: clock.now() - startedAt,
          ...traffic,
          error,
        })
      },
    }
  }
  return replaceCalls(channel, {
    async unary(path, request, options = {}) {
      const { onPeer, end: finish } = startAttempt(path, options.attempt ?? 1)
      const sent = { request, sentBytes: request.length }
      try {
        const response = await channel.unary(path, request, { ...options, onPeer })
        finish({ ...sent, receivedBytes: response.length })
        return response
      } catch (error) {
        finish({ ...sent, receivedBytes: 0 }, error)
        throw error
      }
    },
    stream(path, options = {}) {
      const { onPeer, end: finish } = startAttempt(path, 1)
      // A stream that the client has ended, for example by closing the connection, has not failed.
      return new ObservedStream(channel.stream(path, { ...options, onPeer }), (traffic, error) =>
        finish(traffic, options.signal?.aborted ? undefined : error),
      )
    },
  })
}

class ObservedStream implements ClientStream {
  readonly #stream: ClientStream
  readonly #report: (traffic: AttemptTraffic, error?: unknown) => void
  #request: Uint8Array = Buffer.alloc(0)
  #sentBytes = 0
  #receivedBytes = 0
  #isReported = false

  constructor(stream: ClientStream, report: (traffic: AttemptTraffic, error?: unknown) => void) {
    this.#stream = stream
    this.#report = report
  }

  write(message: Uint8Array): Promise<void> {
    if (this.#sentBytes === 0) this.#request = message
    this.#sentBytes += message.length
    return this.#stream.write(message)
  }

  end(): void {
    this.#stream.end()
  }

  cancel(): void {
    this.#stream.cancel()
    this.#reportOnce()
  }

  expectResponse(): void {
    this.#stream.expectResponse()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer, void, undefined> {
    try {
      for await (const message of this.#stream) {
        this.#receivedBytes += message.length
        yield message
      }
      this.#reportOnce()
    } catch (error) {
      this.#reportOnce(error)
      throw error
    }
  }

  #reportOnce(error?: unknown): void {
    if (this.#isReported) return
    this.#isReported = true
    const [request, sentBytes] = [this.#request, this.#sentBytes]
    this.#report({ request, sentBytes, receivedBytes: this.#receivedBytes }, error)
  }
}
