// Patch releases of etcd 3.4 to 3.6 disagree about a few requests, and a data directory does not
// record its patch release. `ApplyRules` recognizes such a disputed request during a replay. What
// follows it is exact only if a later record of the database confirms the outcome.
import type { InternalRaftRequest } from '../../../protocol/etcd/gen/raft_internal.js'
import type { RequestOp, TxnRequest } from '../../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'
import { checkRequest, proposerIdentity } from '../../../storage/apply/request.js'
import type { AppliedState } from '../../../storage/apply/state.js'
import { applyLoggedRequest, type LoggedRequest } from '../../snapshot/wal/replay.js'

export const disputeNotice =
  'the WAL has a request that some etcd releases reject and others apply, ' +
  'and the database does not show which this member did'

interface RuleOptions {
  /** Whether the member ran etcd 3.7 or later, whose releases check permissions alike. */
  readonly isRecent: boolean
  /** Whether to apply a disputed transaction, as old releases do. */
  readonly isLenient: boolean
}

export class ApplyRules {
  readonly #options: RuleOptions
  #hasDispute = false

  constructor(options: RuleOptions) {
    this.#options = options
  }

  /** Whether a disputed request has been applied. */
  get hasDispute(): boolean {
    return this.#hasDispute
  }

  /** Returns the other rules, if they could have led to another result so far. */
  alternative(): ApplyRules | undefined {
    return this.#hasDispute ? new ApplyRules({ ...this.#options, isLenient: true }) : undefined
  }

  /** Applies a request, and returns whether it is disputed. */
  apply(state: AppliedState, { request, index }: LoggedRequest): boolean {
    const isDisputed = this.#isDisputed(state, request)
    this.#hasDispute ||= isDisputed
    const { header, txn } = request
    const skipsCheck = isDisputed && this.#options.isLenient && header && txn
    const applied = skipsCheck ? { ...request, header: { ...header, username: 'root' } } : request
    applyLoggedRequest(state, { request: applied, index })
    return isDisputed
  }

  #isDisputed(state: AppliedState, request: InternalRaftRequest): boolean {
    const { txn, lease_revoke: revoke } = request
    const { auth, lessor, alarms } = state
    const rejection = findRejection(state, request)
    if (this.#options.isRecent && rejection !== 'noSpace') return false
    if (rejection === undefined) {
      // Old releases reject a revocation by root if users or roles have changed since its proposal.
      if (revoke === undefined || !auth.isEnabled) return false
      const hasKeys = (lessor.timeToLive(BigInt(revoke.ID))?.keys.length ?? 0) > 0
      return hasKeys && (proposerIdentity(request)?.revision ?? 0) < auth.revision
    }
    // Old releases accept an invalid permission, and check no permission during an alarm.
    if (rejection === 'invalidAuthMgmt') return true
    if (rejection === 'permissionDenied' && alarms.list().length > 0) return true
    return txn !== undefined && !findRejection(state, { ...request, txn: checkedByAll(txn) })
  }
}

/** Returns why the alarms or the permissions reject a request, if they do. */
export function findRejection(
  state: AppliedState,
  request: InternalRaftRequest,
): EtcdError['code'] | undefined {
  try {
    checkRequest(state, request, proposerIdentity(request))
    return undefined
  } catch (error) {
    if (error instanceof EtcdError) return error.code
    throw error
  }
}

/** Removes what old releases do not check: nested transactions, and a put's lease and `prev_kv`. */
function checkedByAll(txn: TxnRequest): TxnRequest {
  const reduce = (operations: readonly RequestOp[]): RequestOp[] =>
    operations
      .filter(({ request_txn: nested }) => nested === undefined)
      .map((it) =>
        it.request_put ? { request_put: { ...it.request_put, lease: '0', prev_kv: false } } : it,
      )
  return { ...txn, success: reduce(txn.success), failure: reduce(txn.failure) }
}
