// This module drives many watchers, leases and writes against one server (the bundled one or
// another). It records what was written at each revision and what each watcher received.
//
// The `WriteLog` is built only from the responses to the writes. A watcher is correct if it
// received every write in its key interval since its start revision, exactly once and in order, and
// nothing else.
import {
  CompactionRequest,
  DeleteRangeRequest,
  DeleteRangeResponse,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
  PutRequest,
  PutResponse,
  WatchRequest,
  WatchResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import type { Channel, ClientStream } from '../../../src/protocol/grpc/client/channel.js'
import { openPlainChannel } from '../network/open-plain-channel.js'

/** A pool of connections to one server, used round-robin. */
export class LoadClient {
  readonly #channels: readonly Channel[]
  #next = 0

  constructor(port: number, connections: number) {
    this.#channels = Array.from({ length: connections }, () => openPlainChannel(port))
  }

  unary(path: string, request: Uint8Array): Promise<Buffer> {
    return this.#channel().unary(path, request)
  }

  stream(path: string): ClientStream {
    return this.#channel().stream(path)
  }

  async close(): Promise<void> {
    await Promise.all(this.#channels.map((channel) => channel.close()))
  }

  #channel(): Channel {
    // The pool is never empty.
    return this.#channels[this.#next++ % this.#channels.length] as Channel
  }
}

export interface Write {
  readonly key: string
  /** Undefined if the key was deleted. */
  readonly value: string | undefined
}

/** All acknowledged writes, indexed by revision. */
export class WriteLog {
  readonly #writes = new Map<number, Write>()
  readonly #expected = new Map<string, readonly number[]>()

  get size(): number {
    return this.#writes.size
  }

  at(revision: number): Write | undefined {
    return this.#writes.get(revision)
  }

  record(revision: number, write: Write): void {
    if (this.#writes.has(revision)) throw new Error(`two writes were given revision ${revision}`)
    this.#writes.set(revision, write)
    this.#expected.clear()
  }

  /** Revisions of all writes in [key, end), in order. */
  revisionsIn({ key, end }: KeyInterval): readonly number[] {
    const name = `${key}\n${end}`
    const cached = this.#expected.get(name)
    if (cached !== undefined) return cached
    const found = [...this.#writes].filter(([, write]) => key <= write.key && write.key < end)
    const revisions = found.map(([revision]) => revision).sort((a, b) => a - b)
    this.#expected.set(name, revisions)
    return revisions
  }
}

/** The range [key, end) of ASCII keys. */
export interface KeyInterval {
  readonly key: string
  readonly end: string
}

/** Records the events that one watcher received. */
export class WatchRecorder {
  readonly interval: KeyInterval
  readonly #account: WriteLog
  readonly #revisions: number[] = []
  readonly #writes: Write[] = []
  /** The reason, if the server canceled the watcher after creating it. */
  canceled: string | undefined

  constructor(interval: KeyInterval, writeLog: WriteLog) {
    this.interval = interval
    this.#account = writeLog
  }

  get count(): number {
    return this.#revisions.length
  }

  /**
   * Returns whether the watcher has received this revision or a later one. It is always true for 0.
   */
  hasReached(revision: number): boolean {
    return (this.#revisions.at(-1) ?? 0) >= revision
  }

  record({ events, canceled, cancel_reason, compact_revision }: WatchResponse): void {
    if (canceled) this.canceled = `${cancel_reason} (compacted at ${compact_revision})`
    for (const { type, kv } of events) {
      this.#revisions.push(Number(kv?.mod_revision))
      const key = kv?.key.toString() ?? ''
      this.#writes.push({ key, value: type === 0 ? kv?.value.toString() : undefined })
    }
  }

  /**
   * Describes the first mismatch between the received events and the writes, or returns undefined.
   */
  findMismatch(): string | undefined {
    const { key, end } = this.interval
    const name = `the watcher of [${key}, ${end})`
    const expected = this.#account.revisionsIn(this.interval)
    if (this.canceled !== undefined) return `${name} was ended: ${this.canceled}`
    for (const [at, revision] of expected.entries()) {
      if (this.#revisions[at] !== revision) {
        return `${name} received revision ${this.#revisions[at]} as event ${at}, expected ${revision}`
      }
      const [received, written] = [this.#writes[at], this.#account.at(revision)]
      if (received?.key !== written?.key || received?.value !== written?.value) {
        return `${name} received a different write at ${revision}: ${received?.key} = ${received?.value}`
      }
    }
    const excess = this.#revisions[expected.length]
    return excess === undefined ? undefined : `${name} received the unexpected revision ${excess}`
  }
}

interface Waiter {
  /** Called after `watched` has received a response. Returns whether the wait is now complete. */
  isMetBy(watched: WatchRecorder): boolean
  resolve(): void
  reject(error: Error): void
}

/**
 * One Watch stream with any number of watchers. No events are read from it until `read()` is
 * called.
 */
export class WatchCall {
  readonly watched: readonly WatchRecorder[]
  readonly #stream: ClientStream
  readonly #responses: AsyncIterator<Buffer>
  #eventCount = 0
  #isReading = false
  #waiters: Waiter[] = []

  private constructor(stream: ClientStream, watched: readonly WatchRecorder[]) {
    this.#stream = stream
    this.#responses = stream[Symbol.asyncIterator]()
    this.watched = watched
  }

  /** Resolves when all watchers have been created. */
  static async open(
    client: Pick<LoadClient, 'stream'>,
    writeLog: WriteLog,
    intervals: readonly KeyInterval[],
  ): Promise<WatchCall> {
    const watched = intervals.map((interval) => new WatchRecorder(interval, writeLog))
    const stream = client.stream('/etcdserverpb.Watch/Watch')
    const call = new WatchCall(stream, watched)
    for (const { key, end } of intervals) {
      const create_request = { key: Buffer.from(key), range_end: Buffer.from(end) }
      await stream.write(WatchRequest.encode(WatchRequest.fromPartial({ create_request })).finish())
    }
    for (const [at] of intervals.entries()) {
      const { created, watch_id } = await call.#next()
      if (!created || watch_id !== String(at)) throw new Error(`watcher ${at} was not created`)
    }
    return call
  }

  /** Reads until close(). */
  read(): void {
    this.#isReading = true
    const read = async () => {
      while (this.#isReading) {
        const response = await this.#next()
        const watched = this.watched[Number(response.watch_id)]
        if (watched === undefined) throw new Error(`unknown watcher ${response.watch_id}`)
        watched.record(response)
        this.#eventCount += response.events.length
        this.#wake(watched)
      }
    }
    read().catch((error: Error) => {
      if (!this.#isReading) return
      for (const { reject } of this.#waiters.splice(0)) reject(error)
    })
  }

  /** Resolves when every watcher has received the newest revision in its interval. */
  async complete(writeLog: WriteLog): Promise<void> {
    const open = new Map(
      this.watched.map((each) => [each, writeLog.revisionsIn(each.interval).at(-1) ?? 0]),
    )
    for (const [watched, revision] of open) if (watched.hasReached(revision)) open.delete(watched)
    if (open.size === 0) return
    await this.#waitUntil((watched) => {
      if (watched.hasReached(open.get(watched) ?? Number.POSITIVE_INFINITY)) open.delete(watched)
      return open.size === 0
    })
  }

  /** Resolves when the watchers have received `count` events in total. */
  async waitForEvents(count: number): Promise<void> {
    if (this.#eventCount < count) await this.#waitUntil(() => this.#eventCount >= count)
  }

  close(): void {
    this.#isReading = false
    this.#stream.cancel()
  }

  #waitUntil(isMetBy: Waiter['isMetBy']): Promise<void> {
    return new Promise((resolve, reject) => this.#waiters.push({ isMetBy, resolve, reject }))
  }

  #wake(watched: WatchRecorder): void {
    if (this.#waiters.length === 0) return
    this.#waiters = this.#waiters.filter((waiter) => {
      const isMet = waiter.isMetBy(watched)
      if (isMet) waiter.resolve()
      return !isMet
    })
  }

  async #next(): Promise<WatchResponse> {
    const { value, done } = await this.#responses.next()
    if (done) throw new Error('the server ended a watch call')
    return WatchResponse.decode(value)
  }
}

export interface WriteOptions {
  readonly count: number
  readonly inFlight: number
  /** Returns the write with this sequence number. A `lease` of 0n means no lease. */
  readonly write: (number: number) => Write & { lease?: bigint }
  /** Called after each response. */
  readonly onWritten?: (done: number) => void
}

/** Executes the writes, `inFlight` at a time, and records them in `writeLog`. */
export async function writeAll(
  client: LoadClient,
  writeLog: WriteLog,
  { count, inFlight, write, onWritten }: WriteOptions,
): Promise<void> {
  let next = 0
  let done = 0
  const work = async () => {
    while (next < count) {
      const { lease = 0n, ...keyValue } = write(next++)
      const revision = await send(client, keyValue, lease)
      if (revision !== undefined) writeLog.record(revision, keyValue)
      onWritten?.(++done)
    }
  }
  await Promise.all(Array.from({ length: inFlight }, work))
}

/** Sends a write and returns its revision, or undefined if there was nothing to delete. */
async function send(
  client: LoadClient,
  { key: name, value }: Write,
  lease: bigint,
): Promise<number | undefined> {
  const key = Buffer.from(name)
  if (value === undefined) {
    const request = DeleteRangeRequest.encode(DeleteRangeRequest.fromPartial({ key })).finish()
    const response = await client.unary('/etcdserverpb.KV/DeleteRange', request)
    const { header, deleted } = DeleteRangeResponse.decode(response)
    return deleted === '0' ? undefined : Number(header?.revision)
  }
  const fields = { key, value: Buffer.from(value), lease: String(lease) }
  const request = PutRequest.encode(PutRequest.fromPartial(fields)).finish()
  const { header } = PutResponse.decode(await client.unary('/etcdserverpb.KV/Put', request))
  return Number(header?.revision)
}

export async function deleteAll(client: LoadClient, { key, end }: KeyInterval): Promise<void> {
  const range = { key: Buffer.from(key), range_end: Buffer.from(end) }
  const request = DeleteRangeRequest.encode(DeleteRangeRequest.fromPartial(range)).finish()
  await client.unary('/etcdserverpb.KV/DeleteRange', request)
}

/** The number of leases that are granted or revoked concurrently. */
const leasesAtOnce = 64

/** Grants a lease under each id. */
export async function grantAll(
  client: LoadClient,
  ids: readonly bigint[],
  ttlSeconds: number,
): Promise<void> {
  await forEachLease(ids, async (id) => {
    const params = LeaseGrantRequest.fromPartial({ ID: String(id), TTL: String(ttlSeconds) })
    const request = LeaseGrantRequest.encode(params).finish()
    await client.unary('/etcdserverpb.Lease/LeaseGrant', request)
  })
}

/** Compacts at the newest revision in `writeLog` and waits for the physical compaction. */
export async function compact(client: LoadClient, writeLog: WriteLog): Promise<void> {
  const revision = String(writeLog.revisionsIn({ key: '', end: '~' }).at(-1))
  const request = CompactionRequest.encode({ revision, physical: true }).finish()
  await client.unary('/etcdserverpb.KV/Compact', request)
}

/** Revokes the leases, which deletes their keys. */
export async function revokeAll(client: LoadClient, ids: readonly bigint[]): Promise<void> {
  await forEachLease(ids, async (id) => {
    const request = LeaseRevokeRequest.encode({ ID: String(id) }).finish()
    await client.unary('/etcdserverpb.Lease/LeaseRevoke', request)
  })
}

async function forEachLease(
  ids: readonly bigint[],
  act: (id: bigint) => Promise<void>,
): Promise<void> {
  const queue = ids.values()
  const work = async () => {
    for (const id of queue) await act(id)
  }
  await Promise.all(Array.from({ length: leasesAtOnce }, work))
}

interface KeepAliveShard {
  readonly stream: ClientStream
  readonly responses: AsyncIterator<Buffer>
  readonly ids: readonly bigint[]
}

/** Renews leases over several keep-alive streams, which stay open. */
export class KeepAlive {
  readonly #shards: KeepAliveShard[]

  constructor(client: LoadClient, ids: readonly bigint[], calls: number) {
    this.#shards = Array.from({ length: calls }, (_, shard) => {
      const stream = client.stream('/etcdserverpb.Lease/LeaseKeepAlive')
      const shardIds = ids.filter((_id, at) => at % calls === shard)
      return { stream, responses: stream[Symbol.asyncIterator](), ids: shardIds }
    })
  }

  /** Renews each lease once and resolves with the IDs of those that no longer exist. */
  async round(): Promise<bigint[]> {
    const gone = await Promise.all(this.#shards.map((shard) => this.#roundOf(shard)))
    return gone.flat()
  }

  close(): void {
    for (const { stream } of this.#shards) stream.cancel()
  }

  async #roundOf({ stream, responses, ids }: KeepAliveShard): Promise<bigint[]> {
    const sendRequests = async () => {
      for (const id of ids) {
        await stream.write(LeaseKeepAliveRequest.encode({ ID: String(id) }).finish())
      }
    }
    const sending = sendRequests()
    const gone: bigint[] = []
    for (const id of ids) {
      const { value, done } = await responses.next()
      if (done) throw new Error('the server ended a keep-alive call')
      const { ID, TTL } = LeaseKeepAliveResponse.decode(value)
      if (ID !== String(id)) throw new Error(`renewed lease ${id}, but the response is for ${ID}`)
      if (TTL === '0') gone.push(id)
    }
    await sending
    return gone
  }
}
