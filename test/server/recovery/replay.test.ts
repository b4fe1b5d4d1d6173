// Tests that a WAL that is longer than the part that a member keeps in memory is replayed to its
// end, whichever index the database is at.
import { cp, rm } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { connected } from '../../support/clients/connecting.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { startEmbedded } from '../../support/servers/embedded.js'

/** A single member keeps at most 200 entries in memory. */
const putCount = repetitions({ always: 300, all: 1000 })

/** Copies a data directory as kill -9 would leave it, and returns the path of the copy. */
async function copyAsIfKilled(dataDir: string): Promise<string> {
  const copy = `${dataDir}-killed`
  await cp(dataDir, copy, { recursive: true })
  await rm(`${copy}/member/tsctl.lock`)
  return copy
}

async function countKeysAfterStart(dataDir: string): Promise<string> {
  const server = await startEmbedded({ dataDir })
  await using client = await connected(server.endpoint)
  const { count } = await client.kv.range({ key: Buffer.from([0]), range_end: Buffer.from([0]) })
  await client.kv.put({ key: Buffer.from('more') })
  await server.stop()
  return count
}

test('replays a long WAL from the beginning', async () => {
  await using server = await startEmbedded()
  await using client = await connected(server.endpoint)
  const puts = Array.from({ length: putCount }, (_, at) =>
    client.kv.put({ key: Buffer.from(`k${at}`) }),
  )
  await Promise.all(puts)
  expect(await countKeysAfterStart(await copyAsIfKilled(server.dataDir))).toBe(String(putCount))
})

test('replays from a database whose .snap file and WAL snapshot record were never written', async () => {
  await using server = await startEmbedded()
  await using client = await connected(server.endpoint)
  const puts = Array.from({ length: putCount }, (_, at) =>
    client.kv.put({ key: Buffer.from(`k${at}`) }),
  )
  await Promise.all(puts)
  const copy = await copyAsIfKilled(server.dataDir)
  await client.close()
  // Combine the database from the clean shutdown with the WAL from before it.
  await server.stop()
  await cp(server.dbFile, `${copy}/member/snap/db`)
  expect(await countKeysAfterStart(copy)).toBe(String(putCount))
})
