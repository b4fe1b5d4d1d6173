// pairs.ts: the pairs of undecoded answers, and pairs that no store has given. There may be
// millions of either, so they are read and written here byte by byte.

import { fieldSize, writeField } from '../../protocol/etcd/field-writer.js'
import { KeyValueView } from '../../protocol/etcd/key-value-view.js'
import { varintSize64, writeVarint64 } from '../../protocol/etcd/varint.js'
import { type FieldSpan, keyValueTag, locateField, rangeTag } from '../../protocol/etcd/wire.js'
import type { FirstKeys, ReadOptions } from './source.js'

/** Pairs that are handed on together: few enough for the cache, many enough to cost nothing. */
export const batchMax = 1024

/** Whoever makes something of a batch holds that as well. */
const batchBytesMax = 1024 * 1024

/** The wanted pairs of an undecoded RangeResponse. @throws RangeError if it is damaged */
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
    if (batch.length < batchMax && bytes < batchBytesMax) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

/** The same with one object, which becomes the next pair when that is asked for. */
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

/** For sources that have an object for each pair anyway. */
export async function* filterBatches(
  batches: AsyncIterable<readonly KeyValueView[]>,
  { isWanted }: ReadOptions = {},
): AsyncGenerator<readonly KeyValueView[], void, undefined> {
  for await (const kvs of batches) {
    yield isWanted === undefined ? kvs : kvs.filter(isWanted)
  }
}

const moreTag = 0x18

const field: FieldSpan = { tag: 0, from: 0, to: 0 }
const innerField: FieldSpan = { tag: 0, from: 0, to: 0 }

/**
 * What a range begins with. Such answers are small and many, so that no object is made for a pair
 * or for an answer. Throws RangeError for a damaged RangeResponse.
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
  lease?: bigint
}

/** A pair of a file or under another key. Its revisions are 0. */
export function createKeyValue({ key, value, lease = 0n }: KeyValueInit): KeyValueView {
  const leaseSize = lease === 0n ? 0 : 1 + varintSize64(lease)
  const bytes = Buffer.allocUnsafe(fieldSize(key.length) + fieldSize(value.length) + leaseSize)
  let offset = writeField(bytes, 0, keyValueTag.key, key)
  offset = writeField(bytes, offset, keyValueTag.value, value)
  if (lease !== 0n) {
    bytes[offset++] = keyValueTag.lease
    offset = writeVarint64(bytes, offset, lease)
  }
  return new KeyValueView(bytes, 0, offset)
}
