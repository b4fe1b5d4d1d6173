// Tests --bootstrap-defrag-threshold-megabytes: the server defragments its database at startup if
// that frees enough disk space.
import { stat, truncate } from 'node:fs/promises'
import { expect, test } from 'vitest'
import { connected } from '../../support/clients/connecting.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { startEmbedded } from '../../support/servers/embedded.js'

const dataDir = suiteDir()

const megabytes = 1024 * 1024
const key = Buffer.from('k')

async function start(bootstrapDefragThresholdMegabytes: number) {
  const server = await startEmbedded({ dataDir, config: { bootstrapDefragThresholdMegabytes } })
  const lines = server.log.map((line): Record<string, unknown> => JSON.parse(line))
  const defragLines = lines.filter(({ msg }) => /defragment/.test(String(msg)))
  return { server, lines: defragLines, sizeBytes: (await stat(server.dbFile)).size }
}

test('defragments at startup only if the reclaimable space reaches the threshold', async () => {
  const first = await start(1)
  expect(first.lines).toMatchObject([{ level: 'info', msg: 'Skipping defragmentation' }])
  await using client = await connected(first.server.endpoint)
  await client.kv.put({ key })
  await client.close()
  await first.server.stop()
  // Enlarge the file as etcd does when it preallocates space.
  await truncate(first.server.dbFile, 3 * megabytes)

  const disabled = await start(0)
  await disabled.server.stop()
  expect(disabled.lines).toEqual([])

  const highThreshold = await start(4)
  await highThreshold.server.stop()
  expect(highThreshold.lines).toMatchObject([
    {
      msg: 'Skipping defragmentation',
      'current-db-size-bytes': 3 * megabytes,
      'bootstrap-defrag-threshold-bytes': 4 * megabytes,
    },
  ])

  const lowThreshold = await start(2)
  expect(lowThreshold.lines).toMatchObject([{ msg: 'finished defragmenting directory' }])
  expect(lowThreshold.sizeBytes).toBeLessThan(megabytes)
  await using secondClient = await connected(lowThreshold.server.endpoint)
  expect((await secondClient.kv.range({ key })).count).toBe('1')
  await secondClient.close()
  await lowThreshold.server.stop()
})
