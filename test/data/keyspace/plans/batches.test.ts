// Tests how the key-values of a range response are split into batches: large batches for small
// values, and small batches for large values.
import { expect, test } from 'vitest'
import { decodeKeyValues } from '../../../../src/data/keyspace/key-values.js'
import { RangeResponse } from '../../../../src/protocol/etcd/gen/rpc.js'

test.each([
  ['small', 10, [1024, 1024, 452]],
  ['large', 400_000, [3, 3, 1]],
])('splits %s values into batches of the expected sizes', (_name, valueBytes, sizes) => {
  const count = sizes.reduce((sum, size) => sum + size)
  const value = Buffer.alloc(valueBytes)
  const kvs = Array.from({ length: count }, (_, at) => ({ key: Buffer.from(`${at}`), value }))
  const response = RangeResponse.encode(RangeResponse.fromPartial({ kvs })).finish()
  expect([...decodeKeyValues(Buffer.from(response))].map(({ length }) => length)).toEqual(sizes)
})
