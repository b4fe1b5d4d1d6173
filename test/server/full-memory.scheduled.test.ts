// Tests a server that is filled until it reaches its memory limit. It must reject writes while it
// still has enough memory to restart and delete every key, and accept writes again once the keys
// are deleted.
import { once } from 'node:events'
import net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { Connection } from '../../src/connection/connect.js'
import { WatchRequest, WatchResponse } from '../../src/protocol/etcd/gen/rpc.js'
import { connected, failure } from '../support/clients/connecting.js'
import { TokenClient } from '../support/clients/token-client.js'
import { testDir } from '../support/disks/test-dirs.js'
import { createMemoryGroup } from '../support/programs/control-group.js'
import { binary } from '../support/programs/program.js'
import { skipWhen } from '../support/runner/skipping.js'
import { eventually } from '../support/servers/cluster.js'
import { type ProcessLimits, startServerProcess } from '../support/servers/server-process.js'

const allKeys = { key: Buffer.from([0]), range_end: Buffer.from([0]) }

const put = ({ kv }: Connection, key: string) => kv.put({ key: Buffer.from(key) })

/**
 * Writes concurrent transactions of 100 keys until the server rejects them. Returns the number of
 * keys written.
 */
async function fill({ kv }: Connection): Promise<number> {
  let next = 0
  let count = 0
  const write = async () => {
    for (;;) {
      const batch = next++
      const success = Array.from({ length: 100 }, (_, at) => ({
        request_put: { key: Buffer.from(`key ${batch}.${at}`) },
      }))
      await kv.txn({ success })
      count += success.length
    }
  }
  await Promise.allSettled(Array.from({ length: 16 }, write))
  return count
}

async function expectUsableWhenFull(limits: ProcessLimits): Promise<void> {
  const dir = testDir()
  const start = () => startServerProcess([`--data-dir=${dir}/data`], limits)
  await using first = await start()
  const client = await connected(first.endpoint)
  const count = await fill(client)
  expect((await failure(put(client, 'more'))).message).toBe(
    'etcdserver: no room left in the memory of this member',
  )
  // The log can arrive after the response.
  await expect.poll(() => first.log.filter((it) => it.includes('memory is full'))).toHaveLength(1)
  expect(count).toBeGreaterThan(20_000)
  await client.close()
  await first.stop('SIGKILL')

  await using second = await start()
  await using again = await connected(second.endpoint)
  const stored = await again.kv.range({ ...allKeys, count_only: true })
  expect(stored.count).toBe(String(count))
  expect((await failure(put(again, 'more'))).message).toContain('no room left in the memory')
  const { deleted, header } = await again.kv.deleteRange(allKeys)
  expect(deleted).toBe(String(count))
  await again.kv.compact({ revision: header?.revision ?? '0', physical: true })
  const { alarms } = await again.maintenance.alarm({ action: 0 })
  for (const { memberID } of alarms) {
    await again.maintenance.alarm({ action: 2, memberID, alarm: 1 })
  }
  await put(again, 'more')
}

const needsNode = skipWhen(binary !== undefined, 'only Node has a configurable heap limit')

test(
  'a server with a full heap survives, restarts, and accepts writes after deletions',
  needsNode,
  () => expectUsableWhenFull({ heapMb: 48 }),
)

test('a server at its container memory limit survives, restarts, and accepts writes after deletions', async ({
  skip,
}) => {
  using group = createMemoryGroup(192 * 1024 * 1024)
  if (group === undefined) skip('cgroups cannot be created on this machine')
  else await expectUsableWhenFull({ group })
})

test('watchers and connections are refused before they fill the heap', needsNode, async () => {
  await using server = await startServerProcess([], { heapMb: 40 })
  await using client = new TokenClient(server.port)
  const key = Buffer.from('k')
  const request = WatchRequest.encode(
    WatchRequest.fromPartial({ create_request: { key } }),
  ).finish()
  const stream = client.stream('Watch/Watch')
  const watcherCount = 10_000
  for (let count = 0; count < watcherCount; count++) void stream.write(request)
  const reasons: string[] = []
  const responses = stream[Symbol.asyncIterator]()
  while (reasons.length < watcherCount)
    reasons.push(WatchResponse.decode((await responses.next()).value).cancel_reason)
  expect(reasons[1000]).toBe('')
  expect(reasons.at(-1)).toBe('etcdserver: no room left in the memory of this member')

  const sockets = Array.from({ length: 400 }, () => net.connect(server.port, '127.0.0.1'))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
  })
  await Promise.any(sockets.map((socket) => once(socket.on('error', () => {}).resume(), 'close')))
  const warning = await eventually('the cause is logged', async () =>
    server.log.find((line) => line.includes('refusing connections')),
  )
  expect(warning).toContain('memory is almost full')
  expect(await client.outcome('Put', { key: Buffer.from('other') })).toBe('ok')
})

// The runtime of the standalone binary reports a heap limit that does not really apply; Node's
// limit is accurate.
const needsBinary = skipWhen(binary === undefined, 'TSCTL_BINARY names no single executable')

test('a machine with enough memory accepts 600 MB of key names', needsBinary, async () => {
  await using server = await startServerProcess([])
  await using client = await connected(server.endpoint)
  const rest = 'x'.repeat(1_400_000)
  for (let at = 0; at < 430; at++) await put(client, `${at} ${rest}`)
  const { count } = await client.kv.range({ ...allKeys, count_only: true })
  expect(count).toBe('430')
})
