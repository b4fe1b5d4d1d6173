// `Outcomes` applies logged requests for a verification, and says how certain it is that the member
// did the same. Permissions, alarms and leases decide whether a request is rejected. A complete log
// has their history, whereas a purged one leaves only their last state in the database.
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import type { TxnRequest } from '../../../protocol/etcd/gen/rpc.js'
import { proposerIdentity } from '../../../storage/apply/request.js'
import type { AppliedState } from '../../../storage/apply/state.js'
import { canChangeAuth, visitOperations } from '../../snapshot/wal/operations.js'
import { applyLoggedRequest, type LoggedRequest } from '../../snapshot/wal/replay.js'
import type { Commit } from '../database/commits.js'
import type { Evidence } from '../evidence.js'
import { findRejection } from '../replay/apply-rules.js'
import { emptySettings, toState } from '../settings/settings.js'
import type { StoredSettings } from '../settings/stored-settings.js'

export interface OutcomeDeps {
  readonly evidence: Evidence
  readonly commit: Commit
  readonly stored: StoredSettings
  /** Whether the log has every entry since the store was empty. */
  readonly isLogComplete: boolean
}

/** A healthy member can have applied a request that is `rejected` or `disputed` in another way. */
export type Outcome = 'certain' | 'rejected' | 'disputed'

export class Outcomes {
  readonly state: AppliedState
  readonly #deps: OutcomeDeps
  /** The same keys and leases as in `state`, without permissions and alarms. */
  readonly #unchecked: AppliedState
  /** The permissions and alarms of `state` are valid for the entries after this one. */
  readonly #knownAfter: number
  readonly #hadAlarm: boolean
  readonly #startIndex: number
  readonly #seenLeases = new Set<bigint>()
  /** The leases that `state` has, although the member may not have had them. */
  readonly #assumedLeases = new Set<bigint>()
  /** The highest auth revision of a request so far, and at the last change of the users. */
  #authRevisions = { newest: 0, outdated: 0 }
  #hasAuthDispute = false

  /** Returns the outcomes of the entries after `index`. */
  static async after(index: number, deps: OutcomeDeps): Promise<Outcomes> {
    const outcomes = new Outcomes(index, deps)
    const { log, events } = deps.evidence.survey
    for (const event of events) {
      if (event.index > index || (event.kind !== 'auth' && event.kind !== 'alarm')) continue
      const request = await log.requestAt(event.index)
      if (request !== undefined) outcomes.applySetting({ request, index: event.index })
    }
    return outcomes
  }

  private constructor(startIndex: number, deps: OutcomeDeps) {
    const { evidence, commit, stored, isLogComplete } = deps
    const { events } = evidence.survey
    const { auth, alarms } = isLogComplete ? emptySettings : stored.settings
    this.#deps = deps
    this.#startIndex = startIndex
    this.state = toState({ auth, alarms, leases: [] }, evidence.random)
    const open = toState(emptySettings, evidence.random)
    this.#unchecked = { ...this.state, auth: open.auth, alarms: open.alarms }
    // etcd 3.4 stores these changes without their index, so the database may already have them.
    const mayBeAhead = events.some(
      ({ kind, index }) =>
        index > commit.consistentIndex &&
        (kind === 'alarm' || (kind === 'auth' && auth.enabled !== undefined)),
    )
    this.#knownAfter = isLogComplete ? 0 : mayBeAhead ? commit.consistentIndex : stored.stableAfter
    this.#hadAlarm = alarms.length > 0 || events.some(({ kind }) => kind === 'alarm')
  }

  /** Adds the leases that may have been granted before the first entry. */
  assumeLeases(ids: Iterable<bigint>): void {
    if (this.#startIndex === 0) return
    for (const id of ids) {
      if (id === 0n || this.#seenLeases.has(id)) continue
      this.#seenLeases.add(id)
      if (this.state.lessor.has(id)) continue
      this.state.lessor.grant(id, 0)
      this.#assumedLeases.add(id)
    }
  }

  /** Applies a request that changes no key. */
  applySetting(logged: LoggedRequest): void {
    const { request } = logged
    const { evidence, isLogComplete } = this.#deps
    this.#noteIdentity(request)
    if (request.lease_grant) {
      if (!this.#isCheckKnown(logged)) return
      const id = BigInt(request.lease_grant.ID)
      if (findRejection(this.state, request) === undefined) this.#assumedLeases.delete(id)
      applyLoggedRequest(this.state, logged)
    } else if (request.compaction || request.alarm) {
      if (isLogComplete) applyLoggedRequest(this.state, logged)
    } else if (canChangeAuth(request)) {
      const { revision } = this.state.auth
      if (isLogComplete && evidence.rules.apply(this.state, logged)) this.#hasAuthDispute = true
      if (!isLogComplete || this.state.auth.revision !== revision)
        this.#authRevisions.outdated = this.#authRevisions.newest
    }
  }

  /** Returns whether the files show the state that has decided about a write. */
  isKnown(logged: LoggedRequest): boolean {
    const { commit, isLogComplete } = this.#deps
    const { txn } = logged.request
    if (leasesOf(logged.request).some((id) => this.#assumedLeases.has(id))) return false
    if (!isLogComplete && txn && readsBefore(txn, commit.compactRevision)) return false
    return this.#isCheckKnown(logged)
  }

  /** Applies a write for which `isKnown` is true. */
  applyWrite(logged: LoggedRequest): Outcome {
    const { request, index } = logged
    this.#noteIdentity(request)
    if (index <= this.#knownAfter) {
      applyLoggedRequest(this.#unchecked, logged)
      return 'certain'
    }
    const isRejected = findRejection(this.state, request) !== undefined
    const isDisputed = this.#deps.evidence.rules.apply(this.state, logged)
    if (isRejected) return 'rejected'
    const identity = this.state.auth.isEnabled ? proposerIdentity(request) : undefined
    // etcd 3.4 repeats changes of the users after a restart, so its auth revision can be higher.
    const mayBeDenied =
      identity !== undefined &&
      (identity.revision <= this.#authRevisions.outdated ||
        (this.#hasAuthDispute && identity.user !== 'root'))
    return isDisputed || mayBeDenied ? 'disputed' : 'certain'
  }

  /** Applies a write for which `isKnown` is false, if the database shows it as accepted. */
  followDatabase(logged: LoggedRequest, { isAccepted }: { isAccepted: boolean }): void {
    const { request } = logged
    this.#noteIdentity(request)
    if (isAccepted) applyLoggedRequest(this.#unchecked, logged)
    for (const id of leasesOf(request)) {
      if (!isAccepted && request.lease_revoke) this.#assumedLeases.add(id)
      else if (isAccepted && !request.txn) this.#assumedLeases.delete(id)
    }
  }

  #isCheckKnown({ request, index }: LoggedRequest): boolean {
    if (index > this.#knownAfter) return true
    const identity = proposerIdentity(request)
    const isRoot = identity?.user === 'root' && identity.revision > this.#authRevisions.outdated
    return isRoot && !this.#hadAlarm && !request.lease_grant
  }

  #noteIdentity(request: InternalRaftRequest): void {
    const revision = proposerIdentity(request)?.revision ?? 0
    // The bundled server logs root's revocations with the highest possible revision.
    if (request.lease_revoke === undefined && revision > this.#authRevisions.newest)
      this.#authRevisions.newest = revision
  }
}

function leasesOf(request: InternalRaftRequest): bigint[] {
  const ids = request.lease_revoke ? [BigInt(request.lease_revoke.ID)] : []
  visitOperations(request, { onPut: ({ lease }) => lease !== '0' && ids.push(BigInt(lease)) })
  return ids
}

/**
 * Returns whether the request is a transaction with a read that can fail. Up to etcd 3.6, a member
 * skips the reads if no client waits for it, and then applies the writes regardless.
 */
export const hasFallibleRead = ({ txn }: InternalRaftRequest): boolean =>
  txn !== undefined && readsBefore(txn, Number.POSITIVE_INFINITY)

/** Returns whether the transaction reads a past revision below `revision`. */
const readsBefore = ({ success, failure }: TxnRequest, revision: number): boolean =>
  [...success, ...failure].some(({ request_range: range, request_txn: nested }) => {
    const read = Number(range?.revision ?? 0)
    return (read > 0 && read < revision) || (nested !== undefined && readsBefore(nested, revision))
  })
