// Tests reading a range in pages. The whole range must arrive in few pages, and no page may be much
// larger than planned, even when large values follow small ones.
import { expect, test } from 'vitest'
import { readRangePages } from '../../../src/connection/range/whole-range.js'
import { systemClock as clock } from '../../../src/platform/time/clock.js'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'
import { open } from '../../support/clients/connecting.js'
import { startEmbedded } from '../../support/servers/embedded.js'

test('large values after many small ones do not produce an oversized page', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  const puts = Array.from({ length: 100 }, (_, at) => at)
  for (let batch = 0; batch < 40; batch++) {
    const key = (at: number): Buffer => Buffer.from(`a/${batch * 100 + at}`)
    const success = puts.map((at) => ({ request_put: { key: key(at), value: Buffer.from('v') } }))
    await connection.kv.txn({ success })
  }
  const value = Buffer.alloc(1_200_000)
  for (const at of puts.slice(0, 32))
    await connection.kv.put({ key: Buffer.from(`b/${at}`), value })
  const all = { key: openEnd, range_end: openEnd }
  const options = { keysOnly: false, firstPageMaxKeys: 100, clock, callOptions: {} }
  const counts: number[] = []
  let sizeMax = 0
  for await (const { kvCount, message } of readRangePages(connection, all, options)) {
    counts.push(kvCount)
    sizeMax = Math.max(sizeMax, message.length)
  }
  expect(counts.reduce((sum, count) => sum + count)).toBe(4032)
  expect(counts.length).toBeLessThan(30)
  expect(sizeMax).toBeLessThan(35e6)
  await connection.close()
})
