// Tests how two connections are found to reach the same cluster.
import { expect, test } from 'vitest'
import { reachSameCluster } from '../../../../src/data/keyspace/sources/cluster-identity.js'
import { startEmbedded } from '../../../support/embedded.js'
import { open } from '../sample-history.js'

test('servers with the same ID and client URLs are told apart by their revisions', async () => {
  const config = { advertiseClientUrls: ['http://localhost:1'] }
  await using server = await startEmbedded({ storage: 'memory', config })
  await using twin = await startEmbedded({ storage: 'memory', config })
  const one = await open(server.endpoint)
  const same = await open(`http://${server.endpoint}`)
  const other = await open(twin.endpoint)
  try {
    await one.kv.put({ key: Buffer.from('a') })
    expect(await reachSameCluster([one, same], {})).toBe(true)
    expect(await reachSameCluster([one, other], {})).toBe(false)
    expect(await reachSameCluster([other, one], {})).toBe(false)
  } finally {
    await Promise.all([one, same, other].map((connection) => connection.close()))
  }
})
