// Tests the Downgrade RPC: its validation, its effect on a single member and on a cluster, and its
// persistence.
import { describe, expect, test } from 'vitest'
import { systemFiles } from '../../../src/platform/files/files.js'
import type { StatusResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { startCluster } from '../../../src/sdk/index.js'
import { openDatabase } from '../../../src/storage/bbolt/reader.js'
import { clusterKey } from '../../../src/storage/schema.js'
import { connected, failure } from '../../support/clients/connecting.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { eventually } from '../../support/servers/cluster.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer()
const client = suiteResource(() => connected(server.endpoint))

const [validate, enable, cancel] = [0, 1, 2] as const

test.each([
  [validate, '3.6'],
  [validate, '3.6.4'],
  [validate, '3.6.0-rc.1+dirty'],
  [validate, '03.06'],
  [cancel, ''],
] as const)('action %d to %s succeeds and returns the cluster version', async (action, version) => {
  const result = await client.maintenance.downgrade({ action, version })
  expect(result.version).toBe('3.7')
  expect(result.header?.revision).toBe('1')
})

test.each([
  [validate, '3', 'etcdserver: wrong downgrade target version format'],
  [validate, 'x.y', 'etcdserver: wrong downgrade target version format'],
  [validate, '3.6-rc.1', 'etcdserver: wrong downgrade target version format'],
  [validate, '3.6.0-rc_1', 'etcdserver: wrong downgrade target version format'],
  [validate, '3.5', 'etcdserver: invalid downgrade target version'],
  [validate, '3.7', 'etcdserver: invalid downgrade target version'],
  [enable, '4.6', 'etcdserver: invalid downgrade target version'],
] as const)('action %d to %s is rejected', async (action, version, message) => {
  const error = await failure(client.maintenance.downgrade({ action, version }))
  expect(error).toMatchObject({ message })
})

type Status = Pick<StatusResponse, 'downgradeInfo' | 'storageVersion'>

/** Polls until the member reports this cluster version, which the leader proposes on its own. */
async function waitForClusterVersion(endpoint: string, version: string): Promise<void> {
  await eventually('it has agreed', async () => {
    const response = await fetch(`http://${endpoint.replace('http://', '')}/version`)
    const { etcdcluster } = JSON.parse(await response.text())
    return etcdcluster === version || undefined
  })
}

async function statusOf(endpoint: string): Promise<Status> {
  await using connection = await connected(endpoint)
  const { downgradeInfo, storageVersion } = await connection.maintenance.status()
  return { downgradeInfo, storageVersion }
}

const none = { downgradeInfo: { enabled: false, targetVersion: '' }, storageVersion: '3.7.0' }
const enabled = {
  downgradeInfo: { enabled: true, targetVersion: '3.6.0' },
  storageVersion: '3.6.0',
}
const inProgress = { message: 'etcdserver: cluster has a downgrade job in progress' }

describe('a downgrade of a single member', () => {
  test('lowers the version, survives a restart, and can be canceled', async () => {
    await using single = await startEmbedded()
    const call = async (action: 0 | 1 | 2, version = '') => {
      await using connection = await connected(single.endpoint)
      return (await connection.maintenance.downgrade({ action, version })).version
    }
    expect(await statusOf(single.endpoint)).toEqual(none)
    expect(await call(enable, '3.6')).toBe('3.7')
    await waitForClusterVersion(single.endpoint, '3.6.0')
    expect(await statusOf(single.endpoint)).toEqual(enabled)
    expect(await failure(call(validate, '3.5'))).toMatchObject(inProgress)
    expect(await failure(call(enable, '3.5.1'))).toMatchObject(inProgress)
    expect(await failure(call(enable, '3.6'))).toMatchObject({
      message: 'etcdserver: invalid downgrade target version',
    })

    await single.restart()
    expect(await statusOf(single.endpoint)).toEqual(enabled)
    await waitForClusterVersion(single.endpoint, '3.6.0')

    expect(await call(cancel)).toBe('3.6')
    await waitForClusterVersion(single.endpoint, '3.7.0')
    expect(await statusOf(single.endpoint)).toEqual(none)
    expect(await call(cancel)).toBe('3.7')
    expect(await call(validate, '3.6')).toBe('3.7')
    await single.stop()
    expect(await readClusterBucket(single.dbFile)).toEqual({
      clusterVersion: '3.7.0',
      downgrade: '{"target-version":"","enabled":false}',
    })
  })

  test("is stored in the database in etcd's format", async () => {
    await using single = await startEmbedded()
    await using connection = await connected(single.endpoint)
    await connection.maintenance.downgrade({ action: enable, version: '3.6.2' })
    await waitForClusterVersion(single.endpoint, '3.6.0')
    await single.stop()
    expect(await readClusterBucket(single.dbFile)).toEqual({
      clusterVersion: '3.6.0',
      downgrade: '{"target-version":"3.6.0","enabled":true}',
    })
  })

  test('that was never requested leaves nothing in the database', async () => {
    await using single = await startEmbedded()
    await single.stop()
    expect(await readClusterBucket(single.dbFile)).toEqual({})
  })
})

/** Reads the `cluster` bucket of a database file. */
async function readClusterBucket(dbFile: string): Promise<Record<string, string>> {
  const database = await openDatabase(dbFile, { files: systemFiles })
  const values: Record<string, string> = {}
  for (const [name, key] of Object.entries(clusterKey)) {
    const value = await database.get('cluster', key)
    if (value !== undefined) values[name] = value.toString()
  }
  await database.close()
  return values
}

describe('a downgrade of a cluster', () => {
  test('reaches all members when it is enabled through a follower', async () => {
    await using cluster = await startCluster()
    const leader = await cluster.leader()
    const follower = cluster.members.find((member) => member !== leader)
    await using connection = await connected(follower?.endpoint ?? '')
    for (const { endpoint } of cluster.members) await waitForClusterVersion(endpoint, '3.7.0')
    expect(await downgradeEnabledOn(cluster.members)).toEqual(['false', 'false', 'false'])
    await connection.maintenance.downgrade({ action: enable, version: '3.6' })
    for (const { endpoint } of cluster.members) await waitForClusterVersion(endpoint, '3.6.0')
    expect(await downgradeEnabledOn(cluster.members)).toEqual(['true', 'true', 'true'])
    for (const { endpoint } of cluster.members) expect(await statusOf(endpoint)).toEqual(enabled)
    await connection.maintenance.downgrade({ action: cancel, version: '' })
    for (const { endpoint } of cluster.members) await waitForClusterVersion(endpoint, '3.7.0')
    expect(await downgradeEnabledOn(cluster.members)).toEqual(['false', 'false', 'false'])
  })

  test('with members older than 3.6 is rejected, because the entry would crash them', async () => {
    await using cluster = await startCluster({ config: { maxClusterVersion: '3.4.0' } })
    const [{ endpoint = '' } = {}] = cluster.members
    await waitForClusterVersion(endpoint, '3.4.0')
    await using connection = await connected(endpoint)
    const error = await failure(
      connection.maintenance.downgrade({ action: enable, version: '3.3' }),
    )
    expect(String(error)).toContain('cannot be downgraded')
  })
})

/**
 * Returns each member's response to /downgrade/enabled on the peer port, which a joining member
 * queries.
 */
async function downgradeEnabledOn(members: readonly { endpoint: string }[]): Promise<string[]> {
  const [first] = members
  await using connection = await connected(first?.endpoint ?? '')
  const { members: known } = await connection.cluster.memberList({ linearizable: true })
  return Promise.all(
    known.map(async ({ peerURLs: [url] }) => (await fetch(`${url}/downgrade/enabled`)).text()),
  )
}
