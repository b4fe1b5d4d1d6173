// Tests how two connections are found to reach the same cluster.
import { expect, test } from 'vitest'
import { reachSameCluster } from '../../../../src/data/keyspace/sources/cluster-identity.js'
import { connected, open } from '../../../support/clients/connecting.js'
import { startEmbedded } from '../../../support/servers/embedded.js'
import {
  describeWithEtcd,
  startGrpcProxy,
  startRealEtcd,
} from '../../../support/servers/real-etcd.js'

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

describeWithEtcd('a real etcd', () => {
  test('is the same cluster behind grpc-proxy, which lists itself as the member', async () => {
    await using etcd = await startRealEtcd()
    await using proxy = await startGrpcProxy(etcd.endpoint)
    await using direct = await connected(etcd.endpoint)
    await using proxied = await connected(proxy.endpoint)
    expect(await reachSameCluster([direct, proxied], {})).toBe(true)
  })
})
