// This module knows what the server of a connection supports. etcd supports everything. kine, which
// offers the etcd API on an SQL database for k3s, implements little more than Kubernetes uses.
//
// Every request passes through an `AdaptingChannel`. The first response that has a
// cluster or member ID shows that the server is etcd, and from then on calls pass straight through.
// `kine.ts` is loaded, and the server is asked for its status, only if a response lacks the IDs, a
// request is rejected, or a caller needs to know before any response has arrived.

import type { ResponseHeader } from '../protocol/etcd/gen/rpc.js'
import type {
  Channel,
  CallOptions as ChannelCallOptions,
  ClientStream,
} from '../protocol/grpc/client/channel.js'
import { RpcError, Status } from '../protocol/grpc/status.js'
import type { CallOptions, Calls } from './calls.js'
import { isCanceledByCaller, isTransientFailure, isUnnamedRejection } from './failure-rules.js'
import type { Ability, Kine, Send } from './kine.js'

export interface Abilities {
  /** Throws only if the cluster is unavailable, in which case the next call tries again. */
  has(ability: Ability, options?: CallOptions): Promise<boolean>
  /** Throws an UnsupportedError unless the server has the ability. */
  require(ability: Ability, options?: CallOptions): Promise<void>
  /**
   * A key that the server lists in ranges although it is the server's own record, and not data. It
   * is known once a range has been read.
   */
  readonly internalKey: Buffer | undefined
}

/**
 * Returns whether an encoded response begins with a header (tag 0x0a) that begins with a cluster ID
 * (0x08) or a member ID (0x10). kine has neither, because it is not a member of a Raft cluster.
 */
const hasServerId = (response: Buffer): boolean =>
  response[0] === 0x0a && response[1] !== 0 && (response[2] === 0x08 || response[2] === 0x10)

/** Returns whether the header of a status or of watch events is kine's. A proxy passes those on. */
export const isKineHeader = (header: ResponseHeader | undefined): boolean =>
  header?.member_id === '0'

/** Returns the abilities of the server behind `channel`, which is undefined without an address. */
export function createAbilities(channel: AdaptingChannel | undefined, calls: Calls): Abilities {
  const identify = (options: CallOptions = {}) => channel?.identify(options, calls)
  return {
    has: async (ability, options) => (await identify(options))?.has(ability) ?? true,
    require: async (ability, options) => (await identify(options))?.require(ability),
    get internalKey() {
      return channel?.kine?.internalKey
    },
  }
}

interface Call {
  readonly path: string
  readonly request: Uint8Array
  readonly options: ChannelCallOptions
}

const loadKine = () => import('./kine.js')

/** A channel that adapts requests to kine, and names kine when it rejects one. */
export class AdaptingChannel implements Channel {
  readonly #channel: Channel
  readonly #endpoints: readonly string[]
  #server: 'etcd' | Kine | undefined

  constructor(channel: Channel, endpoints: readonly string[]) {
    this.#channel = channel
    this.#endpoints = endpoints
  }

  unary(path: string, request: Uint8Array, options: ChannelCallOptions = {}): Promise<Buffer> {
    if (this.#server === 'etcd') return this.#channel.unary(path, request, options)
    return this.#unary({ path, request, options })
  }

  stream(path: string, options: ChannelCallOptions = {}): ClientStream {
    const stream = this.#channel.stream(path, options)
    return this.#server === 'etcd' ? stream : this.#wrapStream(stream, { path, options })
  }

  get lastConnectError(): Error | undefined {
    return this.#channel.lastConnectError
  }

  get disconnectCount(): number {
    return this.#channel.disconnectCount
  }

  readonly switchAddress: Channel['switchAddress'] = (...args) =>
    this.#channel.switchAddress(...args)

  close(): Promise<void> {
    return this.#channel.close()
  }

  get kine(): Kine | undefined {
    return this.#server === 'etcd' ? undefined : this.#server
  }

  /** Records a response, and returns whether it is etcd's. kine may be replaced by etcd. */
  #observe(response: Buffer): boolean {
    if (hasServerId(response)) this.#server = 'etcd'
    return this.#server === 'etcd'
  }

  /** Returns undefined unless the server is kine. `calls` adds retries to the first request. */
  async identify(
    { signal, deadlineMs, ...options }: CallOptions,
    calls?: Pick<Calls, 'unary'>,
  ): Promise<Kine | undefined> {
    if (this.#server !== undefined) return this.kine
    const limits = { ...(signal && { signal }), ...(deadlineMs !== undefined && { deadlineMs }) }
    const send: Send = async (path, request) => {
      const response = await this.#channel.unary(path, request, limits)
      this.#observe(response)
      return response
    }
    try {
      // A member reports its status without a leader, and a proxy passes the header on.
      const status = ['/etcdserverpb.Maintenance/Status', Buffer.alloc(0)] as const
      const pending = calls?.unary(...status, 'read', { ...options, ...limits }) ?? send(...status)
      await pending.catch((error: unknown) => {
        // kine fails with this code if its database cannot report its size. A read decides then.
        if (!(error instanceof RpcError && error.code === Status.unknown)) throw error
      })
      if (this.#server !== undefined) return this.kine
      const kine = await (await loadKine()).inspectKine(send, this.#endpoints)
      this.#server ??= kine
    } catch (error) {
      // Any other failure is a rejection, and kine has no users whom it could reject.
      if (isTransientFailure(error) || isCanceledByCaller(error)) throw error
    }
    return this.kine
  }

  async #unary(call: Call): Promise<Buffer> {
    const { path, request, options } = call
    const send: Send = (...args) => this.#channel.unary(...args, options)
    let { kine } = this
    // A write cannot be corrected after its response has shown that the server is kine.
    if (path === '/etcdserverpb.KV/Txn' && (await loadKine()).isMisreadTxn(request))
      kine = await this.identify(options)
    if (kine === undefined) {
      try {
        const response = await send(path, request)
        kine = this.#observe(response) ? undefined : await this.#identifyIfMisread(call)
        if (kine === undefined) return response
      } catch (error) {
        kine = await this.#identifyIfLacking(call, error)
        if (kine === undefined) throw error
      }
    }
    // The request is new, or a read, or was rejected, so it is safe to send it now.
    const response = await kine.call(send, path, request)
    this.#observe(response)
    return response
  }

  /** Identifies the server if kine's response to this request could be wrong. */
  async #identifyIfMisread({ path, request, options }: Call): Promise<Kine | undefined> {
    return (await loadKine()).mayMisreadRange(path, request) ? this.identify(options) : undefined
  }

  /** Identifies the server if `error` could mean that it lacks what the request needs. */
  async #identifyIfLacking({ path, request, options }: Call, error: unknown) {
    if (this.#server === 'etcd' || !isUnnamedRejection(error)) return undefined
    if ((await loadKine()).findLacking(path, request) === undefined) return undefined
    return this.identify(options).catch(() => undefined)
  }

  #wrapStream(stream: ClientStream, call: Omit<Call, 'request'>): ClientStream {
    /** The requests whose responses cannot be trusted until the server has been identified. */
    const unadapted: Uint8Array[] = []
    let lastRequest: Uint8Array = Buffer.alloc(0)
    let refusal: unknown
    const onMessage = async (message: Buffer): Promise<void> => {
      if (this.#observe(message)) return
      for (const request of unadapted.splice(0)) {
        if ((await this.#identifyIfMisread({ ...call, request })) === undefined) continue
        stream.cancel()
        // Every reader of a stream opens a new one after this status.
        throw new RpcError(Status.unavailable, 'the request must be adapted to kine')
      }
    }
    const onError = async (error: unknown): Promise<never> => {
      const kine = await this.#identifyIfLacking({ ...call, request: lastRequest }, error)
      throw refusal ?? kine?.explain(call.path, lastRequest, error) ?? error
    }
    return {
      write: async (request) => {
        lastRequest = request
        if (this.#server === undefined) unadapted.push(request)
        try {
          return stream.write(this.kine?.adaptRange(call.path, request) ?? request)
        } catch (error) {
          // Writers ignore the result of a write, and expect a failure in the responses.
          refusal = error
          stream.cancel()
        }
      },
      end: () => stream.end(),
      cancel: () => stream.cancel(),
      abandon: () => stream.abandon(),
      [Symbol.asyncIterator]: () => {
        const messages = stream[Symbol.asyncIterator]()
        return {
          next: async () => {
            if (this.#server === 'etcd') return messages.next()
            const result = await messages.next().catch(onError)
            if (refusal !== undefined) throw refusal
            if (!result.done) await onMessage(result.value)
            return result
          },
          return: async () => (await messages.return?.()) ?? { done: true, value: undefined },
        }
      },
    }
  }
}
