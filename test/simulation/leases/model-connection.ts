// This module connects a simulated machine to a `ModelServer`. Leases are renewed by the real
// connection on a simulated channel, and the other calls go directly to the model.
import { type Connection, connect } from '../../../src/connection/connect.js'
import type { WatchCreate } from '../../../src/connection/connection.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import type { Random } from '../../../src/platform/random.js'
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  type TxnRequest,
  type WatchResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import type { Channel } from '../../../src/protocol/grpc/client/channel.js'
import type { ClientStream } from '../../../src/protocol/grpc/client/client-stream.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { allAbilities } from '../../support/all-abilities.js'
import { defaults } from '../../support/clients/connecting.js'
import type { VirtualTime } from '../virtual-time.js'
import type { Machine } from './machine.js'
import type { ModelServer } from './model-server.js'

/** A network that delays packets, also for the length of an outage, and keeps their order. */
export class Network {
  outageEndsAtMs = 0
  readonly latencyMs: number
  readonly #time: VirtualTime
  readonly #machine: Machine
  readonly #arrived: (() => void)[] = []

  constructor(time: VirtualTime, machine: Machine, latencyMs: number) {
    this.#time = time
    this.#machine = machine
    this.latencyMs = latencyMs
  }

  toServer(callback: () => void): void {
    this.#time.after(Math.max(0, this.outageEndsAtMs - this.#time.now) + this.latencyMs, callback)
  }

  toClient(callback: () => void): void {
    this.toServer(() => {
      this.#arrived.push(callback)
      this.#machine.receive(() => this.#arrived.shift()?.())
    })
  }
}

/** The messages that have arrived on a stream. */
class Inbox<T> {
  readonly #messages: T[] = []
  #end: { error: Error | undefined } | undefined
  #wake = (): void => {}

  push(message: T): void {
    this.#messages.push(message)
    this.#wake()
  }

  end(error?: Error): void {
    this.#end ??= { error }
    this.#wake()
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T> {
    while (this.#end === undefined) {
      const message = this.#messages.shift()
      if (message !== undefined) yield message
      else {
        await new Promise<void>((wake) => {
          this.#wake = wake
        })
      }
    }
    if (this.#end.error !== undefined) throw this.#end.error
  }
}

function openKeepAliveStream(server: ModelServer, network: Network): ClientStream {
  const inbox = new Inbox<Buffer>()
  return {
    [Symbol.asyncIterator]: () => inbox[Symbol.asyncIterator](),
    async write(message) {
      network.toServer(() => {
        const renewal = server.renew(LeaseKeepAliveRequest.decode(message).ID)
        const bytes = LeaseKeepAliveResponse.encode(LeaseKeepAliveResponse.fromPartial(renewal))
        network.toClient(() => inbox.push(Buffer.from(bytes.finish())))
      })
    },
    end() {},
    cancel: () => inbox.end(new RpcError(Status.canceled, 'canceled')),
    expectResponse() {},
  }
}

interface ModelConnectionDeps {
  server: ModelServer
  network: Network
  machine: Machine
  random: Random
  /** Called when the client sends the revocation of a lease. */
  onRevoke(): void
}

type CallOptions = { signal?: AbortSignal }

export async function connectToModel(deps: ModelConnectionDeps): Promise<Connection> {
  const { server, network, machine: clock, random } = deps
  const wrapChannel = (channel: Channel): Channel => {
    // Its attempts to connect would draw random numbers at times that the seed does not determine.
    void channel.close()
    return {
      unary: (path) => Promise.reject(new TypeError(`${path} is not simulated`)),
      stream: () => openKeepAliveStream(server, network),
      lastConnectError: undefined,
      disconnectCount: 0,
      switchAddress() {},
      close: async () => {},
    }
  }
  const real = await connect(
    { ...defaults, endpoints: ['127.0.0.1:1'] },
    { clock, random, wrapChannel },
  )
  const call =
    <Request, Response>(execute: (request: Request) => Response) =>
    (request: Request, { signal }: CallOptions = {}) =>
      new Promise<Response>((resolve, reject) => {
        const cancel = () => reject(new ContextError('canceled'))
        if (signal?.aborted) return cancel()
        signal?.addEventListener('abort', cancel)
        network.toServer(() => {
          const response = execute(request)
          network.toClient(() => {
            signal?.removeEventListener('abort', cancel)
            if (response instanceof Error) reject(response)
            else resolve(response)
          })
        })
      })
  const txn = (request: TxnRequest) => {
    const lease = request.success[0]?.request_put?.lease ?? '0'
    return server.hasLease(lease) ? server.txn(request) : new EtcdError('leaseNotFound')
  }
  const revoke = call(({ ID }: { ID: string }) => server.revoke(ID))
  const model = {
    abilities: allAbilities,
    kv: {
      range: call(server.range.bind(server)),
      txn: call(txn),
      deleteRange: call(({ key }: { key: Buffer }) => server.delete(key)),
    },
    lease: {
      leaseGrant: call(({ TTL }: { TTL: string }) => server.grant(TTL)),
      leaseTimeToLive: call(({ ID }: { ID: string }) => ({
        TTL: server.hasLease(ID) ? '1' : '-1',
      })),
      leaseRevoke(request: { ID: string }) {
        deps.onRevoke()
        return revoke(request)
      },
    },
    watch({ key, start_revision }: WatchCreate, { signal }: CallOptions) {
      const inbox = new Inbox<WatchResponse>()
      const send = (response: WatchResponse): void => {
        const isNew = Number(response.header?.revision) >= Number(start_revision)
        if (isNew && response.events[0]?.kv?.key.equals(key))
          network.toClient(() => inbox.push(response))
      }
      network.toServer(() => {
        server.history.forEach(send)
        server.watchers.add(send)
      })
      if (signal?.aborted) inbox.end()
      signal?.addEventListener('abort', () => inbox.end())
      return inbox
    },
  }
  // The model has only the methods that locks, elections and registrations call.
  return { ...real, ...model } as unknown as Connection
}
