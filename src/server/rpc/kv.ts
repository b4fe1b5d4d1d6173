// This module implements the KV service. Writes go through the Raft log. Reads are served from the
// local store. Unless a read is serializable, it first waits until the store is known to be up to
// date.
import { encodeBytesField } from '../../protocol/etcd/field-writer.js'
import type { InternalRaftRequest } from '../../protocol/etcd/gen/raft_internal.js'
import {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { ServerCall, ServerStream } from '../../protocol/grpc/server/server.js'
import { checkRead, checkTxn } from '../../storage/apply/permission.js'
import { checkRange, executeRange } from '../../storage/apply/range.js'
import {
  checkPath,
  choosePath,
  executeReads,
  isReadOnly,
  isSerializable,
} from '../../storage/apply/txn.js'
import type { Identity } from '../../storage/auth/token.js'
import type { Outcome } from '../apply.js'
import { type RequestField, requestField } from '../proposer.js'
import { putCost, txnCost } from '../request-cost.js'
import { type MethodTable, service, streaming, unary } from './handlers.js'
import {
  encodeOpResult,
  encodeRangeResult,
  encodeTxnResult,
  estimateRangeBytes,
  estimateTxnBytes,
} from './kv-responses.js'
import { precheck } from './precheck.js'
import { rangeChunks } from './range-stream.js'
import type { ServiceDeps } from './service-deps.js'
import { toTxnEntry, unwrapTxnResult } from './txn-entry.js'

/** The dependencies of the KV service. */
type KvDeps = Pick<
  ServiceDeps,
  | 'config'
  | 'store'
  | 'lessor'
  | 'auth'
  | 'alarms'
  | 'access'
  | 'node'
  | 'proposer'
  | 'headers'
  | 'isLearner'
  | 'quotaCheck'
>

export function kvService(deps: KvDeps): MethodTable {
  const toResponse = (outcome: Outcome) => encodeWriteOutcome(deps, outcome)
  return service('etcdserverpb.KV', {
    Range: unary((data, call) => range(deps, data, call)),
    RangeStream: streaming((stream) => rangeStream(deps, stream)),
    Put: unary((data, call) => put(deps, data, call).then(toResponse)),
    DeleteRange: unary((data, call) => deleteRange(deps, data, call).then(toResponse)),
    Txn: unary((data, call) => txn(deps, data, call)),
    Compact: unary((data, call) => compact(deps, data, call)),
  })
}

function range(deps: KvDeps, data: Buffer, call: ServerCall): Promise<Buffer> | Buffer {
  const request = RangeRequest.decode(data)
  checkRange(request)
  const read = () => {
    const identity = deps.access.identify(call)
    if (!(identity instanceof Promise)) return readRange(deps, request, call, identity)
    return identity.then((resolvedIdentity) => readRange(deps, request, call, resolvedIdentity))
  }
  if (request.serializable) return read()
  if (deps.isLearner()) throw new EtcdError('notSupportedForLearner')
  return deps.node.linearizable().then(read)
}

function readRange(
  deps: KvDeps,
  request: RangeRequest,
  call: ServerCall,
  identity: Identity | undefined,
): Promise<Buffer> | Buffer {
  checkRead(deps, request, identity)
  const result = executeRange(deps.store, request)
  const header = deps.headers.encoded(deps.store.revision)
  // The result holds only references, but the encoded response copies all the data, so wait until
  // the gRPC server has buffer capacity for it.
  const capacityWait = request.keys_only
    ? undefined
    : call.reserveResponse?.(estimateRangeBytes(result))
  if (capacityWait === undefined) return encodeRangeResult(header, request, result)
  return capacityWait.then(() => encodeRangeResult(header, request, result))
}

async function rangeStream(deps: KvDeps, stream: ServerStream): Promise<void> {
  for await (const data of stream) {
    const request = RangeRequest.decode(data)
    checkRange(request)
    const chunks = rangeChunks(deps.store, request, deps.config.maxRequestBytes)
    if (!request.serializable) await deps.node.linearizable()
    const identity = await deps.access.identify(stream)
    checkRead(deps, request, identity)
    for (const { result, headerRevision } of chunks) {
      const header = headerRevision === undefined ? undefined : deps.headers.encoded(headerRevision)
      await stream.write(encodeBytesField(1, encodeRangeResult(header, request, result)))
    }
    // The user may have lost access to the keys while they were being sent.
    if (identity !== undefined && identity.revision !== deps.auth.revision) {
      throw new EtcdError('authOldRevision')
    }
    return
  }
}

function put(deps: KvDeps, data: Buffer, call: ServerCall): Promise<Outcome> {
  const request = PutRequest.decode(data)
  const quotaRejection = deps.quotaCheck(putCost(request))
  if (quotaRejection !== undefined) return quotaRejection.then(() => put(deps, data, call))
  checkPutRequest(request)
  return propose(deps, requestField.put, data, { caller: call, request: { put: request } })
}

function deleteRange(deps: KvDeps, data: Buffer, call: ServerCall): Promise<Outcome> {
  const request = DeleteRangeRequest.decode(data)
  checkDeleteRequest(request)
  const options = { caller: call, request: { delete_range: request } }
  return propose(deps, requestField.deleteRange, data, options)
}

/**
 * Checks the request and proposes it. It avoids `await`, which has a cost, because most
 * calls have nothing to wait for before the proposal.
 */
function propose(
  deps: KvDeps,
  field: RequestField,
  data: Uint8Array,
  { caller, request }: { caller: ServerCall; request: Partial<InternalRaftRequest> },
): Promise<Outcome> {
  const { proposer } = deps
  const identity = precheck(deps, request, caller)
  if (!(identity instanceof Promise))
    return proposer.propose(field, data, { identity, caller, request })
  return identity.then((resolvedIdentity) =>
    proposer.propose(field, data, { identity: resolvedIdentity, caller, request }),
  )
}

function encodeWriteOutcome({ headers }: KvDeps, outcome: Outcome): Buffer {
  if (outcome.kind !== 'operation')
    throw new Error(`internal error: ${outcome.kind} is not the outcome of a write`)
  return encodeOpResult(headers.encoded(outcome.revision), outcome.result)
}

async function txn(deps: KvDeps, data: Buffer, call: ServerCall): Promise<Buffer> {
  const request = TxnRequest.decode(data)
  const quotaRejection = deps.quotaCheck(txnCost(request))
  if (quotaRejection !== undefined) await quotaRejection
  checkTxnRequest(request, deps.config.maxTxnOps)
  if (isReadOnly(request)) return readOnlyTxn(deps, request, call)
  const entry = toTxnEntry(request, data)
  const outcome = await propose(deps, requestField.txn, entry.data, {
    caller: call,
    request: { txn: entry.request },
  })
  if (outcome.kind !== 'txn')
    throw new Error(`internal error: ${outcome.kind} is not the outcome of a txn`)
  const result = entry.isWrapped ? unwrapTxnResult(outcome.result) : outcome.result
  const capacityWait = call.reserveResponse?.(estimateTxnBytes(result))
  if (capacityWait !== undefined) await capacityWait
  return encodeTxnResult(deps.headers.encoded(outcome.revision), result)
}

async function readOnlyTxn(deps: KvDeps, request: TxnRequest, call: ServerCall): Promise<Buffer> {
  const { store, node, headers } = deps
  if (!isSerializable(request)) await node.linearizable()
  checkTxn(deps, request, await deps.access.identify(call))
  const path = choosePath(store, request)
  checkPath(store, request, path, deps.lessor)
  const result = executeReads(store, request, path)
  const header = headers.encoded(store.revision)
  const capacityWait = call.reserveResponse?.(estimateTxnBytes(result))
  if (capacityWait !== undefined) await capacityWait
  return encodeTxnResult(header, result)
}

async function compact(deps: KvDeps, data: Buffer, call: ServerCall): Promise<Uint8Array> {
  const compaction = CompactionRequest.decode(data)
  const options = { caller: call, request: { compaction } }
  const outcome = await propose(deps, requestField.compaction, data, options)
  if (outcome.kind !== 'compaction') throw new EtcdError('compacted')
  if (compaction.physical) await outcome.removed
  return CompactionResponse.encode({ header: deps.headers.message(outcome.revision) }).finish()
}

/**
 * Validates a put before it may enter the log, independently of the state. The error texts and
 * their order match etcd's, and a rejected request changes nothing.
 * @throws EtcdError emptyKey, valueProvided, leaseProvided
 */
function checkPutRequest(request: PutRequest): void {
  if (request.key.length === 0) throw new EtcdError('emptyKey')
  if (request.ignore_value && request.value.length > 0) throw new EtcdError('valueProvided')
  if (request.ignore_lease && request.lease !== '0') throw new EtcdError('leaseProvided')
}

/**
 * Validates a delete before it may enter the log.
 * @throws EtcdError emptyKey
 */
function checkDeleteRequest(request: DeleteRangeRequest): void {
  if (request.key.length === 0) throw new EtcdError('emptyKey')
}

/**
 * Validates a transaction. `opsMax` limits the length of each list (compare, success and failure).
 * For a nested transaction, the limit is reduced by the longest list of each enclosing one.
 * @throws EtcdError tooManyOps, emptyKey, duplicateKey, and the errors of the operations
 */
function checkTxnRequest(request: TxnRequest, opsMax: number): void {
  checkOperations(request, opsMax)
  if (mayRepeatKeys(request.success)) checkDuplicateKeys(request.success)
  if (mayRepeatKeys(request.failure)) checkDuplicateKeys(request.failure)
}

/**
 * Returns whether `ops` could modify a key twice. A single write that is not a transaction has
 * nothing to conflict with.
 */
const mayRepeatKeys = (ops: readonly RequestOp[]): boolean => {
  const writes = ops.filter((op) => op.request_range === undefined)
  return writes.length > 1 || writes[0]?.request_txn !== undefined
}

function checkOperations(request: TxnRequest, opsMax: number): void {
  const { compare, success, failure } = request
  const usedOps = Math.max(compare.length, success.length, failure.length)
  if (usedOps > opsMax) throw new EtcdError('tooManyOps')
  for (const { key } of compare) if (key.length === 0) throw new EtcdError('emptyKey')
  for (const op of success) checkOperation(op, opsMax - usedOps)
  for (const op of failure) checkOperation(op, opsMax - usedOps)
}

function checkOperation(op: RequestOp, opsMax: number): void {
  if (op.request_range) checkRange(op.request_range)
  else if (op.request_put) checkPutRequest(op.request_put)
  else if (op.request_delete_range) checkDeleteRequest(op.request_delete_range)
  else if (op.request_txn) checkOperations(op.request_txn, opsMax)
  else throw new EtcdError('keyNotFound')
}

/** The keys that a list of operations puts, and the intervals that it deletes. */
interface ModifiedKeys {
  puts: Set<string>
  deletes: Interval[]
}

/**
 * A key range as latin1 strings, so that comparison is by unsigned byte. If `end` is undefined, the
 * range is a single key.
 */
interface Interval {
  begin: string
  end: string | undefined
}

/**
 * Checks that one execution of a transaction does not put a key twice, or both put and delete it,
 * and returns the modified keys. The two branches of a nested transaction are mutually exclusive,
 * so they may modify the same keys. As in etcd, this check treats an open-ended delete (`range_end`
 * is `\0`) as covering no key.
 * @throws EtcdError duplicateKey
 */
function checkDuplicateKeys(ops: readonly RequestOp[]): ModifiedKeys {
  const puts = new Set<string>()
  const deletes: Interval[] = ops.flatMap((op) =>
    op.request_delete_range ? [toInterval(op.request_delete_range)] : [],
  )
  const checkUnmodified = (key: string) => {
    if (puts.has(key) || deletes.some((each) => covers(each, key))) {
      throw new EtcdError('duplicateKey')
    }
  }
  for (const { request_txn: nested } of ops) {
    if (nested === undefined) continue
    const success = checkDuplicateKeys(nested.success)
    const failure = checkDuplicateKeys(nested.failure)
    const nestedPuts = new Set([...success.puts, ...failure.puts])
    for (const key of nestedPuts) checkUnmodified(key)
    for (const key of nestedPuts) puts.add(key)
    deletes.push(...success.deletes, ...failure.deletes)
  }
  for (const { request_put: put } of ops) {
    if (put === undefined) continue
    const key = put.key.toString('latin1')
    checkUnmodified(key)
    puts.add(key)
  }
  return { puts, deletes }
}

function toInterval(request: DeleteRangeRequest): Interval {
  const end = request.range_end.length > 0 ? request.range_end.toString('latin1') : undefined
  return { begin: request.key.toString('latin1'), end }
}

const covers = ({ begin, end }: Interval, key: string): boolean =>
  end === undefined ? key === begin : begin <= key && key < end
