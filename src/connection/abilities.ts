// This module knows what the server of a connection supports. etcd supports everything. kine, which
// offers the etcd API on an SQL database for k3s, implements little more than Kubernetes uses.
//
// Every request passes through `adaptChannel`. The first response that has a cluster or member ID
// shows that the server is etcd, and from then on calls pass straight through. `identify-server.ts`
// is loaded only while that is open: for a response without the IDs, a rejection, a transaction, or
// a caller that needs to know before any response has arrived.

import type { Channel, ClientStream } from '../protocol/grpc/client/channel.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import { replaceCalls } from './channel/replace-calls.js'
import type { Abilities } from './contracts/abilities.js'
import type { CallOptions, Calls } from './contracts/calls.js'
import { isUnnamedRejection } from './failure-rules.js'
import type { Call } from './kine/identify-server.js'
import { type KnownServer, observe } from './kine/known-server.js'

const load = () => import('./kine/identify-server.js')
const identifyBeforeTxn = async (server: KnownServer, call: Call) =>
  (await load()).identifyBeforeTxn(server, call)
const identifyIfMisread = async (server: KnownServer, call: Call) =>
  (await load()).identifyIfMisread(server, call)
const identifyIfLacking = async (server: KnownServer, call: Call) =>
  (await load()).identifyIfLacking(server, call)

/** `server` is undefined if no endpoint is a valid address, so that every request will fail. */
export function createAbilities(server: KnownServer | undefined, calls: Calls): Abilities {
  const findKine = async (options: CallOptions = {}) =>
    !server || server.isEtcd ? undefined : (await load()).identify(server, options, calls)
  return {
    has: async (ability, options) => (await findKine(options))?.has(ability) ?? true,
    require: async (ability, options) => (await findKine(options))?.require(ability),
    get internalKey() {
      return server?.kine?.internalKey
    },
  }
}

/** Returns a channel that adapts requests to kine, and names kine when it rejects one. */
export function adaptChannel(server: KnownServer): Channel {
  const { channel } = server
  return replaceCalls(channel, {
    unary: (path, request, options = {}) =>
      server.isEtcd
        ? channel.unary(path, request, options)
        : adaptUnary(server, { path, request, options }),
    stream(path, options = {}) {
      const stream = channel.stream(path, options)
      return server.isEtcd ? stream : adaptStream(server, stream, { path, options })
    },
  })
}

async function adaptUnary(server: KnownServer, call: Call): Promise<Buffer> {
  const send = (path: string, request: Uint8Array) =>
    server.channel.unary(path, request, call.options)
  // A write cannot be corrected after its response has shown that the server is kine.
  if (call.path.endsWith('/Txn')) await identifyBeforeTxn(server, call)
  let { kine } = server
  if (kine === undefined) {
    try {
      const response = await send(call.path, call.request)
      if (!observe(server, response)) kine = await identifyIfMisread(server, call)
      if (kine === undefined) return response
    } catch (error) {
      if (isUnnamedRejection(error)) kine = await identifyIfLacking(server, call)
      if (kine === undefined) throw error
    }
  }
  // The request is new, or a read, or was rejected, so it is safe to send it now.
  const response = await kine.call(send, call.path, call.request)
  observe(server, response)
  return response
}

function adaptStream(
  server: KnownServer,
  stream: ClientStream,
  call: Omit<Call, 'request'>,
): ClientStream {
  /** The requests whose responses cannot be trusted until the server has been identified. */
  const unadapted: Call[] = []
  let last: Call = { ...call, request: Buffer.alloc(0) }
  let failure: unknown
  const fail = (error: unknown): void => {
    failure = error
    stream.cancel()
  }
  async function next(messages: AsyncIterator<Buffer>): Promise<IteratorResult<Buffer>> {
    const result = await messages.next().catch(async (error: unknown) => {
      const kine = isUnnamedRejection(error) && (await identifyIfLacking(server, last))
      throw failure ?? (kine ? kine.explain(last.path, last.request, error) : error)
    })
    for (const sent of result.done || observe(server, result.value) ? [] : unadapted.splice(0)) {
      // Every reader of a stream opens a new one after this status.
      if (await identifyIfMisread(server, sent))
        fail(new RpcError(Status.unavailable, 'the request must be adapted to kine'))
    }
    if (failure !== undefined) throw failure
    return result
  }
  return {
    async write(request) {
      last = { ...call, request }
      if (!server.isEtcd && !server.kine) unadapted.push(last)
      try {
        return stream.write(server.kine?.adaptRange(call.path, request) ?? request)
      } catch (error) {
        // Writers ignore the result of a write, and expect a failure in the responses.
        fail(error)
      }
    },
    end: () => stream.end(),
    cancel: () => stream.cancel(),
    expectResponse: () => stream.expectResponse(),
    [Symbol.asyncIterator]() {
      const messages = stream[Symbol.asyncIterator]()
      return {
        next: () => (server.isEtcd ? messages.next() : next(messages)),
        return: async () => (await messages.return?.()) ?? { done: true, value: undefined },
      }
    },
  }
}
