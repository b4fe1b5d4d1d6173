// pairs.ts: the pairs of undecoded answers, and pairs that no store has given. There may be
// millions of either, so they are read and written here byte by byte.

import { fieldSize, writeField } from '../../protocol/etcd/fields.js'
import { Pair } from '../../protocol/etcd/pair.js'
import { varintSize64, writeVarint64 } from '../../protocol/etcd/varint.js'
import { type FieldSpan, fieldAt, pairTag, rangeTag } from '../../protocol/etcd/wire.js'
import type { FirstKeys, ReadOptions } from './source.js'

/** Pairs that are handed on together: few enough for the cache, many enough to cost nothing. */
export const batchMax = 1024

/** Whoever makes something of a batch holds that as well. */
const batchBytesMax = 1024 * 1024

/** The wanted pairs of an undecoded RangeResponse. @throws RangeError if it is damaged */
export function* pairsOf(
  message: Buffer,
  isWanted?: (pair: Pair) => boolean,
): Generator<readonly Pair[], void, undefined> {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let batch: Pair[] = []
  let bytes = 0
  let looked: Pair | undefined
  for (let at = 0; at < message.length; at = field.to) {
    fieldAt(message, at, message.length, field)
    if (field.tag !== rangeTag.kvs) continue
    if (looked === undefined) looked = new Pair(message, field.from, field.to)
    else looked.move(field.from, field.to)
    if (isWanted?.(looked) === false) continue
    batch.push(looked)
    looked = undefined
    bytes += field.to - field.from
    if (batch.length < batchMax && bytes < batchBytesMax) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}

/** The same with one object, which becomes the next pair when that is asked for. */
export function* passingPairsOf(
  message: Buffer,
  isWanted?: (pair: Pair) => boolean,
): Generator<Pair, void, undefined> {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let pair: Pair | undefined
  for (let at = 0; at < message.length; at = field.to) {
    fieldAt(message, at, message.length, field)
    if (field.tag !== rangeTag.kvs) continue
    if (pair === undefined) pair = new Pair(message, field.from, field.to)
    else pair.move(field.from, field.to)
    if (isWanted?.(pair) !== false) yield pair
  }
}

/** For sources that have an object for each pair anyway. */
export async function* wantedOf(
  batches: AsyncIterable<readonly Pair[]>,
  { isWanted }: ReadOptions = {},
): AsyncGenerator<readonly Pair[], void, undefined> {
  for await (const pairs of batches) {
    yield isWanted === undefined ? pairs : pairs.filter(isWanted)
  }
}

const moreTag = 0x18

const field: FieldSpan = { tag: 0, from: 0, to: 0 }
const inner: FieldSpan = { tag: 0, from: 0, to: 0 }

/**
 * What a range begins with. Such answers are small and many, so that no object is made for a pair
 * or for an answer. Throws RangeError for a damaged RangeResponse.
 */
export function firstKeysIn(message: Buffer): FirstKeys {
  const keys: Buffer[] = []
  let hasMore = false
  for (let at = 0; at < message.length; at = field.to) {
    fieldAt(message, at, message.length, field)
    if (field.tag === moreTag) hasMore = message[field.from] === 1
    if (field.tag !== rangeTag.kvs) continue
    for (let within = field.from; within < field.to; within = inner.to) {
      fieldAt(message, within, field.to, inner)
      if (inner.tag !== pairTag.key) continue
      keys.push(message.subarray(inner.from, inner.to))
      break
    }
  }
  return { keys, hasMore }
}

interface New {
  key: Buffer
  value: Buffer
  lease?: bigint
}

/** A pair of a file or under another key. Its revisions are 0. */
export function newPair({ key, value, lease = 0n }: New): Pair {
  const leaseSize = lease === 0n ? 0 : 1 + varintSize64(lease)
  const bytes = Buffer.allocUnsafe(fieldSize(key.length) + fieldSize(value.length) + leaseSize)
  let at = writeField(bytes, 0, pairTag.key, key)
  at = writeField(bytes, at, pairTag.value, value)
  if (lease !== 0n) {
    bytes[at++] = pairTag.lease
    at = writeVarint64(bytes, at, lease)
  }
  return new Pair(bytes, 0, at)
}
