// This module decodes the metadata of an encoded `RangeResponse` without decoding its key-values,
// of which there may be many.
import { RangeResponse } from './gen/rpc_kv.js'
import { type FieldSpan, locateField, rangeTag } from './wire.js'

export interface RangeSummary {
  /** The response with an empty `kvs`. */
  metadata: RangeResponse
  /** The number of key-values in the message. */
  kvCount: number
  /** The start offset of the last key-value in the message, or 0 if there are no key-values. */
  lastKvFrom: number
  /** The offset just past the last key-value in the message, or 0 if there are no key-values. */
  lastKvTo: number
}

/**
 * Decodes every field of a `RangeResponse` except `kvs`, which it only counts.
 * @throws InvalidDataError if the message is malformed.
 */
export function summarizeRange(message: Buffer): RangeSummary {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  const otherFields: Buffer[] = []
  let [kvCount, lastKvFrom, lastKvTo] = [0, 0, 0]
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag !== rangeTag.kvs) {
      otherFields.push(message.subarray(offset, field.to))
      continue
    }
    kvCount++
    lastKvFrom = field.from
    lastKvTo = field.to
  }
  return {
    metadata: RangeResponse.decode(Buffer.concat(otherFields)),
    kvCount,
    lastKvFrom,
    lastKvTo,
  }
}

/** An empty response, to use as the initial value for `mergeRangeMetadata`. */
export const emptyRangeResponse: RangeResponse = {
  header: undefined,
  kvs: [],
  more: false,
  count: '0',
}

/**
 * Merges the metadata of two consecutive messages of a range response that arrives in several
 * parts. The result has no key-values.
 */
export const mergeRangeMetadata = (
  earlier: RangeResponse,
  later: RangeResponse,
): RangeResponse => ({
  header: later.header ?? earlier.header,
  kvs: [],
  more: later.more || earlier.more,
  count: later.count === '0' ? earlier.count : later.count,
})
