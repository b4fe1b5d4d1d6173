// Moves a data directory from a real etcd to the bundled server and back, and checks that keys,
// leases, members and hashes stay the same. The conformance tests cover a kill in the middle of
// writing.
import { cp, rm } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { Permission_Type } from '../../../src/protocol/etcd/gen/auth.js'
import { connected, failure } from '../../support/clients/connecting.js'
import { copyLiveDataDir, startEmbedded } from '../../support/servers/embedded.js'
import { waitForSnapshots } from '../../support/servers/etcd-snapshots.js'
import { describeWithEtcd, type RealEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

const everything = { key: Buffer.from([0]), range_end: Buffer.from([0]) }

/** Writes every kind of data that a database holds, with some history. */
async function fill({ kv, lease, maintenance }: Connection): Promise<void> {
  const put = (key: string, value: string, extraFields = {}) =>
    kv.put({ key: Buffer.from(key), value: Buffer.from(value), ...extraFields })
  for (let round = 0; round < 3; round++) {
    const puts = Array.from({ length: 20 }, (_, at) => put(`key${at}`, `value ${round} ${at}`))
    await Promise.all(puts)
  }
  await kv.put({ key: Buffer.from([0, 255, 10]), value: Buffer.from([0xff, 0xfe, 0]) })
  await put('large', 'x'.repeat(300_000))
  await lease.leaseGrant({ ID: '4711', TTL: '6000' })
  await lease.leaseGrant({ ID: '-5', TTL: '7000' })
  await put('leased 1', 'v', { lease: '4711' })
  await put('leased 2', 'v', { lease: '4711' })
  await kv.deleteRange({ key: Buffer.from('key1'), range_end: Buffer.from('key2') })
  const { header } = await put('key10', 'back')
  await kv.compact({ revision: String(Number(header?.revision) - 8) })
  await put('after', 'the compaction')
  await kv.txn({
    success: [
      { request_put: { key: Buffer.from('t1'), value: Buffer.from('1') } },
      { request_delete_range: { key: Buffer.from('key3') } },
    ],
  })
  await maintenance.alarm({ action: 1, memberID: '99', alarm: 1 })
  await maintenance.alarm({ action: 2, memberID: '99', alarm: 1 })
}

/**
 * Sends read-only requests that some etcd versions write to the log, or that only newer versions
 * have.
 */
async function sendReadOnlyRequests({ auth, maintenance, cluster }: Connection): Promise<void> {
  expect(await auth.authStatus()).toMatchObject({ enabled: false, authRevision: '1' })
  await auth.userList()
  await auth.roleList()
  await maintenance.downgrade({ action: 2 })
  await cluster.memberList({ linearizable: true })
}

/** Returns all state that a client can observe. The hashes of old revisions cover the history. */
async function readVisibleState({ kv, lease, maintenance, cluster }: Connection) {
  const { kvs, count, header } = await kv.range(everything)
  const { leases } = await lease.leaseLeases()
  const ids = leases.map(({ ID }) => ID).toSorted()
  const ttls = await Promise.all(
    ids.map(async (ID) => {
      const { grantedTTL, keys } = await lease.leaseTimeToLive({ ID, keys: true })
      return { ID, grantedTTL, keys: keys.map(String).toSorted() }
    }),
  )
  const revision = Number(header?.revision)
  const oldHashes = await Promise.all(
    [0, 1, 2, 5].map(async (back) => {
      const response = await maintenance.hashKV({ revision: String(revision - back) })
      return [response.hash, response.compact_revision]
    }),
  )
  const { members } = await cluster.memberList({})
  const memberInfos = members.map(({ ID, name, peerURLs }) => ({ ID, name, peerURLs }))
  return { kvs, count, revision, ttls, old: oldHashes, members: memberInfos }
}

const withConnection = async <T>(endpoint: string, work: (client: Connection) => Promise<T>) => {
  await using connection = await connected(endpoint)
  return await work(connection)
}

describeWithEtcd('a directory of a real etcd', () => {
  test('opens in the bundled server with all its data, and then in etcd again', async () => {
    await using etcd = await startRealEtcd()
    await withConnection(etcd.endpoint, fill)
    const before = await withConnection(etcd.endpoint, readVisibleState)
    await etcd.stop()
    const dataDir = `${etcd.dir}/data`
    const flags = { initialAdvertisePeerUrls: before.members[0]?.peerURLs ?? [] }
    const embedded = await startEmbedded({ dataDir, config: flags })
    try {
      expect(await withConnection(embedded.endpoint, readVisibleState)).toEqual(before)
      await withConnection(embedded.endpoint, fillMore)
      const ours = await withConnection(embedded.endpoint, readVisibleState)
      await embedded.stop()
      await etcd.start()
      expect(await withConnection(etcd.endpoint, readVisibleState)).toEqual(ours)
    } finally {
      await embedded.stop()
    }
  })

  test('opens after etcd has taken snapshots and logged further entries', async () => {
    await using etcd = await startRealEtcd({ flags: ['--snapshot-count=20'] })
    await withConnection(etcd.endpoint, fill)
    await waitForSnapshots(etcd, 1)
    const before = await withConnection(etcd.endpoint, readVisibleState)
    await etcd.stop('SIGKILL')
    const embedded = await startEmbedded({ dataDir: `${etcd.dir}/data` })
    try {
      expect(await withConnection(embedded.endpoint, readVisibleState)).toEqual(before)
    } finally {
      await embedded.stop()
    }
  })

  test('keeps its users and roles in the bundled server, and changes to them back in etcd', async () => {
    await using etcd = await startRealEtcd()
    await createUsers(etcd)
    await etcd.stop()
    const embedded = await startEmbedded({ dataDir: `${etcd.dir}/data` })
    try {
      await checkUsers(embedded.endpoint)
      await using root = await connected(embedded.endpoint, { user: rootUser })
      await root.auth.userAdd({ name: 'late', password: 'night' })
      await root.auth.userGrantRole({ user: 'late', role: 'reader' })
    } finally {
      await embedded.stop()
    }
    await etcd.start()
    await checkUsers(etcd.endpoint)
    const lateUserArgs = ['--user', 'late:night']
    expect(await etcd.etcdctl([...lateUserArgs, 'get', 'a1', '--print-value-only'])).toBe('v\n')
  })

  test('whose users exist only in the WAL has them after replay', async () => {
    await using etcd = await startRealEtcd()
    await etcd.stop()
    const dataDir = `${etcd.dir}/data`
    await cp(`${dataDir}/member/snap/db`, `${etcd.dir}/old-db`)
    await etcd.start()
    await createUsers(etcd)
    await etcd.stop('SIGKILL')
    // Restore the database from before the requests, as if etcd had crashed before its next commit.
    await rm(`${dataDir}/member/snap/db`)
    await cp(`${etcd.dir}/old-db`, `${dataDir}/member/snap/db`)
    const embedded = await startEmbedded({ dataDir })
    try {
      await checkUsers(embedded.endpoint)
    } finally {
      await embedded.stop()
    }
  })
})

const rootUser = { name: 'root', password: 'of all' }
const reader = { name: 'reader', password: 'of some' }

async function createUsers(etcd: RealEtcd): Promise<void> {
  await using connection = await connected(etcd.endpoint)
  const { kv, auth } = connection
  await kv.put({ key: Buffer.from('a1'), value: Buffer.from('v') })
  await auth.userAdd(rootUser)
  await auth.userAdd(reader)
  await auth.userAdd({ name: 'certified', options: { no_password: true } })
  await auth.userGrantRole({ user: 'root', role: 'root' })
  await auth.roleAdd({ name: 'reader' })
  const perm = {
    permType: Permission_Type.READ,
    key: Buffer.from('a'),
    range_end: Buffer.from('c'),
  }
  await auth.roleGrantPermission({ name: 'reader', perm })
  await auth.userGrantRole({ user: 'reader', role: 'reader' })
  await auth.authEnable()
}

/**
 * Checks that users can log in with the password hashes of the other server and have the same
 * permissions.
 */
async function checkUsers(endpoint: string): Promise<void> {
  await using anonymous = await connected(endpoint)
  await using readerClient = await connected(endpoint, { user: reader })
  await using root = await connected(endpoint, { user: rootUser })
  const key = Buffer.from('a1')
  expect(await failure(anonymous.kv.range({ key }))).toMatchObject({ code: 'userEmpty' })
  expect((await readerClient.kv.range({ key })).kvs[0]?.value.toString()).toBe('v')
  expect(await failure(readerClient.kv.put({ key }))).toMatchObject({ code: 'permissionDenied' })
  await root.kv.put({ key, value: Buffer.from('v') })
  const users = ['certified', 'reader', 'root']
  expect((await root.auth.userList()).users).toEqual(expect.arrayContaining(users))
  const certified = connected(endpoint, { user: { name: 'certified', password: 'x' } })
  expect((await failure(certified)).message).toMatch(/for no password user$/)
}

async function fillMore({ kv, lease }: Connection): Promise<void> {
  await kv.put({ key: Buffer.from('ours'), value: Buffer.from('1') })
  await kv.deleteRange({ key: Buffer.from('key4') })
  await lease.leaseRevoke({ ID: '-5' })
  await lease.leaseGrant({ ID: '42', TTL: '900' })
  await kv.put({ key: Buffer.from('leased 3'), lease: '42' })
}

describeWithEtcd('a directory of the bundled server', () => {
  test('opens in a real etcd when it is copied from a running server', async () => {
    await using etcd = await startRealEtcd()
    await etcd.stop()
    await rm(`${etcd.dir}/data`, { recursive: true })
    await using embedded = await startEmbedded({ storage: 'disk' })
    await withConnection(embedded.endpoint, fill)
    await withConnection(embedded.endpoint, sendReadOnlyRequests)
    const before = await withConnection(embedded.endpoint, readVisibleState)
    // This is what kill -9 leaves: the initial database, and all later changes in the WAL.
    await copyLiveDataDir(embedded.dataDir, `${etcd.dir}/data`)
    await etcd.start()
    expect(await withConnection(etcd.endpoint, readVisibleState)).toEqual(before)
  })
})

describe('a restart', () => {
  test.each(['cleanly', 'killed'])('preserves all state (%s)', async (how) => {
    await using embedded = await startEmbedded()
    await withConnection(embedded.endpoint, fill)
    const before = await withConnection(embedded.endpoint, readVisibleState)
    if (how === 'cleanly') {
      await embedded.restart()
      expect(await withConnection(embedded.endpoint, readVisibleState)).toEqual(before)
      return
    }
    const copy = `${embedded.dataDir}-killed`
    await copyLiveDataDir(embedded.dataDir, copy)
    await using other = await startEmbedded({ dataDir: copy })
    expect(await withConnection(other.endpoint, readVisibleState)).toEqual(before)
  })
})
