// `RpcClient` makes etcd calls on one connection, for the loads that `RawClient` cannot generate:
// large requests, watches, and requests that depend on earlier responses. It has no retries, so
// that every failure of a server is seen.
import * as rpc from '../../src/protocol/etcd/gen/rpc.js'
import { parseWatchResponse } from '../../src/protocol/etcd/watch-response.js'
import type { Channel, ClientStream } from '../../src/protocol/grpc/client/channel.js'
import { openPlainChannel } from '../../test/support/network/open-plain-channel.js'

const encode = <T>(codec: rpc.MessageFns<T>, fields: rpc.DeepPartial<T>): Uint8Array =>
  codec.encode(codec.fromPartial(fields)).finish()

export class RpcClient {
  readonly #channel: Channel

  constructor(port: number) {
    this.#channel = openPlainChannel(port)
  }

  readonly put = this.#method('KV/Put', rpc.PutRequest, rpc.PutResponse)
  readonly range = this.#method('KV/Range', rpc.RangeRequest, rpc.RangeResponse)
  readonly txn = this.#method('KV/Txn', rpc.TxnRequest, rpc.TxnResponse)
  readonly compact = this.#method('KV/Compact', rpc.CompactionRequest, rpc.CompactionResponse)
  readonly grant = this.#method('Lease/LeaseGrant', rpc.LeaseGrantRequest, rpc.LeaseGrantResponse)
  readonly status = this.#method('Maintenance/Status', rpc.StatusRequest, rpc.StatusResponse)

  /** Renews a lease on a stream of its own. */
  async keepAliveOnce(leaseId: string): Promise<void> {
    const request = encode(rpc.LeaseKeepAliveRequest, { ID: leaseId })
    const response = await this.#channel.unary('/etcdserverpb.Lease/LeaseKeepAlive', request)
    const { TTL } = rpc.LeaseKeepAliveResponse.decode(response)
    if (TTL === '0') throw new Error(`lease ${leaseId} has expired`)
  }

  /** Opens a watch stream, which reports the number of events in each response to `onEvents`. */
  openWatchStream(onEvents: (count: number) => void): WatchClient {
    return new WatchClient(this.#channel.stream('/etcdserverpb.Watch/Watch'), onEvents)
  }

  close(): Promise<void> {
    return this.#channel.close()
  }

  #method<Request, Response>(
    name: string,
    request: rpc.MessageFns<Request>,
    response: rpc.MessageFns<Response>,
  ): (fields: rpc.DeepPartial<Request>) => Promise<Response> {
    const path = `/etcdserverpb.${name}`
    return async (fields) =>
      response.decode(await this.#channel.unary(path, encode(request, fields)))
  }
}

export class WatchClient {
  /** Rejects when the stream ends or the server cancels one of its watchers. */
  readonly failed: Promise<never>
  readonly #stream: ClientStream
  #onCreated: (() => void) | undefined

  constructor(stream: ClientStream, onEvents: (count: number) => void) {
    this.#stream = stream
    this.failed = this.#receive(onEvents)
    this.failed.catch(() => {}) // Closing the connection at the end of a load is no failure.
  }

  /** Creates a watcher. Await it before creating the next one, as Go's client does. */
  async create(request: rpc.DeepPartial<rpc.WatchCreateRequest>): Promise<void> {
    const created = new Promise<void>((resolve) => {
      this.#onCreated = resolve
    })
    await this.#stream.write(encode(rpc.WatchRequest, { create_request: request }))
    await Promise.race([created, this.failed])
  }

  async #receive(onEvents: (count: number) => void): Promise<never> {
    for await (const message of this.#stream) {
      const { rest, changes } = parseWatchResponse(message)
      if (rest.canceled) throw new Error(`a watcher was canceled: ${JSON.stringify(rest)}`)
      if (rest.created) this.#onCreated?.()
      else onEvents(changes.length)
    }
    throw new Error('the server ended a watch stream')
  }
}

/** A fixed number of connections, which are distributed over the members at `ports`. */
export class RpcClients implements AsyncDisposable {
  readonly #clients: readonly RpcClient[]

  constructor(ports: readonly number[], count: number) {
    this.#clients = Array.from({ length: count }, (_, i) => new RpcClient(cycle(ports, i)))
  }

  at(index: number): RpcClient {
    return cycle(this.#clients, index)
  }

  /** Calls `send` for each index below `total`, with `inFlight` calls running at a time. */
  async repeat(
    { total, inFlight }: { total: number; inFlight: number },
    send: (client: RpcClient, index: number) => Promise<unknown>,
  ): Promise<void> {
    let nextIndex = 0
    const work = async (client: RpcClient) => {
      while (nextIndex < total) await send(client, nextIndex++)
    }
    await Promise.all(Array.from({ length: inFlight }, (_, i) => work(this.at(i))))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()))
  }
}

/** Counts watch events, so that a load can wait until all that it caused have arrived. */
export class EventCounter {
  #count = 0
  #waiter: { total: number; resolve(): void } | undefined

  readonly add = (count: number): void => {
    this.#count += count
    if (this.#waiter !== undefined && this.#count >= this.#waiter.total) this.#waiter.resolve()
  }

  /** Resolves when exactly `total` events have arrived, and rejects if there are more. */
  async waitFor(total: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#waiter = { total, resolve }
      this.add(0)
    })
    if (this.#count > total) throw new Error(`expected ${total} events, got ${this.#count}`)
  }
}

/** Returns the item at `index`, continuing at the start of the list after its end. */
export function cycle<T>(items: readonly T[], index: number): T {
  const item = items[index % items.length]
  if (item === undefined) throw new RangeError('the list is empty')
  return item
}
