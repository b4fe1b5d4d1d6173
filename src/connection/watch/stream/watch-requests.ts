// `WatchRequests` sends the requests of one watch stream, and matches each `created` response with
// its request. Every watch takes its ID from that response, because only etcd itself accepts an ID
// that the client has chosen: its gRPC proxy ignores one, and kine never responds to it.

import {
  type DeepPartial,
  type WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from '../../../protocol/etcd/gen/rpc.js'
import type { ClientStream } from '../../../protocol/grpc/client/channel.js'
import { Fifo } from '../../../protocol/grpc/fifo.js'

/** The first ID that the client chooses. A server that ignores it will not assign it by chance. */
const firstChosenId = 1000

export type CreateRequest = DeepPartial<Omit<WatchCreateRequest, 'watch_id'>>

/** `Creation` is the caller's description of a watch that it wants to create. */
export class WatchRequests<Creation> {
  readonly #toRequest: (creation: Creation) => CreateRequest | undefined
  readonly #unsent = new Set<Creation>()
  readonly #sent = new Fifo<{ creation: Creation; chosenId: string }>()
  #stream: Pick<ClientStream, 'write'> | undefined
  /**
   * Who assigns watch IDs. etcd accepts the client's, and responds to create requests in order.
   * Proxies and other implementations do neither, and get one create request at a time.
   */
  #idSource: 'unknown' | 'probing' | 'client' | 'server' = 'unknown'
  #nextId = firstChosenId

  /** `toRequest` is called when it is a creation's turn, and returns undefined to skip it. */
  constructor(toRequest: (creation: Creation) => CreateRequest | undefined) {
    this.#toRequest = toRequest
  }

  /** The number of creations that have been sent and have no response yet. */
  get sentCount(): number {
    return this.#sent.length
  }

  /** The number of creations that have no response yet. */
  get pendingCount(): number {
    return this.#sent.length + this.#unsent.size
  }

  /** Whether the server has shown that it is etcd itself, by accepting an ID. */
  get acceptsChosenIds(): boolean {
    return this.#idSource === 'client'
  }

  /** Sets the stream for the requests. Without one, creations wait and other requests are lost. */
  setStream(stream: Pick<ClientStream, 'write'> | undefined): void {
    this.#stream = stream
    this.#sendCreations()
  }

  create(creation: Creation): void {
    this.#unsent.add(creation)
    this.#sendCreations()
  }

  /** Forgets a creation unless it has been sent. During an outage, its turn may never come. */
  withdraw(creation: Creation): void {
    this.#unsent.delete(creation)
  }

  /** `id` is the `watch_id` of the watch's `created` response. */
  cancel(id: string): void {
    this.#send({ cancel_request: { watch_id: id } })
  }

  requestProgress(): void {
    this.#send({ progress_request: {} })
  }

  /**
   * Passes `onCreated` the creation to which a `created` response belongs, or undefined if it was
   * abandoned, and then sends the creations that were waiting. The response may be a rejection.
   */
  receiveCreated(
    { watch_id: id, canceled }: WatchResponse,
    onCreated: (creation: Creation | undefined) => void,
  ): void {
    const sent = this.#sent.shift()
    if (sent !== undefined && !canceled) this.#learnIdSource(id, sent.chosenId)
    onCreated(sent?.creation)
    this.#sendCreations()
  }

  /** Removes and returns all creations that have no response yet. */
  abandonCreations(): Creation[] {
    const creations = [...this.#unsent]
    this.#unsent.clear()
    for (let next = this.#sent.shift(); next; next = this.#sent.shift())
      creations.push(next.creation)
    return creations
  }

  #learnIdSource(id: string, chosenId: string): void {
    // etcd and its proxy count from 0, and kine does not.
    if (this.#idSource === 'unknown') this.#idSource = id === '0' ? 'probing' : 'server'
    else if (this.#idSource === 'probing') this.#idSource = id === chosenId ? 'client' : 'server'
  }

  #sendCreations(): void {
    for (const creation of this.#unsent) {
      if (this.#stream === undefined || (this.#sent.length > 0 && !this.acceptsChosenIds)) return
      this.#unsent.delete(creation)
      const request = this.#toRequest(creation)
      if (request === undefined) continue
      const choosesId = this.#idSource === 'probing' || this.#idSource === 'client'
      const chosenId = choosesId ? String(this.#nextId++) : '0'
      this.#sent.push({ creation, chosenId })
      this.#send({ create_request: { ...request, watch_id: chosenId } })
    }
  }

  #send(request: DeepPartial<WatchRequest>): void {
    // The write is not awaited: it only waits for buffer space, and a failure surfaces in the
    // responses.
    this.#stream
      ?.write(WatchRequest.encode(WatchRequest.fromPartial(request)).finish())
      .catch(() => {})
  }
}
