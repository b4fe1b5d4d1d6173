// range-rest.ts: what stands in the bytes of a RangeResponse beside its pairs, which may be many.
import { RangeResponse } from './gen/rpc.js'
import { type FieldSpan, locateField, rangeTag } from './wire.js'

export interface RangeSummary {
  metadata: RangeResponse
  /** Pairs in the message. */
  count: number
  /** Where the last pair stands; empty when there is none. */
  lastFrom: number
  lastTo: number
}

/** Throws RangeError on a damaged message. */
export function summarizeRange(message: Buffer): RangeSummary {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  const otherFields: Buffer[] = []
  let [count, lastFrom, lastTo] = [0, 0, 0]
  for (let offset = 0; offset < message.length; offset = field.to) {
    locateField(message, offset, message.length, field)
    if (field.tag !== rangeTag.kvs) {
      otherFields.push(message.subarray(offset, field.to))
      continue
    }
    count++
    lastFrom = field.from
    lastTo = field.to
  }
  return { metadata: RangeResponse.decode(Buffer.concat(otherFields)), count, lastFrom, lastTo }
}

/** A range of which nothing is known yet. */
export const emptyRangeResponse: RangeResponse = {
  header: undefined,
  kvs: [],
  more: false,
  count: '0',
}

/** What the messages of one answer say, put together. */
export const mergeRangeMetadata = (
  earlier: RangeResponse,
  later: RangeResponse,
): RangeResponse => ({
  header: later.header ?? earlier.header,
  kvs: [],
  more: later.more || earlier.more,
  count: later.count === '0' ? earlier.count : later.count,
})
