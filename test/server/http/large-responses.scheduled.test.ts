// The gateway must send a response with every key although the keys almost fill the heap.
import { once } from 'node:events'
import { expect, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { testDir } from '../../support/disks/test-dirs.js'
import { binary } from '../../support/programs/program.js'
import { startServerProcess } from '../../support/servers/server-process.js'

const allKeys = { key: 'AA==', range_end: 'AA==' }
const keysPerTxn = 128

test('a server with a full heap returns all keys in a range, a transaction and a watch', async ({
  skip,
}) => {
  skip(Boolean(binary), 'only Node has a configurable heap limit')
  const dir = testDir()
  await using server = await startServerProcess([`--data-dir=${dir}`], { heapMb: 40 })
  const post = (route: string, body: unknown) =>
    fetch(`http://${server.endpoint}/v3/${route}`, { method: 'POST', body: JSON.stringify(body) })
  const call = async (route: string, body: unknown) =>
    JSON.parse(await (await post(route, body)).text())

  let count = 0
  for (; ; count += keysPerTxn) {
    const success = Array.from({ length: keysPerTxn }, (_, index) => ({
      request_put: { key: btoa(`/key/${count + index}`), value: btoa('value') },
    }))
    if ((await call('kv/txn', { success })).succeeded !== true) break
  }
  expect(count).toBeGreaterThan(10_000)
  expect((await call('kv/range', allKeys)).kvs.length).toBe(count)

  const watch = new WebSocket(`ws://${server.endpoint}/v3/watch`)
  onTestFinished(() => watch.terminate())
  await once(watch, 'open')
  watch.send(JSON.stringify({ create_request: { ...allKeys, prev_kv: true } }))
  await once(watch, 'message')
  const deletion = { request_delete_range: { ...allKeys, prev_kv: true } }
  const [[message, isBinary], { responses }] = await Promise.all([
    once(watch, 'message'),
    call('kv/txn', { success: [deletion] }),
  ])
  expect(responses[0].response_delete_range.prev_kvs.length).toBe(count)
  expect(JSON.parse(String(message)).result.events.length).toBe(count)
  expect(isBinary).toBe(false)
})
