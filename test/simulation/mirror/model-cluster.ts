// `ModelCluster` is an etcd cluster that remembers every state of every history. It has etcd's
// rules for ranges and transactions, and shares no code with the mirror.
import assert from 'node:assert'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import {
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  ResponseOp,
  TxnRequest,
  type TxnResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'

export type State = ReadonlyMap<string, KeyValue>

/** A put, or a deletion if there is no value. */
export interface Write {
  readonly key: string
  readonly value?: string
  readonly isLeased?: boolean
}

export interface Revision {
  readonly state: State
  readonly events: readonly { type: 0 | 1; kv: KeyValue }[]
  readonly timeMs: number
  readonly isForeign?: boolean
}

/** The life of a cluster between two restores. */
export interface History {
  readonly clusterId: number
  readonly appliedIndexOffset: number
  /** The index is the revision. */
  readonly revisions: Revision[]
  compactRevision: number
}

const emptyRevision: Revision = { state: new Map(), events: [], timeMs: 0 }

export function isInRange(
  candidate: Buffer,
  { key, range_end: end }: { key: Buffer; range_end?: Buffer },
): boolean {
  if (!end?.length) return candidate.equals(key)
  return candidate.compare(key) >= 0 && (end[0] === 0 || candidate.compare(end) < 0)
}

export class ModelCluster {
  history: History = {
    clusterId: 1,
    appliedIndexOffset: 100_000,
    revisions: [emptyRevision, emptyRevision],
    compactRevision: 0,
  }
  maxTxnOps = 128
  maxRequestBytes = 1_000_000
  sendsProgress = true
  fullUntilMs = 0
  downUntilMs = 0
  watchesStalledUntilMs = 0
  disconnectCount = 0
  /** They are called after each write and each disconnect. */
  readonly listeners = new Set<() => void>()
  readonly wall: () => number

  constructor(wall: () => number) {
    this.wall = wall
  }

  get revision(): number {
    return this.history.revisions.length - 1
  }

  get state(): State {
    return this.history.revisions.at(-1)?.state ?? emptyRevision.state
  }

  get header() {
    const { clusterId } = this.history
    return {
      cluster_id: `${clusterId}`,
      member_id: '1',
      raft_term: '1',
      revision: `${this.revision}`,
    }
  }

  write(writes: readonly Write[], { isForeign = false } = {}): void {
    const state = new Map(this.state)
    const mod_revision = String(this.revision + 1)
    const events = writes.flatMap(({ key, value, isLeased }): Revision['events'] => {
      const kv = KeyValue.create({ key: Buffer.from(key), mod_revision })
      if (value === undefined) return state.delete(key) ? [{ type: 1, kv }] : []
      kv.value = Buffer.from(value)
      kv.lease = isLeased ? '7' : '0'
      kv.create_revision = state.get(key)?.create_revision ?? mod_revision
      state.set(key, kv)
      return [{ type: 0, kv }]
    })
    if (events.length === 0) return
    this.history.revisions.push({ state, events, timeMs: this.wall(), isForeign })
    for (const listener of this.listeners) listener()
  }

  disconnect(downtimeMs: number): void {
    this.disconnectCount++
    this.downUntilMs = this.wall() + downtimeMs
    for (const listener of this.listeners) listener()
  }

  /** Starts a new history from a revision. A bump also compacts, as --mark-compacted does. */
  restore(revision: number, { bump = 0, lostIndexes = 0, isReplaced = false } = {}): void {
    const { clusterId, appliedIndexOffset, compactRevision } = this.history
    const revisions = this.history.revisions.slice(0, revision + 1)
    const last = { ...emptyRevision, ...revisions.at(-1), events: [] }
    this.history = {
      clusterId: clusterId + Number(isReplaced),
      appliedIndexOffset: appliedIndexOffset - lostIndexes - bump,
      revisions: [...revisions, ...Array.from({ length: bump }, () => last)],
      compactRevision: bump > 0 ? revision + bump : Math.min(compactRevision, revision),
    }
    this.disconnect(500)
  }

  /** A page has at most `maxPageKeys` keys, so that a small prefix needs several pages. */
  range(request: RangeRequest, maxPageKeys = Number.POSITIVE_INFINITY): RangeResponse {
    const revision = Number(request.revision) || this.revision
    if (revision < this.history.compactRevision) throw new EtcdError('compacted')
    const state = this.history.revisions[revision]?.state
    if (state === undefined) throw new EtcdError('futureRevision')
    const all = [...state.values()].filter(({ key }) => isInRange(key, request))
    const found = (request.count_only ? [] : all)
      .filter((kv) => Number(kv.mod_revision) >= Number(request.min_mod_revision))
      .sort((a, b) => a.key.compare(b.key))
    const kvs = found.slice(0, Math.min(Number(request.limit) || found.length, maxPageKeys))
    return { header: this.header, kvs, count: `${all.length}`, more: kvs.length < found.length }
  }

  txn(request: TxnRequest): TxnResponse {
    checkOperationCount(request, this.maxTxnOps)
    const sizeBytes = TxnRequest.encode(request).finish().length
    if (sizeBytes > this.maxRequestBytes) throw new EtcdError('requestTooLarge')
    if (this.wall() < this.fullUntilMs) throw new EtcdError('noSpace')
    const succeeded = request.compare.every(({ key, target, value, mod_revision }) => {
      const kv = this.state.get(key.toString())
      if (target === 2) return (kv?.mod_revision ?? '0') === mod_revision
      return target === 1 ? kv === undefined : value !== undefined && kv?.value.equals(value)
    })
    const writes: Write[] = []
    const operations = succeeded ? request.success : request.failure
    const responses = operations.map((operation) => this.#execute(operation, writes))
    assert.equal(new Set(writes.map(({ key }) => key)).size, writes.length, 'duplicate key')
    this.write(writes)
    return { header: this.header, succeeded, responses }
  }

  #execute(operation: RequestOp, writes: Write[]): ResponseOp {
    const { request_put: put, request_delete_range: deletion, request_range: range } = operation
    if (range) return ResponseOp.create({ response_range: this.range(range) })
    if (put) {
      writes.push({ key: put.key.toString(), value: put.value.toString() })
      return ResponseOp.create({ response_put: {} })
    }
    if (deletion) {
      const key = deletion.key.toString()
      writes.push({ key })
      const deleted = this.state.has(key) ? '1' : '0'
      return ResponseOp.create({ response_delete_range: { deleted } })
    }
    const nested = operation.request_txn?.success ?? []
    const responses = nested.map((each) => this.#execute(each, writes))
    return ResponseOp.create({ response_txn: { responses } })
  }
}

function checkOperationCount({ success }: TxnRequest, limit: number): void {
  if (success.length > limit) throw new EtcdError('tooManyOps')
  for (const { request_txn: nested } of success) {
    if (nested) checkOperationCount(nested, limit - success.length)
  }
}
