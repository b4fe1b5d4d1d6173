// This module wraps encoded key-values in the messages that carry them, without decoding them.
import { eventTag } from './change.js'
import type { KeyValueView } from './key-value-view.js'
import { writeVarint } from './varint.js'
import { LazyEvent } from './watch-response.js'
import { rangeTag } from './wire.js'

/** Encodes a `RangeResponse` that contains only these key-values. */
export const encodeRangeResponse = (kvs: readonly KeyValueView[]): Buffer =>
  encodeFields(rangeTag.kvs, kvs)

/** Returns the event that puts this key-value. */
export function toPutEvent(kv: KeyValueView): LazyEvent {
  const message = encodeFields(eventTag.kv, [kv])
  return new LazyEvent(message, 0, message.length)
}

function encodeFields(tag: number, kvs: readonly KeyValueView[]): Buffer {
  // Each field needs one byte for its tag and at most five for its length.
  const sizeMax = kvs.reduce((sum, { from, to }) => sum + 6 + to - from, 0)
  const message = Buffer.allocUnsafe(sizeMax)
  let offset = 0
  for (const { bytes, from, to } of kvs) {
    message[offset++] = tag
    offset = writeVarint(message, offset, to - from)
    offset += bytes.copy(message, offset, from, to)
  }
  return message.subarray(0, offset)
}
