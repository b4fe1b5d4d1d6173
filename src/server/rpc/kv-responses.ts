// This module encodes the results of key-value operations as protobuf responses. In its comments,
// `Message{1 a, 2 b}` lists the fields of a message with their numbers. The hexadecimal constants
// are protobuf tags: the field number times eight, plus the wire type.
import {
  bytesFieldSize,
  type EncodedMessage,
  numberFieldSize,
  writeBytesField,
  writeMessageField,
  writeNumberField,
} from '../../protocol/etcd/field-writer.js'
import type { RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import { writeVarint } from '../../protocol/etcd/varint.js'
import type { RangeResult } from '../../storage/apply/range.js'
import type { OpResult, TxnResult } from '../../storage/apply/txn.js'
import type { StoredRecord } from '../../storage/mvcc/key-index.js'
import { encodeOperationHeader } from './header.js'

/**
 * Encodes the RangeResponse for the result of a range, omitting the values if the request is
 * `keys_only`.
 */
export function encodeRangeResult(
  header: Uint8Array | undefined,
  request: Pick<RangeRequest, 'keys_only'>,
  { items, more, count }: RangeResult,
): Buffer {
  return encodeRangeResponse(header, {
    kvs: request.keys_only ? items.map(keyOnly) : items,
    more,
    count,
  })
}

/** Encodes the response to one operation, with `header` as its response header. */
export function encodeOpResult(header: Uint8Array, result: OpResult): Buffer {
  switch (result.kind) {
    case 'range':
      return encodeRangeResult(header, result.request, result.result)
    case 'put':
      return encodePutResponse(header, result.prev)
    case 'deleteRange':
      return encodeDeleteRangeResponse(header, result.deletedCount, result.prevRecords)
    case 'txn':
      return encodeTxnResult(header, result.result)
  }
}

/** Encodes TxnResponse{1 header, 2 succeeded, 3 responses}. */
export function encodeTxnResult(header: Uint8Array, { succeeded, responses }: TxnResult): Buffer {
  const encodedResponses = responses.map((result) => ({
    tag: opTags[result.kind],
    bytes: encodeNestedResult(result),
  }))
  let size = bytesFieldSize(header.length) + (succeeded ? 2 : 0)
  for (const { bytes } of encodedResponses) size += bytesFieldSize(bytesFieldSize(bytes.length))
  const out = Buffer.allocUnsafe(size)
  let offset = writeNumberField(out, writeBytesField(out, 0, 0x0a, header), 0x10, succeeded ? 1 : 0)
  for (const { tag, bytes } of encodedResponses) {
    out[offset] = 0x1a // A ResponseOp, whose only field is the response to the operation.
    offset = writeBytesField(
      out,
      writeVarint(out, offset + 1, bytesFieldSize(bytes.length)),
      tag,
      bytes,
    )
  }
  return out
}

/** The tags of ResponseOp's oneof: range 1, put 2, delete_range 3, txn 4. */
const opTags = { range: 0x0a, put: 0x12, deleteRange: 0x1a, txn: 0x22 } as const

function encodeNestedResult(result: OpResult): Buffer {
  // A nested transaction has an empty header. Every other operation has a header with only a
  // revision.
  const header = result.kind === 'txn' ? Buffer.alloc(0) : encodeOperationHeader(result.revision)
  return encodeOpResult(header, result)
}

/** Estimates the size of a range response from its key-values, which dominate large responses. */
export function estimateRangeBytes({ items }: RangeResult): number {
  let sum = 0
  for (const { size } of items) sum += size
  return sum
}

/** Estimates the size of a transaction response from its ranges, including nested ones. */
export function estimateTxnBytes({ responses }: TxnResult): number {
  return responses.reduce((sum, result) => {
    if (result.kind === 'range') return sum + estimateRangeBytes(result.result)
    return result.kind === 'txn' ? sum + estimateTxnBytes(result.result) : sum
  }, 0)
}

// The responses of the most frequent calls are encoded by hand. The store keeps each key-value as
// an encoded mvccpb.KeyValue, so a response is those bytes with a few tags between them. A range of
// a thousand keys thus costs one allocation and a thousand copies, and creates no message objects.
// The field numbers are those of etcd's rpc.proto. Fields are written in ascending order, and zero
// values are omitted.

/** The contents of a RangeResponse, ready to be encoded. */
interface RangeResponseFields {
  /** The encoded KeyValue messages, in response order. */
  kvs: readonly EncodedMessage[]
  more: boolean
  count: number
}

/**
 * Encodes RangeResponse{1 header, 2 kvs, 3 more, 4 count}. A chunk of a stream may have no header.
 */
function encodeRangeResponse(header: Uint8Array | undefined, fields: RangeResponseFields): Buffer {
  const { kvs, more, count } = fields
  let size = (header ? bytesFieldSize(header.length) : 0) + (more ? 2 : 0) + numberFieldSize(count)
  for (const kv of kvs) size += bytesFieldSize(kv.size)
  const out = Buffer.allocUnsafe(size)
  let offset = header ? writeBytesField(out, 0, 0x0a, header) : 0
  for (const kv of kvs) offset = writeMessageField(out, offset, 0x12, kv)
  offset = writeNumberField(out, offset, 0x18, more ? 1 : 0)
  writeNumberField(out, offset, 0x20, count)
  return out
}

/** Encodes PutResponse{1 header, 2 prev_kv}. */
function encodePutResponse(header: Uint8Array, prev: EncodedMessage | undefined): Buffer {
  const size = bytesFieldSize(header.length) + (prev ? bytesFieldSize(prev.size) : 0)
  const out = Buffer.allocUnsafe(size)
  const offset = writeBytesField(out, 0, 0x0a, header)
  if (prev) writeMessageField(out, offset, 0x12, prev)
  return out
}

/** Encodes DeleteRangeResponse{1 header, 2 deleted, 3 prev_kvs}. */
function encodeDeleteRangeResponse(
  header: Uint8Array,
  deleted: number,
  prevs: readonly EncodedMessage[],
) {
  let size = bytesFieldSize(header.length) + numberFieldSize(deleted)
  for (const prev of prevs) size += bytesFieldSize(prev.size)
  const out = Buffer.allocUnsafe(size)
  let offset = writeBytesField(out, 0, 0x0a, header)
  offset = writeNumberField(out, offset, 0x10, deleted)
  for (const prev of prevs) offset = writeMessageField(out, offset, 0x1a, prev)
  return out
}

/**
 * Returns a key-value without its value and without its lease, as etcd 3.7 does for `keys_only`.
 */
function keyOnly(record: StoredRecord): EncodedMessage {
  const size = record.headSize
  return { size, copyTo: (target, offset) => record.copyTo(target, offset, size) }
}
