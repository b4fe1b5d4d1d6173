// `Replay` applies WAL entries with the server's own code, and stores the records that they write.
// It works on one chunk of the log at a time, and loads only the keys on which that chunk depends,
// so neither the log nor the database has to fit in memory.
import type { Random } from '../../../platform/random.js'
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import type { AppliedState } from '../../../storage/apply/state.js'
import type { Item } from '../../../storage/bbolt/page.js'
import { sortByKey } from '../../../storage/bucket-items.js'
import { canChangeAuth, canChangeKeys } from '../../snapshot/wal/operations.js'
import { type LoggedRequest, loadKeys, recordsAfter } from '../../snapshot/wal/replay.js'
import type { KeyLeaf } from '../database/key-leaf.js'
import { type LeafStore, withValue } from '../database/leaf-store.js'
import type { IndexRange, MemberLog } from '../log/member-log.js'
import { type RevisionRange, rangeAfter } from '../report.js'
import { type Settings, settingsOf, toState } from '../settings/settings.js'
import type { ApplyRules } from './apply-rules.js'
import type { Inference } from './infer-outcomes.js'
import { findDependencies } from './key-candidates.js'
import type { LiveKeys } from './live-keys.js'
import { describeWrite } from './logged-writes.js'

export interface ReplayDeps {
  readonly log: MemberLog
  readonly store: LeafStore
  readonly random: Random
  readonly rules: ApplyRules
}

export interface StoreRevisions {
  readonly revision: number
  readonly compactRevision: number
}

const noValue = Buffer.alloc(0)

export class Replay {
  /** The records that the replay has written. */
  readonly leaves: KeyLeaf[] = []
  readonly #keys: LiveKeys
  readonly #deps: ReplayDeps
  #revisions: StoreRevisions
  /** The revision before each disputed request. */
  readonly #disputes: number[] = []
  /** The revision before each conditional write that failed here, but perhaps not on the member. */
  readonly #rejections: number[] = []
  #outcomes: Inference['outcomes'] = new Map()
  #skipsRevisions = false
  #hasAuthDispute = false
  #entryCount = 0
  #writeCount = 0
  #appliedIndex = 0

  /** `keys` is the state at `start`. The replay adds its records to it. */
  constructor(keys: LiveKeys, start: StoreRevisions, deps: ReplayDeps) {
    this.#keys = keys
    this.#revisions = start
    this.#deps = deps
  }

  get revision(): number {
    return this.#revisions.revision
  }

  get compactRevision(): number {
    return this.#revisions.compactRevision
  }

  get appliedIndex(): number {
    return this.#appliedIndex
  }

  get hasAuthDispute(): boolean {
    return this.#hasAuthDispute
  }

  get entryCount(): number {
    return this.#entryCount
  }

  /** The number of requests that could have changed a key, whether or not they did. */
  get writeCount(): number {
    return this.#writeCount
  }

  /** Returns the revisions that depend on a disputed request after the last confirmed record. */
  disputedAfter(confirmedRevision: number): RevisionRange | undefined {
    const revision = this.#disputes.find((it) => it >= confirmedRevision)
    return revision === undefined ? undefined : rangeAfter(revision)
  }

  /** Counts the conditional writes after `revision` that the member may have applied. */
  countRejectionsAfter(revision: number): number {
    return this.#rejections.filter((it) => it >= revision).length
  }

  /**
   * Makes the replay follow the outcomes instead of evaluating their comparisons. With
   * `skipsRevisions` it also takes their revisions, and is compacted up to the last one it skips.
   */
  follow({ outcomes, baseRevision }: Inference, options: { skipsRevisions: boolean }): void {
    this.#outcomes = outcomes
    this.#skipsRevisions = options.skipsRevisions
    if (options.skipsRevisions && baseRevision > this.revision)
      this.#revisions = { revision: baseRevision, compactRevision: baseRevision }
  }

  /** Applies the selected requests of the range, and returns the resulting settings. */
  async run(
    range: IndexRange,
    settings: Settings,
    isSelected: (request: InternalRaftRequest) => boolean = () => true,
  ): Promise<Settings> {
    const { log, store, random } = this.#deps
    if (range.through <= range.after) return settings
    const state = toState(settings, random)
    const loadedLeases = new Set<bigint>()
    for await (const batch of log.requests(range)) {
      const requests = batch.filter(({ request }) => !request.authenticate && isSelected(request))
      const records = await readDependencies(requests, { keys: this.#keys, store, loadedLeases })
      const leaves = await store.append(this.#apply(state, records, requests))
      await this.#keys.add(leaves)
      for (const leaf of leaves) this.leaves.push(leaf)
    }
    this.#entryCount += log.count(range)
    this.#appliedIndex = range.through
    return settingsOf(state)
  }

  #apply(state: AppliedState, records: Item[], requests: readonly LoggedRequest[]): Item[] {
    const { revision: lastRevision, compactRevision } = this.#revisions
    loadKeys(state, records, { file: 'db', lastRevision, compactRevision })
    for (const logged of requests) {
      this.#applyRequest(state, logged)
      if (canChangeKeys(logged.request)) this.#writeCount++
    }
    const { store } = state
    this.#revisions = { revision: store.revision, compactRevision: store.compactRevision }
    return recordsAfter(state, lastRevision)
  }

  #applyRequest(state: AppliedState, { request, index }: LoggedRequest): void {
    const { store } = state
    const outcome = this.#outcomes.get(index)
    if (outcome?.isApplied === false) return
    if (this.#skipsRevisions && outcome?.revision !== undefined) store.skipTo(outcome.revision - 1)
    const { revision } = store
    const { txn } = request
    const applied = outcome && txn ? { ...request, txn: { ...txn, compare: [] } } : request
    if (this.#deps.rules.apply(state, { request: applied, index })) {
      this.#disputes.push(revision)
      this.#hasAuthDispute ||= canChangeAuth(request)
    }
    const hasFailed = store.revision === revision && !!applied.txn?.compare.length
    if (hasFailed && describeWrite(request, index) !== undefined) this.#rejections.push(revision)
  }
}

interface DependencyDeps {
  readonly keys: LiveKeys
  readonly store: LeafStore
  /** The leases whose keys the lessor already has. The call adds to them. */
  readonly loadedLeases: Set<bigint>
}

/** Returns the newest record of each key on which the requests depend, in revision order. */
export async function readDependencies(
  requests: readonly LoggedRequest[],
  { keys: liveKeys, store, loadedLeases }: DependencyDeps,
): Promise<Item[]> {
  const { candidates } = liveKeys
  const { keys, ranges, leases } = findDependencies(requests)
  for (const range of ranges) {
    for (const key of candidates.inRange(range)) keys.set(key, keys.get(key) || range.needsValue)
  }
  for (const [id, isRevoked] of leases) {
    // The lessor keeps the keys of a lease, so only their deletion needs their records again.
    if (loadedLeases.has(id) && !isRevoked) continue
    loadedLeases.add(id)
    for (const key of candidates.ofLease(id)) keys.set(key, keys.get(key) ?? false)
  }
  const records: Item[] = []
  for (const [key, needsValue] of keys) {
    const location = liveKeys.locate(Buffer.from(key, 'latin1'))
    if (location === undefined) continue
    const record = await store.readItem(location)
    records.push(needsValue ? record : withValue(record, noValue))
  }
  return sortByKey(records)
}
