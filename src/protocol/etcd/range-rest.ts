// range-rest.ts: what stands in the bytes of a RangeResponse beside its pairs, which may be many.
import { RangeResponse } from './gen/rpc.js'
import { type FieldSpan, fieldAt, rangeTag } from './wire.js'

export interface RangeRest {
  rest: RangeResponse
  /** Pairs in the message. */
  count: number
  /** Where the last pair stands; empty when there is none. */
  lastFrom: number
  lastTo: number
}

/** Throws RangeError on a damaged message. */
export function withoutPairs(message: Buffer): RangeRest {
  const field: FieldSpan = { tag: 0, from: 0, to: 0 }
  const others: Buffer[] = []
  let [count, lastFrom, lastTo] = [0, 0, 0]
  for (let at = 0; at < message.length; at = field.to) {
    fieldAt(message, at, message.length, field)
    if (field.tag !== rangeTag.kvs) {
      others.push(message.subarray(at, field.to))
      continue
    }
    count++
    lastFrom = field.from
    lastTo = field.to
  }
  return { rest: RangeResponse.decode(Buffer.concat(others)), count, lastFrom, lastTo }
}

/** A range of which nothing is known yet. */
export const noRange: RangeResponse = { header: undefined, kvs: [], more: false, count: '0' }

/** What the messages of one answer say, put together. */
export const together = (earlier: RangeResponse, later: RangeResponse): RangeResponse => ({
  header: later.header ?? earlier.header,
  kvs: [],
  more: later.more || earlier.more,
  count: later.count === '0' ? earlier.count : later.count,
})
