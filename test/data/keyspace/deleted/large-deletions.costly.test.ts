// Tests how often the search reads the history when the deleted values do not fit in memory.
import { expect, onTestFinished, test, vi } from 'vitest'
import { findDeletedKeys } from '../../../../src/data/keyspace/deleted/deleted-keys.js'
import { createClusterSource } from '../../../../src/data/keyspace/sources/cluster-source.js'
import { systemClock as clock } from '../../../../src/platform/time/clock.js'
import { open } from '../../../support/clients/connecting.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

const keyOf = (index: number): Buffer => Buffer.from(`/app/${1000 + index}`)

test.each([
  ['one deletion', { keysPerDeletion: 1200, watchCount: 1 }],
  ['many deletions', { keysPerDeletion: 100, watchCount: 2 }],
])('the values of %s are found once for all reads', async (_, { keysPerDeletion, watchCount }) => {
  await using server = await startEmbedded({ storage: 'memory' })
  const connection = await open(server.endpoint)
  onTestFinished(() => connection.close())
  const { kv } = connection
  const pairs = Array.from({ length: 1200 }, (_, index) => ({
    key: keyOf(index),
    value: Buffer.from(`${index}`.padEnd(300)),
  }))
  await kv.put({ key: keyOf(1), value: Buffer.from('replaced') })
  for (let at = 0; at < pairs.length; at += 100)
    await kv.txn({ success: pairs.slice(at, at + 100).map((request_put) => ({ request_put })) })
  for (let at = 0; at < pairs.length; at += keysPerDeletion)
    await kv.deleteRange({ key: keyOf(at), range_end: keyOf(at + keysPerDeletion) })
  await kv.put({ key: keyOf(0), value: Buffer.from('created again') })
  const pastEvents = vi.spyOn(connection, 'pastEvents')
  const source = createClusterSource({ connection, clock, call: {} }, { name: 'prod' })
  const deleted = await findDeletedKeys(source, {
    directory: { prefix: Buffer.from('/app/'), separator: Buffer.from('/') },
    now: 0,
    withValues: true,
    windowBytesMax: 100_000,
  })
  for (let pass = 0; pass < 2; pass++) {
    const rows: string[] = []
    for await (const batch of deleted.read())
      rows.push(...batch.map(({ kv: { key, value } }) => `${key}=${value}`))
    expect(rows).toEqual(pairs.slice(1).map(({ key, value }) => `${key}=${value}`))
  }
  expect(deleted.recreatedKeys.count).toBe(1)
  expect(pastEvents).toHaveBeenCalledTimes(watchCount)
})
