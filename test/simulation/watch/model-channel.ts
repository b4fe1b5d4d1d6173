// This module replaces the gRPC client in the bundle of the simulation. A `ModelChannel` is one
// client's network connection to a `ModelCluster`, with a delay, and it can be cut.
import type { Clock } from '../../../src/platform/time/clock.js'
import type {
  CallOptions,
  Channel,
  ChannelOptions,
  ClientStream,
} from '../../../src/protocol/grpc/client/channel.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { type ModelCluster, ModelWatchStream, type Traffic } from './model-cluster.js'

export { DialError } from '../../../src/protocol/grpc/client/dial-error.js'

/** The channels that the consumers can open, by the host of their endpoint. */
export const channelsByHost = new Map<string, Partial<Channel>>()

export const openChannel = ({ addresses: [address] }: ChannelOptions) =>
  channelsByHost.get('host' in address ? address.host : '')

export interface NetworkDeps {
  readonly cluster: ModelCluster
  readonly clock: Clock
  readonly random: (limit: number) => number
}

const pollMs = 25

export class ModelChannel implements Channel {
  readonly lastConnectError = undefined
  disconnectCount = 0
  readonly #deps: NetworkDeps
  readonly #traffic: Traffic
  readonly #delayMs: number
  readonly #streams = new Set<ModelWatchStream>()
  /** The functions that fail the calls in progress. */
  readonly #calls = new Set<(error: RpcError) => void>()
  #member: number
  #reachableAtMs = 0
  #isClosed = false

  constructor(deps: NetworkDeps, traffic: Traffic) {
    this.#deps = deps
    this.#traffic = traffic
    this.#delayMs = [1, 10, 40][deps.random(3)]
    this.#member = deps.random(2)
  }

  /** Drops the connection. The next one is possible after `outageMs`, and may be to any member. */
  cut(outageMs: number): void {
    this.disconnectCount++
    this.#member = this.#deps.random(2)
    this.#reachableAtMs = Math.max(this.#reachableAtMs, this.#deps.clock.now() + outageMs)
    for (const fail of [...this.#calls]) fail(new RpcError(Status.unavailable, 'connection reset'))
  }

  advanceWatches(options: { notifies: boolean }): void {
    for (const stream of this.#streams) stream.advance(options)
  }

  switchAddress(): void {}

  readonly close = async (): Promise<void> => {
    this.#isClosed = true
    for (const fail of [...this.#calls]) fail(canceled())
  }

  unary(path: string, request: Uint8Array, options: CallOptions = {}): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const call = this.#startCall(options, reject)
      const serve = (): void => {
        try {
          const response = this.#deps.cluster.serve(this.#member, path, request, call.traffic)
          if (response === undefined) call.transmit(serve, pollMs)
          else call.transmit(() => call.end(() => resolve(response)))
        } catch (error) {
          call.transmit(() => call.end(() => reject(error)))
        }
      }
      call.whenConnected(() => call.transmit(serve))
    })
  }

  stream(path: string, options: CallOptions = {}): ClientStream {
    const received: Buffer[] = []
    const unsent: Uint8Array[] = []
    let server: ModelWatchStream | undefined
    let failure: RpcError | undefined
    let wake = (): void => {}
    const call = this.#startCall(options, (error) => {
      failure = error
      if (server) this.#streams.delete(server)
      wake()
    })
    const flush = (): void => {
      for (const message of server ? unsent.splice(0) : [])
        call.transmit(() => server?.receive(message))
    }
    const receive = (message: Buffer): void => {
      received.push(message)
      wake()
    }
    call.whenConnected(() => {
      if (!path.endsWith('/Watch')) return call.fail(new RpcError(Status.unimplemented, path))
      server = new ModelWatchStream(this.#deps.cluster, this.#member, call.traffic, (message) =>
        call.transmit(() => receive(message)),
      )
      this.#streams.add(server)
      flush()
    })
    return {
      async write(message) {
        unsent.push(message)
        flush()
      },
      end() {},
      expectResponse() {},
      cancel: () => call.fail(canceled()),
      async *[Symbol.asyncIterator]() {
        for (;;) {
          if (received.length > 0) yield* received.splice(0)
          else if (failure) throw failure
          else await new Promise<void>((resolve) => (wake = resolve))
        }
      },
    }
  }

  #startCall({ deadlineMs, signal }: CallOptions, onFailure: (error: RpcError) => void) {
    const { clock, cluster } = this.#deps
    let hasEnded = false
    const end = (report: () => void): void => {
      if (hasEnded) return
      hasEnded = true
      this.#calls.delete(fail)
      signal?.removeEventListener('abort', cancel)
      report()
    }
    const fail = (error: RpcError): void => end(() => onFailure(error))
    const cancel = (): void => fail(canceled())
    const transmit = (deliver: () => void, ms = this.#delayMs): void =>
      void clock.after(ms, () => hasEnded || deliver())
    const whenConnected = (send: () => void): void => {
      if (this.#isClosed || signal?.aborted) cancel()
      else if (!cluster.isUp || clock.now() < this.#reachableAtMs)
        transmit(() => whenConnected(send), 4 * pollMs)
      else {
        this.#calls.add(fail)
        send()
      }
    }
    signal?.addEventListener('abort', cancel)
    if (deadlineMs !== undefined)
      transmit(() => fail(new RpcError(Status.deadlineExceeded, 'deadline exceeded')), deadlineMs)
    // A response that is lost with its connection is not recorded.
    const traffic: Traffic = {
      onListing: (page) => transmit(() => this.#traffic.onListing(page)),
      onWatch: (watch) => transmit(() => this.#traffic.onWatch(watch)),
      onEvents: (history, events) => transmit(() => this.#traffic.onEvents(history, events)),
    }
    return { end, fail, transmit, whenConnected, traffic }
  }
}

const canceled = (): RpcError => new RpcError(Status.canceled, 'canceled')
