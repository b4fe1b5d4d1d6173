// This module rewrites a transaction for the log, so that every etcd version applies it as this
// server does. Most transactions need no change. These do:
//
// - A range at a given revision. Up to 3.6, a member that did not receive the request removes the
//   top-level ranges. It then applies the writes, although the revision is compacted or in the
//   future.
// - A write in a nested transaction. Older releases overlook it when they check the NOSPACE alarm
//   and the auth revision.
//
// Both are wrapped in a transaction without compares, which always succeeds. Its `success`
// branch is the original, whose ranges are then no longer at the top level. Its `failure` branch
// has one write of the original. That write never runs, but every version checks it.
import { RequestOp, TxnRequest } from '../../protocol/etcd/gen/rpc.js'
import type { TxnResult } from '../../storage/apply/txn.js'

export interface TxnEntry {
  readonly request: TxnRequest
  /** The encoded `request`. */
  readonly data: Uint8Array
  /** True if `request` wraps the original, so that its result needs `unwrapTxnResult`. */
  readonly isWrapped: boolean
}

/** Returns what to propose for a transaction that a client has sent as `data`. */
export function toTxnEntry(original: TxnRequest, data: Uint8Array): TxnEntry {
  const guard = needsWrapper(original) ? findGuard(original) : undefined
  if (guard === undefined) return { request: original, data, isWrapped: false }
  const request = { compare: [], success: [{ request_txn: original }], failure: [guard] }
  return { request, data: TxnRequest.encode(request).finish(), isWrapped: true }
}

/** Returns the result of the original transaction from that of its wrapper. */
export function unwrapTxnResult({ responses: [response] }: TxnResult): TxnResult {
  if (response?.kind !== 'txn')
    throw new Error('internal error: expected the result of a nested transaction')
  return response.result
}

const needsWrapper = ({ success, failure }: TxnRequest): boolean =>
  success.some(isAppliedDifferently) || failure.some(isAppliedDifferently)

const isAppliedDifferently = ({ request_range: range, request_txn: nested }: RequestOp): boolean =>
  nested !== undefined || (range !== undefined && range.revision !== '0')

/**
 * Returns a write that needs no permission beyond those of `txn`, or undefined if `txn` only reads.
 * It prefers a put, because only puts are rejected during a NOSPACE alarm.
 */
function findGuard(txn: TxnRequest): RequestOp | undefined {
  const ops = flatten(txn)
  const key = ops.find((op) => op.request_put)?.request_put?.key
  if (key !== undefined) return RequestOp.fromPartial({ request_put: { key } })
  return ops.find((op) => op.request_delete_range)
}

const flatten = ({ success, failure }: TxnRequest): RequestOp[] =>
  [...success, ...failure].flatMap((op) => (op.request_txn ? flatten(op.request_txn) : [op]))
