// This module writes the simple format with --hex for a RangeResponse directly from its encoded
// bytes. The output is four times larger, so `raw-range-simple.ts` cannot compact it in place.

import {
  type FieldSpan,
  type KeyValueSpan,
  locateField,
  locateKeyValue,
  rangeTag,
} from '../../../protocol/etcd/wire.js'
import { chunkBytes, lineFeed } from '../chunk.js'
import type { RangeOptions } from '../result.js'
import { writeHex } from '../text/hex.js'

/** Yields the output in chunks, each valid only until the next is requested. */
export function* formatHexChunks(message: Buffer, { valuesOnly }: RangeOptions): Generator<Buffer> {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  const kv: KeyValueSpan = { keyFrom: 0, keyTo: 0, valueFrom: 0, valueTo: 0 }
  let chunk = Buffer.allocUnsafe(chunkBytes)
  let length = 0
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag !== rangeTag.kvs) continue
    locateKeyValue(message, field, kv)
    const requiredBytes = (field.to - field.from) * 4 + 2
    if (length + requiredBytes > chunk.length) {
      if (length > 0) yield chunk.subarray(0, length)
      if (requiredBytes > chunk.length) chunk = Buffer.allocUnsafe(requiredBytes)
      length = 0
    }
    if (!valuesOnly) {
      length = writeHex(message, { from: kv.keyFrom, to: kv.keyTo }, chunk, length)
      chunk[length++] = lineFeed
    }
    length = writeHex(message, { from: kv.valueFrom, to: kv.valueTo }, chunk, length)
    chunk[length++] = lineFeed
  }
  if (length > 0) yield chunk.subarray(0, length)
}
