// This module reads key-values from encoded RangeResponse messages, and encodes key-values that do
// not come from an etcd store, such as those of an export. There may be millions of key-values, so
// the module works directly on the protobuf bytes.

import { bytesFieldSize, writeBytesField } from '../../protocol/etcd/field-writer.js'
import { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { varintSize64, writeVarint64 } from '../../protocol/etcd/varint.js'
import { type FieldSpan, keyValueTag, locateField, rangeTag } from '../../protocol/etcd/wire.js'
import type { FirstKeys, ReadOptions } from './sources/source.js'

/**
 * The maximum number of key-values in a batch: few enough to fit the CPU cache, and enough to make
 * the overhead per batch negligible.
 */
export const batchKeysMax = 1024

/**
 * The size at which a batch ends early. It limits memory use, including that of whatever the
 * consumer derives from the batch.
 */
const batchBytesMax = 1024 * 1024

/**
 * Yields, in batches, the key-values of an encoded RangeResponse that pass `isWanted`. Throws
 * InvalidDataError if the message is malformed.
 */
export function* decodeKeyValues(
  message: Buffer,
  isWanted?: (kv: KeyValueView) => boolean,
): Generator<readonly KeyValueView[], void, undefined> {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let batch: KeyValueView[] = []
  let bytes = 0
  let candidate: KeyValueView | undefined
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag !== rangeTag.kvs) continue
    if (candidate === undefined) candidate = new KeyValueView(message, field.from, field.to)
    else candidate.move(field.from, field.to)
    if (isWanted?.(candidate) === false) continue
    batch.push(candidate)
    candidate = undefined
    bytes += field.to - field.from
    if (batch.length < batchKeysMax && bytes < batchBytesMax) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

/**
 * Like `decodeKeyValues`, but reuses one object: each key-value is valid only until the next one is
 * requested.
 */
export function* decodeTransientKeyValues(
  message: Buffer,
  isWanted?: (kv: KeyValueView) => boolean,
): Generator<KeyValueView, void, undefined> {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let kv: KeyValueView | undefined
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag !== rangeTag.kvs) continue
    if (kv === undefined) kv = new KeyValueView(message, field.from, field.to)
    else kv.move(field.from, field.to)
    if (isWanted?.(kv) !== false) yield kv
  }
}

/** Applies the `isWanted` filter, for sources that create an object for each key-value anyway. */
export async function* filterBatches(
  batches: AsyncIterable<readonly KeyValueView[]>,
  { isWanted }: ReadOptions = {},
): AsyncGenerator<readonly KeyValueView[], void, undefined> {
  for await (const kvs of batches) {
    yield isWanted === undefined ? kvs : kvs.filter(isWanted)
  }
}

/** The protobuf tag of `RangeResponse.more`: field 3, a varint. */
const moreTag = 0x18

const field: FieldSpan = { tag: 0, from: 0, to: 0 }
const innerField: FieldSpan = { tag: 0, from: 0, to: 0 }

/**
 * Returns the keys and the `more` flag of an encoded RangeResponse. Such responses are small and
 * numerous, so neither they nor their key-values are decoded into objects. Throws InvalidDataError
 * if the message is malformed.
 */
export function decodeFirstKeys(message: Buffer): FirstKeys {
  const keys: Buffer[] = []
  let hasMore = false
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag === moreTag) hasMore = message[field.from] === 1
    if (field.tag !== rangeTag.kvs) continue
    for (let innerOffset = field.from; innerOffset < field.to; innerOffset = innerField.to) {
      locateField(message, innerOffset, field.to, innerField)
      if (innerField.tag !== keyValueTag.key) continue
      keys.push(message.subarray(innerField.from, innerField.to))
      break
    }
  }
  return { keys, hasMore }
}

interface KeyValueInit {
  key: Buffer
  value: Buffer
  /** The lease ID, or 0n. It has no default, so that no reader can lose a lease by omission. */
  lease: bigint
}

/**
 * Creates a key-value that does not come from a store, for an export or a renamed key. Its
 * revisions are 0.
 */
export function createKeyValue({ key, value, lease }: KeyValueInit): KeyValueView {
  const leaseSize = lease === 0n ? 0 : 1 + varintSize64(lease)
  const bytes = Buffer.allocUnsafe(
    bytesFieldSize(key.length) + bytesFieldSize(value.length) + leaseSize,
  )
  let offset = writeBytesField(bytes, 0, keyValueTag.key, key)
  offset = writeBytesField(bytes, offset, keyValueTag.value, value)
  if (lease !== 0n) {
    bytes[offset++] = keyValueTag.lease
    offset = writeVarint64(bytes, offset, lease)
  }
  return new KeyValueView(bytes, 0, offset)
}
