// answer.ts: outcomes of key-value operations as encoded answers.
import {
  type Encoded,
  fieldSize,
  numberSize,
  writeEncoded,
  writeField,
  writeNumber,
} from '../../protocol/etcd/fields.js'
import type { RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import { writeVarint } from '../../protocol/etcd/varint.js'
import type { RangeResult } from '../../storage/apply/range.js'
import type { OpResult, TxnResult } from '../../storage/apply/txn.js'
import type { Stored } from '../../storage/mvcc/key-index.js'
import { operationHeader } from './header.js'

export function rangeAnswer(
  header: Uint8Array | undefined,
  request: Pick<RangeRequest, 'keys_only'>,
  { items, more, count }: RangeResult,
): Buffer {
  return rangeResponse(header, { kvs: request.keys_only ? items.map(keyOnly) : items, more, count })
}

/** The answer of one operation; `header` stands in front of it. */
export function operationAnswer(header: Uint8Array, result: OpResult): Buffer {
  switch (result.kind) {
    case 'range':
      return rangeAnswer(header, result.request, result.result)
    case 'put':
      return putResponse(header, result.prev)
    case 'deleteRange':
      return deleteRangeResponse(header, result.deleted, result.prevs)
    case 'txn':
      return txnAnswer(header, result.result)
  }
}

/** TxnResponse{1 header, 2 succeeded, 3 responses}. */
export function txnAnswer(header: Uint8Array, { succeeded, responses }: TxnResult): Buffer {
  const answers = responses.map((result) => ({
    tag: opTags[result.kind],
    bytes: responseAnswer(result),
  }))
  let size = fieldSize(header.length) + (succeeded ? 2 : 0)
  for (const { bytes } of answers) size += fieldSize(fieldSize(bytes.length))
  const out = Buffer.allocUnsafe(size)
  let at = writeNumber(out, writeField(out, 0, 0x0a, header), 0x10, succeeded ? 1 : 0)
  for (const { tag, bytes } of answers) {
    out[at] = 0x1a // a ResponseOp, whose only field is the answer
    at = writeField(out, writeVarint(out, at + 1, fieldSize(bytes.length)), tag, bytes)
  }
  return out
}

/** Tags of ResponseOp's oneof: range 1, put 2, delete_range 3, txn 4. */
const opTags = { range: 0x0a, put: 0x12, deleteRange: 0x1a, txn: 0x22 } as const

function responseAnswer(result: OpResult): Buffer {
  // A nested transaction has an empty header, every other operation one with a revision.
  const header = result.kind === 'txn' ? Buffer.alloc(0) : operationHeader(result.revision)
  return operationAnswer(header, result)
}

/** About how large the answer will be: its pairs, which are what makes answers large. */
export function rangeBytes({ items }: RangeResult): number {
  let sum = 0
  for (const { size } of items) sum += size
  return sum
}

/** The same of a transaction: its ranges, at any depth. */
export function txnBytes({ responses }: TxnResult): number {
  return responses.reduce((sum, result) => {
    if (result.kind === 'range') return sum + rangeBytes(result.result)
    return result.kind === 'txn' ? sum + txnBytes(result.result) : sum
  }, 0)
}

// Answers of the hot calls, put together by hand. The store keeps each pair as encoded
// mvccpb.KeyValue; an answer is those bytes with a few tags between them, so a range of a thousand
// keys costs one allocation and a thousand copies, and no message objects. Field numbers are those
// of proto/rpc.proto; fields stand in ascending order, zeros are left out.

/** A Range answer's content, ready to be encoded. */
interface RangeAnswer {
  /** Encoded KeyValue messages, in answer order. */
  kvs: readonly Encoded[]
  more: boolean
  count: number
}

/** RangeResponse{1 header, 2 kvs, 3 more, 4 count}; a chunk of a stream may have no header. */
function rangeResponse(header: Uint8Array | undefined, answer: RangeAnswer): Buffer {
  const { kvs, more, count } = answer
  let size = (header ? fieldSize(header.length) : 0) + (more ? 2 : 0) + numberSize(count)
  for (const kv of kvs) size += fieldSize(kv.size)
  const out = Buffer.allocUnsafe(size)
  let at = header ? writeField(out, 0, 0x0a, header) : 0
  for (const kv of kvs) at = writeEncoded(out, at, 0x12, kv)
  at = writeNumber(out, at, 0x18, more ? 1 : 0)
  writeNumber(out, at, 0x20, count)
  return out
}

/** PutResponse{1 header, 2 prev_kv}. */
function putResponse(header: Uint8Array, prev: Encoded | undefined): Buffer {
  const size = fieldSize(header.length) + (prev ? fieldSize(prev.size) : 0)
  const out = Buffer.allocUnsafe(size)
  const at = writeField(out, 0, 0x0a, header)
  if (prev) writeEncoded(out, at, 0x12, prev)
  return out
}

/** DeleteRangeResponse{1 header, 2 deleted, 3 prev_kvs}. */
function deleteRangeResponse(header: Uint8Array, deleted: number, prevs: readonly Encoded[]) {
  let size = fieldSize(header.length) + numberSize(deleted)
  for (const prev of prevs) size += fieldSize(prev.size)
  const out = Buffer.allocUnsafe(size)
  let at = writeField(out, 0, 0x0a, header)
  at = writeNumber(out, at, 0x10, deleted)
  for (const prev of prevs) at = writeEncoded(out, at, 0x1a, prev)
  return out
}

/** A pair without its value and, as 3.7 answers keys_only, without its lease. */
function keyOnly(stored: Stored): Encoded {
  const size = stored.headSize
  return { size, copyTo: (target, at) => stored.copyTo(target, at, size) }
}
