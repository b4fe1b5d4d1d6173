// apply.ts: turns committed log entries into state. What a request does stands in
// src/storage/apply/; here are its place in the log, the changes of members, and whoever waits for
// a request on this member: they get its outcome by the request's id.
//
// An entry at or below the index that the checkpoint already contains has had its effect; of
// those only membership changes go to raft again, which keeps its configuration elsewhere. They
// are checked against the membership of then, so that what was refused stays refused.
import { ConfChange, type Entry, EntryType } from '../protocol/etcd/gen/raft.js'
import { InternalRaftRequest } from '../protocol/etcd/gen/raft_internal.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import { readVarint, readVarint64, varintEnd } from '../protocol/etcd/varint.js'
import { type Applied, applyRequest } from '../storage/apply/request.js'
import type { AppliedState } from '../storage/apply/state.js'
import type { MemberRecord } from '../storage/schema.js'
import { decodeV2Request } from '../storage/v2-request.js'
import type { Membership } from './membership/membership.js'
import { applyV2Request, takePublished } from './membership/published.js'
import type { Figures } from './metrics/figures.js'
import { costOf } from './request-cost.js'
import { goName, type SlowRequests } from './slow-requests.js'
import type { Wait } from './wait.js'

/** What a request gave; the service that proposed it makes the answer of it. */
export type Outcome =
  | Exclude<Applied, { kind: 'compaction' }>
  | { kind: 'compaction'; revision: number; removed: Promise<void> }
  | { kind: 'members'; members: MemberRecord[] }

export interface ApplierParts extends AppliedState {
  membership: Membership
  wait: Wait<Outcome>
  /** Tells raft of a change; an id of 0n says that it has no effect. */
  applyConfChange(change: ConfChange): void
  /** Called when a change has taken effect in the membership. */
  onConfChange(change: ConfChange): void
  /** Removes what a compaction left behind, a little at a time; resolves when it is gone. */
  removeCompacted(): Promise<void>
  /** Called after entries of which some have added to the store. */
  onGrown(): void
  /** Takes note; nothing depends on it. */
  figures: ApplyFigures
  slow: Pick<SlowRequests, 'applyMs' | 'onApplied'>
}

type ApplyFigures = Pick<Figures, 'startApplying' | 'applied' | 'leaseGranted' | 'leasesRevoked'>

export class Applier {
  readonly #parts: ApplierParts
  readonly #past: Membership
  /** Index of the last entry whose effect the state contains. */
  #index: number
  #term: number
  #hasGrown = false

  /** `past`: the membership where raft begins to hand out entries, at or before `consistent`. */
  constructor(parts: ApplierParts, consistent: { index: number; term: number }, past: Membership) {
    this.#parts = parts
    this.#past = past
    this.#index = consistent.index
    this.#term = consistent.term
  }

  /** Position up to which the state stands; a checkpoint taken now carries it. */
  get position(): { index: number; term: number } {
    return { index: this.#index, term: this.#term }
  }

  /** The state was replaced by one that contains everything up to here. */
  jumpTo({ index, term }: { index: number; term: number }): void {
    this.#index = index
    this.#term = term
  }

  apply(entries: readonly Entry[]): void {
    this.#parts.figures.startApplying()
    for (const entry of entries) {
      const isNew = entry.Index > this.#index
      if (entry.Type === EntryType.EntryConfChange) this.#confChange(entry, isNew)
      else if (isNew && entry.Data !== undefined && entry.Data.length > 0)
        this.#normal(entry.Data, entry.Index)
      if (isNew) {
        this.#index = entry.Index
        this.#term = entry.Term
      }
    }
    if (this.#hasGrown) this.#parts.onGrown()
    this.#hasGrown = false
  }

  #normal(data: Buffer, index: number): void {
    const old = decodeV2Request(data)
    if (old !== undefined) {
      applyV2Request(old, this.#parts.membership)
      this.#parts.wait.resolve(BigInt(old.ID), this.#done())
      return
    }
    const known = idBehind(data)
    const { wait, figures, slow } = this.#parts
    const request =
      (known && wait.requestIn(data, known.id)) ??
      InternalRaftRequest.decode(data, known?.requestEnd)
    const id = known?.id ?? BigInt(request.header?.ID ?? request.ID)
    try {
      wait.resolve(id, this.#request(request, index))
      this.#hasGrown ||= costOf(request) > 0
      const tookMs = figures.applied(operationOf(request), true)
      if (tookMs > slow.applyMs) slow.onApplied({ id, request, tookMs })
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error
      wait.reject(id, error)
      // As etcd: what names a compacted revision was not refused.
      const tookMs = figures.applied(operationOf(request), error.code === 'compacted')
      if (tookMs > slow.applyMs) slow.onApplied({ id, request, tookMs, error: error.message })
    }
  }

  #confChange(entry: Entry, isNew: boolean): void {
    const { applyConfChange, wait } = this.#parts
    const membership = isNew ? this.#parts.membership : this.#past
    const change = ConfChange.decode(entry.Data ?? Buffer.alloc(0))
    try {
      membership.check(change)
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error
      applyConfChange({ ...change, node_id: 0n })
      wait.reject(change.id, error)
      return
    }
    applyConfChange(change)
    membership.apply(change)
    if (!isNew) return
    this.#parts.onConfChange(change)
    wait.resolve(change.id, { kind: 'members', members: membership.list() })
  }

  #request(request: InternalRaftRequest, index: number): Outcome {
    const { figures, removeCompacted } = this.#parts
    const applied = applyRequest(this.#parts, request, index)
    if (applied === undefined) return this.#ofCluster(request)
    if (applied.kind === 'compaction') return { ...applied, removed: removeCompacted() }
    if (applied.kind === 'leaseGrant') figures.leaseGranted(applied.ttlSeconds)
    if (request.lease_revoke) figures.leasesRevoked.add()
    return applied
  }

  #ofCluster(request: InternalRaftRequest): Outcome {
    const { membership } = this.#parts
    if (request.cluster_version_set) membership.agreedVersion = request.cluster_version_set.ver
    if (request.downgrade_info_set) {
      const { enabled, ver } = request.downgrade_info_set
      membership.downgrade = { enabled, targetVersion: enabled ? ver : '' }
    }
    takePublished(request, membership)
    return this.#done()
  }

  #done(): Outcome {
    return { kind: 'done', revision: this.#parts.store.revision }
  }
}

/** Field 100, and the id in it. */
const idHeaderTags = [0xa2, 0x06, 0x08] as const

/**
 * The id of an entry whose header has nothing else, as nearly all have, and where the request
 * before it ends. Undefined: the entry has to be decoded as a whole.
 */
export function idBehind(data: Buffer): { id: bigint; requestEnd: number } | undefined {
  const lengthEnd = varintEnd(data, 1, data.length)
  const at = lengthEnd + readVarint(data, 1, lengthEnd)
  const [first, second, idTag] = idHeaderTags
  if (data[at] !== first || data[at + 1] !== second || data[at + 3] !== idTag) return undefined
  const end = varintEnd(data, at + 4, data.length)
  if (end !== data.length || (data[0] as number) >= 0x80) return undefined
  return { id: BigInt.asUintN(64, readVarint64(data, at + 4, end)), requestEnd: at }
}

/** As etcd names it where it says how long applying takes. */
function operationOf(request: InternalRaftRequest): string {
  // The most frequent ones first.
  if (request.put) return 'Put'
  if (request.txn) return 'Txn'
  const isOperation = (name: string, value: unknown) =>
    name !== 'header' && typeof value === 'object'
  const [field] = Object.entries(request).find(([name, value]) => isOperation(name, value)) ?? []
  return field === undefined ? 'Unknown' : goName(field)
}
