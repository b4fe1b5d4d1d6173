// Tests the public snapshot API by saving a snapshot from a server and restoring it to another.
import { expect, test } from 'vitest'
import {
  restoreSnapshot,
  saveSnapshot,
  snapshotHashKv,
  snapshotRange,
  snapshotStatus,
  verifySnapshot,
} from '../../../src/sdk/index.js'
import { connected } from '../../support/clients/connecting.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { startEmbedded } from '../../support/servers/embedded.js'

test('a program can save, inspect, verify and restore a snapshot', async () => {
  await using tempDir = temporaryDir()
  const [file, dataDir] = [tempDir.file('s.db'), tempDir.file('data')]
  const key = Buffer.from('k')
  {
    await using server = await startEmbedded()
    await using connection = await connected(server.endpoint)
    await connection.kv.put({ key, value: Buffer.from('v') })
    await saveSnapshot(connection.snapshot(), file)
    const { hash } = await connection.maintenance.hashKV({ revision: '0' })
    expect((await snapshotHashKv(file)).hash).toBe(hash)
  }
  expect(await snapshotStatus(file)).toMatchObject({ revision: 2, totalKey: 1 })
  expect(await verifySnapshot(file)).toMatchObject({ digest: 'valid', findingCount: 0 })
  expect((await snapshotRange(file, { key })).kvs[0]?.value.toString()).toBe('v')
  expect((await restoreSnapshot(file, { dataDir })).dataDir).toBe(dataDir)
  await using server = await startEmbedded({ dataDir })
  await using connection = await connected(server.endpoint)
  expect((await connection.kv.range({ key })).kvs[0]?.value.toString()).toBe('v')
})
