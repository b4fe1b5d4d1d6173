// kv.ts: the KV service: reads from the local store once it is known to be fresh, writes through
// the log.
import { bytesField } from '../../protocol/etcd/fields.js'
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
import { type ProposeOptions, type RequestField, requestField } from '../proposer.js'
import { putCost, txnCost } from '../request-cost.js'
import { operationAnswer, rangeAnswer, rangeBytes, txnAnswer, txnBytes } from './answer.js'
import { type MethodTable, service, streaming, unary } from './handlers.js'
import type { ServiceParts } from './parts.js'
import { rangeChunks } from './range-stream.js'

/** What this service uses of its member. */
type KvParts = Pick<
  ServiceParts,
  | 'config'
  | 'store'
  | 'lessor'
  | 'auth'
  | 'access'
  | 'node'
  | 'proposer'
  | 'headers'
  | 'isLearner'
  | 'quotaCheck'
>

export function kvService(parts: KvParts): MethodTable {
  const answer = (outcome: Outcome) => operation(parts, outcome)
  return service('etcdserverpb.KV', {
    Range: unary((data, call) => range(parts, data, call)),
    RangeStream: streaming((stream) => rangeStream(parts, stream)),
    Put: unary((data, call) => put(parts, data, call).then(answer)),
    DeleteRange: unary((data, call) => deleteRange(parts, data, call).then(answer)),
    Txn: unary((data, call) => txn(parts, data, call)),
    Compact: unary((data, call) => compact(parts, data, call)),
  })
}

function range(parts: KvParts, data: Buffer, call: ServerCall): Promise<Buffer> | Buffer {
  const request = RangeRequest.decode(data)
  checkRange(request)
  const read = () => {
    const who = parts.access.identify(call)
    if (!(who instanceof Promise)) return rangeFor(parts, request, call, who)
    return who.then((known) => rangeFor(parts, request, call, known))
  }
  if (request.serializable) return read()
  if (parts.isLearner()) throw new EtcdError('notSupportedForLearner')
  return parts.node.linearizable().then(read)
}

function rangeFor(
  parts: KvParts,
  request: RangeRequest,
  call: ServerCall,
  who: Identity | undefined,
): Promise<Buffer> | Buffer {
  checkRead(parts, request, who)
  const result = executeRange(parts.store, request)
  const header = parts.headers.encoded(parts.store.revision)
  // What was found are references; the answer is a copy of all of it.
  const waits = request.keys_only ? undefined : call.roomFor?.(rangeBytes(result))
  if (waits === undefined) return rangeAnswer(header, request, result)
  return waits.then(() => rangeAnswer(header, request, result))
}

async function rangeStream(parts: KvParts, stream: ServerStream): Promise<void> {
  for await (const data of stream) {
    const request = RangeRequest.decode(data)
    checkRange(request)
    const chunks = rangeChunks(parts.store, request, parts.config.maxRequestBytes)
    if (!request.serializable) await parts.node.linearizable()
    const who = await parts.access.identify(stream)
    checkRead(parts, request, who)
    for (const { result, headerRevision } of chunks) {
      const header =
        headerRevision === undefined ? undefined : parts.headers.encoded(headerRevision)
      await stream.write(bytesField(1, rangeAnswer(header, request, result)))
    }
    // What was sent last may have been closed to the user meanwhile.
    if (who !== undefined && who.revision !== parts.auth.revision) {
      throw new EtcdError('authOldRevision')
    }
    return
  }
}

function put(parts: KvParts, data: Buffer, call: ServerCall): Promise<Outcome> {
  const request = PutRequest.decode(data)
  const room = parts.quotaCheck(putCost(request))
  if (room !== undefined) return room.then(() => put(parts, data, call))
  checkPutRequest(request)
  return propose(parts, requestField.put, data, { caller: call, request: { put: request } })
}

function deleteRange(parts: KvParts, data: Buffer, call: ServerCall): Promise<Outcome> {
  const request = DeleteRangeRequest.decode(data)
  checkDeleteRequest(request)
  const known = { caller: call, request: { delete_range: request } }
  return propose(parts, requestField.deleteRange, data, known)
}

/** Most calls have nothing to wait for before the log, and then do not: waiting has its price. */
function propose(
  { access, proposer }: KvParts,
  field: RequestField,
  data: Buffer,
  { caller, request }: { caller: ServerCall; request: ProposeOptions['request'] },
): Promise<Outcome> {
  const who = access.identify(caller)
  if (!(who instanceof Promise)) return proposer.propose(field, data, { who, caller, request })
  return who.then((known) => proposer.propose(field, data, { who: known, caller, request }))
}

function operation({ headers }: KvParts, outcome: Outcome): Buffer {
  if (outcome.kind !== 'operation') throw new Error(`${outcome.kind} is no outcome of a write`)
  return operationAnswer(headers.encoded(outcome.revision), outcome.result)
}

async function txn(parts: KvParts, data: Buffer, call: ServerCall): Promise<Buffer> {
  const request = TxnRequest.decode(data)
  const room = parts.quotaCheck(txnCost(request))
  if (room !== undefined) await room
  checkTxnRequest(request, parts.config.maxTxnOps)
  if (isReadOnly(request)) return readOnlyTxn(parts, request, call)
  const outcome = await propose(parts, requestField.txn, data, {
    caller: call,
    request: { txn: request },
  })
  if (outcome.kind !== 'txn') throw new Error(`${outcome.kind} is no outcome of a txn`)
  const waits = call.roomFor?.(txnBytes(outcome.result))
  if (waits !== undefined) await waits
  return txnAnswer(parts.headers.encoded(outcome.revision), outcome.result)
}

async function readOnlyTxn(parts: KvParts, request: TxnRequest, call: ServerCall): Promise<Buffer> {
  const { store, node, headers } = parts
  if (!isSerializable(request)) await node.linearizable()
  checkTxn(parts, request, await parts.access.identify(call))
  const path = choosePath(store, request)
  checkPath(store, request, path, parts.lessor)
  const result = executeReads(store, request, path)
  const header = headers.encoded(store.revision)
  const waits = call.roomFor?.(txnBytes(result))
  if (waits !== undefined) await waits
  return txnAnswer(header, result)
}

async function compact(parts: KvParts, data: Buffer, call: ServerCall): Promise<Uint8Array> {
  const { physical } = CompactionRequest.decode(data)
  const who = await parts.access.identify(call)
  const outcome = await parts.proposer.propose(requestField.compaction, data, { who, caller: call })
  if (outcome.kind !== 'compaction') throw new EtcdError('compacted')
  if (physical) await outcome.removed
  return CompactionResponse.encode({ header: parts.headers.message(outcome.revision) }).finish()
}

/**
 * What a request must satisfy before it may enter the log, whatever the state. Texts and order are
 * etcd's; a refused request has changed nothing.
 * @throws EtcdError emptyKey, valueProvided, leaseProvided
 */
function checkPutRequest(request: PutRequest): void {
  if (request.key.length === 0) throw new EtcdError('emptyKey')
  if (request.ignore_value && request.value.length > 0) throw new EtcdError('valueProvided')
  if (request.ignore_lease && request.lease !== '0') throw new EtcdError('leaseProvided')
}

/** @throws EtcdError emptyKey */
function checkDeleteRequest(request: DeleteRangeRequest): void {
  if (request.key.length === 0) throw new EtcdError('emptyKey')
}

/**
 * @param opsMax operations a list may hold; what one level uses its nested ones cannot
 * @throws EtcdError tooManyOps, emptyKey, duplicateKey and those of the operations
 */
function checkTxnRequest(request: TxnRequest, opsMax: number): void {
  checkOperations(request, opsMax)
  if (mayRepeatKeys(request.success)) changedKeys(request.success)
  if (mayRepeatKeys(request.failure)) changedKeys(request.failure)
}

/** One operation that is no transaction has no other to be at odds with. */
const mayRepeatKeys = (ops: readonly RequestOp[]): boolean => {
  const changes = ops.filter((op) => op.request_range === undefined)
  return changes.length > 1 || changes[0]?.request_txn !== undefined
}

function checkOperations(request: TxnRequest, opsMax: number): void {
  const { compare, success, failure } = request
  const used = Math.max(compare.length, success.length, failure.length)
  if (used > opsMax) throw new EtcdError('tooManyOps')
  for (const { key } of compare) if (key.length === 0) throw new EtcdError('emptyKey')
  for (const op of success) checkOperation(op, opsMax - used)
  for (const op of failure) checkOperation(op, opsMax - used)
}

function checkOperation(op: RequestOp, opsMax: number): void {
  if (op.request_range) checkRange(op.request_range)
  else if (op.request_put) checkPutRequest(op.request_put)
  else if (op.request_delete_range) checkDeleteRequest(op.request_delete_range)
  else if (op.request_txn) checkOperations(op.request_txn, opsMax)
  else throw new EtcdError('keyNotFound')
}

/** Keys that a list of operations puts, and intervals that it deletes. */
interface Changes {
  puts: Set<string>
  deletes: Interval[]
}

/** Bytes as latin1 text, so that comparison is by unsigned byte. `end` undefined: one key. */
interface Interval {
  begin: string
  end: string | undefined
}

/**
 * No key may be put twice, or put and deleted, in one run of a transaction. The two branches of
 * a nested transaction exclude each other, so they may touch the same keys. An open-ended delete
 * (`\0`) covers nothing here, as in etcd.
 * @throws EtcdError duplicateKey
 */
function changedKeys(ops: readonly RequestOp[]): Changes {
  const puts = new Set<string>()
  const deletes: Interval[] = ops.flatMap((op) =>
    op.request_delete_range ? [interval(op.request_delete_range)] : [],
  )
  const claim = (key: string) => {
    if (puts.has(key) || deletes.some((each) => covers(each, key))) {
      throw new EtcdError('duplicateKey')
    }
  }
  for (const { request_txn: nested } of ops) {
    if (nested === undefined) continue
    const success = changedKeys(nested.success)
    const failure = changedKeys(nested.failure)
    const both = new Set([...success.puts, ...failure.puts])
    for (const key of both) claim(key)
    for (const key of both) puts.add(key)
    deletes.push(...success.deletes, ...failure.deletes)
  }
  for (const { request_put: put } of ops) {
    if (put === undefined) continue
    const key = put.key.toString('latin1')
    claim(key)
    puts.add(key)
  }
  return { puts, deletes }
}

function interval(request: DeleteRangeRequest): Interval {
  const end = request.range_end.length > 0 ? request.range_end.toString('latin1') : undefined
  return { begin: request.key.toString('latin1'), end }
}

const covers = ({ begin, end }: Interval, key: string): boolean =>
  end === undefined ? key === begin : begin <= key && key < end
