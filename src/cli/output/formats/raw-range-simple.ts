// This module writes the simple format for a RangeResponse directly from its encoded bytes.
//
// Decoding 300,000 keys into objects costs more time and memory than all the rest of `get`, so the
// response is scanned in its wire format. Each key-value is a field with the tag 0x12 and a length,
// which contains these fields:
//
//     tag    followed by        field              printed
//     0x0a   length and bytes   key                yes
//     0x10   varint             create_revision    no
//     0x18   varint             mod_revision       no
//     0x20   varint             version            no
//     0x2a   length and bytes   value              yes
//     0x30   varint             lease              no
//
// The key, the value and their two newlines never need more space than their encoding, because a
// tag and a length take at least two bytes. A block of the message is therefore copied into a chunk
// and compacted in place, which takes two moves per key and creates no garbage.

import { KeyValueView } from '../../../protocol/etcd/key-value-view.js'
import {
  type FieldSpan,
  type KeyValueSpan,
  locateField,
  locateKeyValue,
  rangeTag,
} from '../../../protocol/etcd/wire.js'
import { chunkBytes, lineFeed } from '../chunk.js'

/**
 * Returns the whole output of a small message at once, which avoids the startup cost of a
 * generator.
 */
export function formatSmallRange(message: Buffer, { valuesOnly }: { valuesOnly: boolean }): Buffer {
  const chunk = Buffer.from(message)
  return chunk.subarray(0, compactToLines(chunk, chunk.length, valuesOnly))
}

/** Reads the key-values in place. */
export function* keyValuesOf(message: Buffer): Generator<KeyValueView> {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag === rangeTag.kvs) yield new KeyValueView(message, field.from, field.to)
  }
}

/**
 * Yields the output in chunks, each valid only until the next is requested. Throws an
 * InvalidDataError if the message is malformed.
 */
export function* formatRangeChunks(
  message: Buffer,
  { valuesOnly }: { valuesOnly: boolean },
): Generator<Buffer> {
  let chunk = Buffer.allocUnsafe(Math.min(chunkBytes, message.length))
  for (let offset = 0; offset < message.length; ) {
    const end = wholeFieldsEnd(message, offset, chunk.length)
    if (end - offset > chunk.length) chunk = Buffer.allocUnsafe(end - offset)
    message.copy(chunk, 0, offset, end)
    const length = compactToLines(chunk, end - offset, valuesOnly)
    if (length > 0) yield chunk.subarray(0, length)
    offset = end
  }
}

/**
 * Returns the end offset of the last field that ends within `maxBytes` of `from`, or of the first
 * field if none does.
 */
function wholeFieldsEnd(message: Buffer, from: number, maxBytes: number): number {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  let end = from
  while (end < message.length) {
    locateField(message, end, message.length, field)
    if (field.to - from > maxBytes && end > from) break
    end = field.to
  }
  return end
}

/**
 * Converts the complete fields in `chunk[0, size)` to output lines in place, and returns their
 * length in bytes.
 */
function compactToLines(chunk: Buffer, size: number, valuesOnly: boolean): number {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  const kv: KeyValueSpan = { keyFrom: 0, keyTo: 0, valueFrom: 0, valueTo: 0 }
  let length = 0
  for (let offset = 0; offset < size; offset = field.to) {
    locateField(chunk, offset, size, field)
    if (field.tag !== rangeTag.kvs) continue
    locateKeyValue(chunk, field, kv)
    if (valuesOnly) {
      length = moveLine(chunk, length, kv.valueFrom, kv.valueTo)
    } else if (kv.keyTo <= kv.valueFrom || kv.valueFrom === kv.valueTo) {
      length = moveLine(chunk, length, kv.keyFrom, kv.keyTo)
      length = moveLine(chunk, length, kv.valueFrom, kv.valueTo)
    } else {
      // The value precedes the key. No server sends that, but protobuf allows it, and moving the
      // key first would overwrite the value.
      const value = Buffer.from(chunk.subarray(kv.valueFrom, kv.valueTo))
      length = moveLine(chunk, length, kv.keyFrom, kv.keyTo)
      length += value.copy(chunk, length)
      chunk[length++] = lineFeed
    }
  }
  return length
}

function moveLine(chunk: Buffer, offset: number, from: number, to: number): number {
  chunk.copyWithin(offset, from, to)
  const end = offset + to - from
  chunk[end] = lineFeed
  return end + 1
}
