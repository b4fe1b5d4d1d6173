// A range in pages: all of it, in few pages, none of them much larger than planned even where small
// values are followed by large ones.
import { expect, test } from 'vitest'
import { openEnd } from '../../src/connection/key-range.js'
import { rangePages } from '../../src/connection/whole-range.js'
import { systemClock as clock } from '../../src/platform/clock.js'
import { open } from '../data/keyspace/stores.js'
import { startEmbedded } from '../support/embedded.js'

test('large values behind many small ones do not make a page too large', async () => {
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
  const options = { keysOnly: false, maxKeys: 100, clock, call: {} }
  const counts: number[] = []
  let sizeMax = 0
  for await (const { count, message } of rangePages(connection, all, options)) {
    counts.push(count)
    sizeMax = Math.max(sizeMax, message.length)
  }
  expect(counts.reduce((sum, count) => sum + count)).toBe(4032)
  expect(counts.length).toBeLessThan(30)
  expect(sizeMax).toBeLessThan(35e6)
  await connection.close()
})
