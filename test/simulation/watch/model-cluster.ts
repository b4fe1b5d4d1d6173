// `ModelCluster` is etcd as a watching client sees it: two members, of which the second may lag.
// It serves encoded requests, so all of the client above the gRPC channel is production code.
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import type { KeyRange } from '../../../src/protocol/etcd/key-range.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { History, isPut, type ModelEvent } from './history.js'

export interface ClusterSettings {
  /** etcd 3.4.23 omits the deletions of the compaction revision from a watch. */
  readonly version: '3.4.23' | '3.7.0'
  /** The most keys in a response, so that a listing of a few keys takes several. */
  readonly pageKeysMax: number
}

/** What one connection has received. The checks use it to identify what a consumer reports. */
export interface Traffic {
  onListing(page: { history: History; revision: number; puts: readonly ModelEvent[] }): void
  onWatch(watch: { history: History; range: KeyRange; afterRevision: number }): void
  onEvents(history: History, events: readonly ModelEvent[]): void
}

interface Watcher {
  readonly request: rpc.WatchCreateRequest
  nextRevision: number
  /** Whether the watch began in the past, and has been sent nothing yet. */
  isCatchingUp: boolean
}

/** Smaller than etcd's limit, so that catching up takes several responses. */
const revisionsPerResponse = 3

export class ModelCluster {
  history = new History()
  isUp = true
  clusterId = 7
  raftTerm = 2
  /** The number of entries in the Raft log, minus the revision. */
  logOffset = 3
  /** The revision at which the second member has stopped, if it lags. */
  laggingRevision: number | undefined
  readonly settings: ClusterSettings

  constructor(settings: ClusterSettings) {
    this.settings = settings
  }

  revisionOf(member: number): number {
    return (member === 1 ? this.laggingRevision : undefined) ?? this.history.revision
  }

  header(member: number) {
    const [cluster_id, member_id] = [String(this.clusterId), String(member + 1)]
    const revision = String(this.revisionOf(member))
    return { cluster_id, member_id, revision, raft_term: String(this.raftTerm) }
  }

  /** Returns undefined while a linearizable read waits for its member to catch up. */
  serve(member: number, path: string, request: Uint8Array, traffic: Traffic) {
    const header = this.header(member)
    const method = path.split('/').at(-1)
    if (method === 'MemberList') return encode(rpc.MemberListResponse, { header })
    if (method === 'Status') {
      const index = String(this.revisionOf(member) + this.logOffset)
      const { version } = this.settings
      return encode(rpc.StatusResponse, {
        header,
        version,
        raftIndex: index,
        raftAppliedIndex: index,
      })
    }
    if (method !== 'Range') throw new RpcError(Status.unimplemented, path)
    if (this.revisionOf(member) < this.history.revision) return undefined
    const response = this.#read(rpc.RangeRequest.decode(request), traffic)
    return encode(rpc.RangeResponse, { header, ...response })
  }

  #read(request: rpc.RangeRequest, traffic: Traffic) {
    const { history } = this
    const revision = Number(request.revision) || history.revision
    if (revision > history.revision) throw revisionError('is a future revision')
    if (revision < history.compactRevision) throw revisionError('has been compacted')
    const all = history.keysAt(request, revision)
    const count = String(all.length)
    if (request.count_only) return { count }
    const [min, max] = [Number(request.min_mod_revision), Number(request.max_mod_revision)]
    const found = all.filter((put) => put.revision >= min && put.revision <= (max || revision))
    const isSorted = request.sort_order !== 0
    if (isSorted) found.sort((a, b) => b.revision - a.revision)
    const isPage = request.limit !== '0' && !isSorted && min === 0
    const limit = Number(request.limit) || found.length
    const puts = found.slice(0, isPage ? Math.min(limit, this.settings.pageKeysMax) : limit)
    // The checks for a restore name a revision, and read one key or only the newest keys.
    if (isPage || (request.revision === '0' && !isSorted && max === 0))
      traffic.onListing({ history, revision, puts })
    const kvs = puts.map((put) => toKeyValue(put, { isKeyOnly: request.keys_only }))
    return { count, kvs, more: puts.length < found.length }
  }
}

/** The server's side of one watch stream. */
export class ModelWatchStream {
  readonly #cluster: ModelCluster
  readonly #member: number
  readonly #traffic: Traffic
  readonly #send: (message: Buffer) => void
  readonly #watchers = new Map<string, Watcher>()
  #nextId = 0

  constructor(cluster: ModelCluster, member: number, traffic: Traffic, send: (it: Buffer) => void) {
    this.#cluster = cluster
    this.#member = member
    this.#traffic = traffic
    this.#send = send
  }

  receive(message: Uint8Array): void {
    const { create_request, cancel_request } = rpc.WatchRequest.decode(message)
    if (create_request) this.#create(create_request)
    else if (!cancel_request) {
      if ([...this.#watchers.values()].every((it) => this.#isCurrent(it)))
        this.#respond({ watch_id: '-1' })
    } else if (this.#watchers.delete(cancel_request.watch_id))
      this.#respond({ watch_id: cancel_request.watch_id, canceled: true })
  }

  /** Sends each watch its next events, and with `notifies` a periodic progress notification. */
  advance({ notifies }: { notifies: boolean }): void {
    for (const [watch_id, watcher] of this.#watchers) {
      if (watcher.nextRevision <= this.#revision) this.#sendEvents(watch_id, watcher)
      else if (notifies && this.#isCurrent(watcher)) this.#respond({ watch_id })
    }
  }

  get #revision(): number {
    return this.#cluster.revisionOf(this.#member)
  }

  #isCurrent({ request, nextRevision }: Watcher): boolean {
    return nextRevision > this.#revision && Number(request.start_revision) <= this.#revision
  }

  #create(request: rpc.WatchCreateRequest): void {
    const watch_id = request.watch_id === '0' ? String(this.#nextId++) : request.watch_id
    const nextRevision = Number(request.start_revision) || this.#revision + 1
    const isCatchingUp = nextRevision <= this.#revision
    this.#watchers.set(watch_id, { request, nextRevision, isCatchingUp })
    const { history } = this.#cluster
    this.#traffic.onWatch({ history, range: request, afterRevision: nextRevision - 1 })
    this.#respond({ watch_id, created: true })
  }

  #sendEvents(watch_id: string, watcher: Watcher): void {
    const { history, settings } = this.#cluster
    const { request, nextRevision, isCatchingUp } = watcher
    if (nextRevision < history.compactRevision) {
      this.#watchers.delete(watch_id)
      this.#respond({ watch_id, canceled: true, compact_revision: String(history.compactRevision) })
      return
    }
    // The workaround for an old server depends on etcd's real limit, which no seed reaches.
    const isOld = settings.version === '3.4.23'
    const to = Math.min(this.#revision, nextRevision + (isOld ? 1000 : revisionsPerResponse) - 1)
    Object.assign(watcher, { nextRevision: to + 1, isCatchingUp: false })
    const { NOPUT, NODELETE } = rpc.WatchCreateRequest_FilterType
    const isHidden = (event: ModelEvent): boolean =>
      request.filters.includes(isPut(event) ? NOPUT : NODELETE) ||
      (isOld && isCatchingUp && !isPut(event) && event.revision === history.compactRevision)
    const events = history.between(request, nextRevision - 1, to).filter((it) => !isHidden(it))
    if (events.length === 0) return
    this.#traffic.onEvents(history, events)
    const encoded = events.map((it) => ({ type: isPut(it) ? 0 : 1, kv: toKeyValue(it) }))
    this.#respond({ watch_id, events: encoded })
  }

  #respond(fields: rpc.DeepPartial<rpc.WatchResponse>): void {
    const header = this.#cluster.header(this.#member)
    this.#send(encode(rpc.WatchResponse, { header, ...fields }))
  }
}

const revisionError = (problem: string): RpcError =>
  new RpcError(Status.outOfRange, `etcdserver: mvcc: required revision ${problem}`)

const toKeyValue = ({ key, value = '', revision }: ModelEvent, { isKeyOnly = false } = {}) => ({
  key: Buffer.from(key),
  value: Buffer.from(isKeyOnly ? '' : value),
  mod_revision: String(revision),
})

interface Codec<Message> {
  fromPartial(fields: rpc.DeepPartial<Message>): Message
  encode(message: Message): { finish(): Uint8Array }
}

export const encode = <Message>(codec: Codec<Message>, fields: rpc.DeepPartial<Message>): Buffer =>
  Buffer.from(codec.encode(codec.fromPartial(fields)).finish())
