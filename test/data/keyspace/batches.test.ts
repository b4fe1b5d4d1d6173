// Batches of pairs: as many as are worth it, and few where values are large.
import { expect, test } from 'vitest'
import { decodeKeyValues } from '../../../src/data/keyspace/key-values.js'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'

test.each([
  ['small', 10, [1024, 1024, 452]],
  ['large', 400_000, [3, 3, 1]],
])('of %s values', (_name, valueBytes, sizes) => {
  const count = sizes.reduce((sum, size) => sum + size)
  const value = Buffer.alloc(valueBytes)
  const kvs = Array.from({ length: count }, (_, at) => ({ key: Buffer.from(`${at}`), value }))
  const answer = RangeResponse.encode(RangeResponse.fromPartial({ kvs })).finish()
  expect([...decodeKeyValues(Buffer.from(answer))].map(({ length }) => length)).toEqual(sizes)
})
