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
import { type ApplyResult, applyRequest } from '../storage/apply/request.js'
import type { AppliedState } from '../storage/apply/state.js'
import type { MemberRecord } from '../storage/schema.js'
import { decodeV2Request } from '../storage/v2-request.js'
import { applyMemberAttributes, applyV2Request } from './membership/member-attributes.js'
import type { Membership } from './membership/membership.js'
import type { MemberStats } from './metrics/member-stats.js'
import { requestCost } from './request-cost.js'
import { goName, type SlowRequests } from './slow-requests.js'
import type { RequestWait } from './wait.js'

/** What a request gave; the service that proposed it makes the answer of it. */
export type Outcome =
  | Exclude<ApplyResult, { kind: 'compaction' }>
  | { kind: 'compaction'; revision: number; removed: Promise<void> }
  | { kind: 'members'; members: MemberRecord[] }

export interface ApplierDeps extends AppliedState {
  membership: Membership
  wait: RequestWait<Outcome>
  /** Tells raft of a change; an id of 0n says that it has no effect. */
  applyConfChange(change: ConfChange): void
  /** Called when a change has taken effect in the membership. */
  onConfChange(change: ConfChange): void
  /** Removes what a compaction left behind, a little at a time; resolves when it is gone. */
  removeCompacted(): Promise<void>
  /** Called after entries of which some have added to the store. */
  onGrown(): void
  /** Takes note; nothing depends on it. */
  stats: ApplyStats
  slow: Pick<SlowRequests, 'applyThresholdMs' | 'onApplied'>
}

type ApplyStats = Pick<
  MemberStats,
  'startApplying' | 'recordApply' | 'recordLeaseGrant' | 'leasesRevoked'
>

export class Applier {
  readonly #deps: ApplierDeps
  readonly #replayMembership: Membership
  /** Index of the last entry whose effect the state contains. */
  #index: number
  #term: number
  #hasGrown = false

  /** `past`: the membership where raft begins to hand out entries, at or before `consistent`. */
  constructor(
    deps: ApplierDeps,
    consistent: { index: number; term: number },
    replayMembership: Membership,
  ) {
    this.#deps = deps
    this.#replayMembership = replayMembership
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
    this.#deps.stats.startApplying()
    for (const entry of entries) {
      const isNew = entry.Index > this.#index
      if (entry.Type === EntryType.EntryConfChange) this.#applyConfChangeEntry(entry, isNew)
      else if (isNew && entry.Data !== undefined && entry.Data.length > 0)
        this.#applyNormalEntry(entry.Data, entry.Index)
      if (isNew) {
        this.#index = entry.Index
        this.#term = entry.Term
      }
    }
    if (this.#hasGrown) this.#deps.onGrown()
    this.#hasGrown = false
  }

  #applyNormalEntry(data: Buffer, index: number): void {
    const v2Request = decodeV2Request(data)
    if (v2Request !== undefined) {
      applyV2Request(v2Request, this.#deps.membership)
      this.#deps.wait.resolve(BigInt(v2Request.ID), this.#doneOutcome())
      return
    }
    const idHeader = parseIdHeader(data)
    const { wait, stats, slow } = this.#deps
    const request =
      (idHeader && wait.decodedRequest(data, idHeader.id)) ??
      InternalRaftRequest.decode(data, idHeader?.requestEnd)
    const id = idHeader?.id ?? BigInt(request.header?.ID ?? request.ID)
    try {
      wait.resolve(id, this.#applyRequest(request, index))
      this.#hasGrown ||= requestCost(request) > 0
      const tookMs = stats.recordApply(operationName(request), true)
      if (tookMs > slow.applyThresholdMs) slow.onApplied({ id, request, tookMs })
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error
      wait.reject(id, error)
      // As etcd: what names a compacted revision was not refused.
      const tookMs = stats.recordApply(operationName(request), error.code === 'compacted')
      if (tookMs > slow.applyThresholdMs)
        slow.onApplied({ id, request, tookMs, error: error.message })
    }
  }

  #applyConfChangeEntry(entry: Entry, isNew: boolean): void {
    const { applyConfChange, wait } = this.#deps
    const membership = isNew ? this.#deps.membership : this.#replayMembership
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
    this.#deps.onConfChange(change)
    wait.resolve(change.id, { kind: 'members', members: membership.list() })
  }

  #applyRequest(request: InternalRaftRequest, index: number): Outcome {
    const { stats, removeCompacted } = this.#deps
    const applied = applyRequest(this.#deps, request, index)
    if (applied === undefined) return this.#applyClusterRequest(request)
    if (applied.kind === 'compaction') return { ...applied, removed: removeCompacted() }
    if (applied.kind === 'leaseGrant') stats.recordLeaseGrant(applied.ttlSeconds)
    if (request.lease_revoke) stats.leasesRevoked.add()
    return applied
  }

  #applyClusterRequest(request: InternalRaftRequest): Outcome {
    const { membership } = this.#deps
    if (request.cluster_version_set) membership.agreedVersion = request.cluster_version_set.ver
    if (request.downgrade_info_set) {
      const { enabled, ver } = request.downgrade_info_set
      membership.downgrade = { enabled, targetVersion: enabled ? ver : '' }
    }
    applyMemberAttributes(request, membership)
    return this.#doneOutcome()
  }

  #doneOutcome(): Outcome {
    return { kind: 'done', revision: this.#deps.store.revision }
  }
}

/** Field 100, and the id in it. */
const idHeaderTags = [0xa2, 0x06, 0x08] as const

/**
 * The id of an entry whose header has nothing else, as nearly all have, and where the request
 * before it ends. Undefined: the entry has to be decoded as a whole.
 */
export function parseIdHeader(data: Buffer): { id: bigint; requestEnd: number } | undefined {
  const lengthEnd = varintEnd(data, 1, data.length)
  const headerOffset = lengthEnd + readVarint(data, 1, lengthEnd)
  const [first, second, idTag] = idHeaderTags
  if (
    data[headerOffset] !== first ||
    data[headerOffset + 1] !== second ||
    data[headerOffset + 3] !== idTag
  )
    return undefined
  const end = varintEnd(data, headerOffset + 4, data.length)
  if (end !== data.length || (data[0] as number) >= 0x80) return undefined
  return {
    id: BigInt.asUintN(64, readVarint64(data, headerOffset + 4, end)),
    requestEnd: headerOffset,
  }
}

/** As etcd names it where it says how long applying takes. */
function operationName(request: InternalRaftRequest): string {
  // The most frequent ones first.
  if (request.put) return 'Put'
  if (request.txn) return 'Txn'
  const isOperation = (name: string, value: unknown) =>
    name !== 'header' && typeof value === 'object'
  const [field] = Object.entries(request).find(([name, value]) => isOperation(name, value)) ?? []
  return field === undefined ? 'Unknown' : goName(field)
}
