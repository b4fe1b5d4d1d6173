// `Applier` applies committed Raft log entries to the state of a member. `applyRequest` executes
// the individual requests. This module tracks the applied position, applies membership changes, and
// delivers each outcome, by request ID, to the caller that waits for it on this member.
//
// After a restart, Raft replays entries that the database file already reflects. Such entries are
// skipped, except that membership changes are passed to Raft again, because Raft keeps its
// configuration separately. A replayed change is validated against the membership as it was at that
// time, so that a change that was rejected then is rejected again.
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
import { type SlowRequests, toGoName } from './slow-requests.js'
import type { RequestWait } from './wait.js'

/**
 * The result of applying a request. The service that proposed the request builds its response from
 * it. For a compaction, `removed` resolves when the compacted records have been removed from
 * memory.
 */
export type Outcome =
  | Exclude<ApplyResult, { kind: 'compaction' }>
  | { kind: 'compaction'; revision: number; removed: Promise<void> }
  | { kind: 'members'; members: MemberRecord[] }

/** The state that entries are applied to, and the callbacks that report their effects. */
export interface ApplierDeps extends AppliedState {
  membership: Membership
  /** The requests that were proposed on this member and wait for their outcome. */
  wait: RequestWait<Outcome>
  /** Passes a membership change to Raft. A `node_id` of 0n marks a change that has no effect. */
  applyConfChange(change: ConfChange): void
  /** Called when a change has taken effect in the membership. */
  onConfChange(change: ConfChange): void
  /** Removes compacted revisions incrementally, and resolves when all of them are gone. */
  removeCompacted(): Promise<void>
  /**
   * Called after a batch of entries if at least one successful request in it counts toward the
   * quota (a put, a transaction that contains one, or a lease grant).
   */
  onGrown(): void
  /**
   * Called between entries, each time `memoryCheckBytes` of them have been applied.
   * @throws if the member cannot hold more
   */
  checkMemory(): void
  /** Records statistics. They do not affect the result of applying. */
  stats: ApplyStats
  /** Logs a warning for each request that is slow to apply. */
  slow: Pick<SlowRequests, 'applyThresholdMs' | 'onApplied'>
}

type ApplyStats = Pick<
  MemberStats,
  'startApplying' | 'recordApply' | 'recordLeaseGrant' | 'leasesRevoked'
>

/** Entries of this total size add less than a megabyte to the heap. A batch can add over 20. */
const memoryCheckBytes = 16 * 1024

export class Applier {
  readonly #deps: ApplierDeps
  readonly #replayMembership: Membership
  /** The index of the last entry that the state reflects. */
  #appliedIndex: number
  #appliedTerm: number
  #hasGrown = false
  #uncheckedBytes = 0

  /**
   * `consistent` is the position of the last entry that the state reflects. `replayMembership` is
   * the membership at the index from which Raft replays entries, which is at or before
   * `consistent`.
   */
  constructor(
    deps: ApplierDeps,
    consistent: { index: number; term: number },
    replayMembership: Membership,
  ) {
    this.#deps = deps
    this.#replayMembership = replayMembership
    this.#appliedIndex = consistent.index
    this.#appliedTerm = consistent.term
  }

  /** The position of the last applied entry. A checkpoint taken now records this position. */
  get position(): { index: number; term: number } {
    return { index: this.#appliedIndex, term: this.#appliedTerm }
  }

  /**
   * Moves the applied position after the state was replaced by a snapshot taken at that position.
   */
  jumpTo({ index, term }: { index: number; term: number }): void {
    this.#appliedIndex = index
    this.#appliedTerm = term
  }

  apply(entries: readonly Entry[]): void {
    this.#deps.stats.startApplying()
    for (const entry of entries) {
      const isNew = entry.Index > this.#appliedIndex
      if (entry.Type === EntryType.EntryConfChange) this.#applyConfChangeEntry(entry, isNew)
      else if (isNew && entry.Data !== undefined && entry.Data.length > 0)
        this.#applyNormalEntry(entry.Data, entry.Index)
      if (isNew) {
        this.#appliedIndex = entry.Index
        this.#appliedTerm = entry.Term
      }
      if (this.#uncheckedBytes < memoryCheckBytes) continue
      this.#uncheckedBytes = 0
      this.#deps.checkMemory()
    }
    if (this.#hasGrown) this.#deps.onGrown()
    this.#hasGrown = false
  }

  #applyNormalEntry(data: Buffer, index: number): void {
    this.#uncheckedBytes += data.length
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
      // As in etcd, a request that names a compacted revision is counted as a success.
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

/**
 * The tag bytes in the header of an encoded request: two for the header itself (protobuf field
 * 100), and one for the ID field inside it.
 */
const idHeaderTags = [0xa2, 0x06, 0x08] as const

/**
 * Returns the request ID of an entry, and the offset at which the request ends and the header
 * begins. This fast path handles the layout of nearly all entries: a request whose field tag takes
 * one byte, followed by a header that contains only the ID. Returns undefined for any other entry,
 * which must be decoded in full.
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

/** Returns the name of the operation as etcd reports it in its apply duration metric. */
function operationName(request: InternalRaftRequest): string {
  // Check the most frequent operations first.
  if (request.put) return 'Put'
  if (request.txn) return 'Txn'
  const isOperation = (name: string, value: unknown) =>
    name !== 'header' && typeof value === 'object'
  const [field] = Object.entries(request).find(([name, value]) => isOperation(name, value)) ?? []
  return field === undefined ? 'Unknown' : toGoName(field)
}
