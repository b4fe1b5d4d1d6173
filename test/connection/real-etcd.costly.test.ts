// Tests the whole connection layer against a real etcd: every service, TLS, users, several
// endpoints and snapshots.
import { createHash } from 'node:crypto'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { prefixRange } from '../../src/protocol/etcd/key-range.js'
import { bytes } from '../support/bytes.js'
import {
  connected,
  failure,
  onManualClock,
  untilUnreachable,
} from '../support/clients/connecting.js'
import { startCuttingProxy } from '../support/network/cutting-proxy.js'
import { suiteResource } from '../support/runner/suite-resource.js'
import { installedVersion } from '../support/servers/etcd-version.js'
import { describeWithEtcd, type RealEtcd, startRealEtcd } from '../support/servers/real-etcd.js'

describeWithEtcd('a connection to a real etcd', () => {
  const etcd = suiteResource(() => startRealEtcd())
  const connection = suiteResource(() => connected(etcd.endpoint))

  test('binary keys and values round-trip unchanged', async () => {
    const key = Buffer.from([0, 255, 10, 0xc3])
    const value = Buffer.from([0xff, 0, 0x0a])
    await connection.kv.put({ key, value })
    const { kvs, header } = await connection.kv.range({ key })
    expect(kvs).toMatchObject([{ key, value, version: '1', lease: '0' }])
    expect(BigInt(header?.cluster_id ?? 0)).toBeGreaterThan(0n)
  })

  test('a transaction runs its success branch or its failure branch', async () => {
    const key = bytes('txn')
    const isAbsent = { key, target: 1, result: 0, create_revision: '0' } as const
    const once = { compare: [isAbsent], success: [{ request_put: { key, value: key } }] }
    expect((await connection.kv.txn(once)).succeeded).toBe(true)
    const again = await connection.kv.txn({ ...once, failure: [{ request_range: { key } }] })
    expect(again.succeeded).toBe(false)
    expect(again.responses[0]?.response_range?.kvs).toMatchObject([{ key, value: key }])
  })

  test('deleting a prefix returns the number of deleted keys', async () => {
    await Promise.all(['p/1', 'p/2', 'q'].map((name) => connection.kv.put({ key: bytes(name) })))
    const { deleted } = await connection.kv.deleteRange(prefixRange(bytes('p/')))
    expect(deleted).toBe('2')
  })

  test('a lease can be granted, renewed, inspected and revoked', async () => {
    const { ID, TTL } = await connection.lease.leaseGrant({ TTL: '60' })
    expect(TTL).toBe('60')
    await connection.kv.put({ key: bytes('leased'), lease: ID })
    for await (const response of connection.keepAlive(ID)) {
      expect(response).toMatchObject({ ID, TTL: '60' })
      break
    }
    const leaseInfo = await connection.lease.leaseTimeToLive({ ID, keys: true })
    expect(leaseInfo).toMatchObject({ grantedTTL: '60', keys: [bytes('leased')] })
    expect((await connection.lease.leaseLeases()).leases).toEqual([{ ID }])
    await connection.lease.leaseRevoke({ ID })
    expect((await connection.kv.range({ key: bytes('leased') })).kvs).toEqual([])
    const again = await failure(connection.lease.leaseRevoke({ ID }))
    expect(again.message).toBe('etcdserver: requested lease not found')
    for await (const _response of connection.keepAlive(ID)) throw new Error('the lease is gone')
  })

  test('the member list and the status describe the server', async () => {
    const { members } = await connection.cluster.memberList({})
    expect(members).toMatchObject([{ name: 'default', clientURLs: [`http://${etcd.endpoint}`] }])
    const status = await connection.maintenance.status()
    expect(status).toMatchObject({ version: installedVersion, leader: members[0]?.ID })
    expect((await connection.maintenance.hashKV({})).hash).toBeGreaterThan(0)
    expect((await connection.maintenance.alarm({})).alarms).toEqual([])
  })

  test('server errors keep their messages', async () => {
    expect((await failure(connection.kv.put({}))).message).toBe('etcdserver: key is not provided')
    const compacted = { key: bytes('k'), revision: '1000000' }
    expect((await failure(connection.kv.range(compacted))).message).toBe(
      'etcdserver: mvcc: required revision is a future revision',
    )
  })

  test('a watch receives puts together with the previous key-value', async () => {
    const key = bytes('watched')
    await connection.kv.put({ key, value: bytes('before') })
    const values: unknown[] = []
    for await (const { created, events } of connection.watch({ key, prev_kv: true })) {
      if (created) await connection.kv.put({ key, value: bytes('now') })
      values.push(...events.map(({ kv, prev_kv }) => [prev_kv?.value, kv?.value]))
      if (values.length > 0) break
    }
    expect(values).toEqual([[bytes('before'), bytes('now')]])
  })

  test('a watch from a compacted revision is canceled with the compact revision', async () => {
    const { header } = await connection.kv.put({ key: bytes('k') })
    await connection.kv.compact({ revision: header?.revision ?? '' })
    let last: unknown
    for await (const response of connection.watch({ key: bytes('k'), start_revision: '1' })) {
      last = response
    }
    expect(last).toMatchObject({ canceled: true, compact_revision: header?.revision })
  })

  test('a watch survives a restart of the server', async () => {
    await using other = await startRealEtcd()
    await using toOther = await connected(other.endpoint)
    const key = bytes('k')
    const values: string[] = []
    for await (const { created, events } of toOther.watch({ key })) {
      if (created) await other.etcdctl(['put', 'k', '1'])
      values.push(...events.map(({ kv }) => kv?.value.toString() ?? ''))
      if (values.length === 2) break
      if (values.length === 0) continue
      await other.stop('SIGKILL')
      await other.start()
      await other.etcdctl(['put', 'k', '2'])
    }
    expect(values).toEqual(['1', '2'])
  })

  test('a snapshot ends with the SHA-256 digest of its content', async () => {
    const chunks: Buffer[] = []
    let remaining = ''
    for await (const { blob, remaining_bytes } of connection.snapshot()) {
      chunks.push(blob)
      remaining = remaining_bytes
    }
    const all = Buffer.concat(chunks)
    const digest = createHash('sha256').update(all.subarray(0, -32)).digest()
    expect(all.subarray(-32).equals(digest)).toBe(true)
    expect(remaining).toBe('0')
    expect(all.length % 512).toBe(32)
  })

  test('an interrupted snapshot is an error rather than a truncated file', async () => {
    await connection.kv.put({ key: bytes('large'), value: Buffer.alloc(1_000_000) })
    await using proxy = await startCuttingProxy({
      target: { host: '127.0.0.1', port: etcd.port },
      nextLimitBytes: () => 300_000,
    })
    await using cut = await connected(`127.0.0.1:${proxy.port}`)
    const all = async () => {
      for await (const _chunk of cut.snapshot());
    }
    expect((await failure(all())).message).toMatch(/^rpc error: code = Unavailable/)
  })

  test('one live endpoint among several is enough', async () => {
    const dead = ['127.0.0.1:1', 'nowhere', 'http://localhost:2']
    await using other = await connected([...dead, etcd.endpoint], { dialTimeoutMs: 500 })
    const { header } = await other.kv.range({ key: bytes('k') }, { deadlineMs: 60_000 })
    expect(header).toBeDefined()
  })

  test('reads in flight are retried when the connection breaks', async () => {
    await using proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port: etcd.port } })
    await using cut = await connected(`127.0.0.1:${proxy.port}`)
    await cut.kv.range({ key: bytes('k') })
    const reads = Array.from({ length: 50 }, () => cut.kv.range({ key: bytes('k') }))
    proxy.cut()
    expect((await Promise.all(reads)).every(({ header }) => header !== undefined)).toBe(true)
    expect(proxy.connectionCount).toBe(2)
  })
})

describeWithEtcd('TLS to a real etcd', () => {
  const fixture = (name: string): string =>
    path.join(import.meta.dirname, '../../fixtures/tls', name)
  const settings = { insecureSkipVerify: false, insecureTransport: true }
  const trusted = { ...settings, cacert: fixture('ca.crt') }
  const clientCredentials = { cert: fixture('client.crt'), key: fixture('client.key') }
  let etcd: RealEtcd

  beforeAll(async () => {
    const flags = [
      `--cert-file=${fixture('server.crt')}`,
      `--key-file=${fixture('server.key')}`,
      `--trusted-ca-file=${fixture('ca.crt')}`,
      '--client-cert-auth',
    ]
    etcd = await startRealEtcd({ scheme: 'https', flags })
  })
  afterAll(async () => {
    await etcd?.[Symbol.asyncDispose]()
  })

  const readRevision = async (endpoint: string, tls: typeof settings): Promise<string> => {
    await using connection = await connected(endpoint, { tls })
    const { header } = await connection.kv.range({ key: bytes('k') })
    return header?.revision ?? ''
  }

  test('a client with a certificate from the trusted CA is served', async () => {
    expect(await readRevision(etcd.endpoint, { ...trusted, ...clientCredentials })).toBe('1')
    expect(
      await readRevision(`https://${etcd.endpoint}`, { ...trusted, ...clientCredentials }),
    ).toBe('1')
    expect(
      await readRevision(`https://localhost:${etcd.port}`, { ...trusted, ...clientCredentials }),
    ).toBe('1')
  })

  test('insecureSkipVerify connects without verifying the server', async () => {
    const unverified = { ...settings, insecureSkipVerify: true, ...clientCredentials }
    expect(await readRevision(etcd.endpoint, unverified)).toBe('1')
  })

  test.each([
    ['a client without a certificate', 'https', trusted],
    ['a client that does not trust the server', 'https', { ...settings, ...clientCredentials }],
    ['a client that speaks without TLS', 'http', settings],
  ])('%s gets a deadline error with a cause', async (_who, scheme, tls) => {
    const { connection, clock } = await onManualClock(`${scheme}://${etcd.endpoint}`, { tls })
    await using _closing = connection
    const failed = failure(connection.kv.range({ key: bytes('k') }, { deadlineMs: 5_000 }))
    await untilUnreachable(clock)
    clock.advance(5_000)
    const error = await failed
    expect(error.message).toBe('context deadline exceeded')
    expect(error.cause).toBeInstanceOf(Error)
  })
})

describeWithEtcd('users of a real etcd', () => {
  const etcd = suiteResource(() => startRealEtcd({ flags: ['--auth-token-ttl=2'] }))
  const root = { name: 'root', password: 'secret' }

  beforeAll(async () => {
    await using connection = await connected(etcd.endpoint)
    await connection.auth.userAdd(root)
    await connection.auth.roleAdd({ name: 'root' })
    await connection.auth.userGrantRole({ user: 'root', role: 'root' })
    await connection.auth.userAdd({ name: 'guest', password: 'guest' })
    await connection.auth.authEnable()
  })

  test('root has access, a guest is denied, and an anonymous client needs a user name', async () => {
    await using asRoot = await connected(etcd.endpoint, { user: root })
    await asRoot.kv.put({ key: bytes('k'), value: bytes('v') })
    const user = { name: 'guest', password: 'guest' }
    await using asGuest = await connected(etcd.endpoint, { user })
    const denied = await failure(asGuest.kv.range({ key: bytes('k') }))
    expect(denied.message).toBe('etcdserver: permission denied')
    await using asAnonymous = await connected(etcd.endpoint)
    const nameless = await failure(asAnonymous.kv.range({ key: bytes('k') }))
    expect(nameless.message).toBe('etcdserver: user name is empty')
  })

  test('a wrong password is rejected when connecting', async () => {
    const user = { name: 'root', password: 'wrong' }
    expect(await failure(connected(etcd.endpoint, { user }))).toMatchObject({
      exitCode: 2,
      message: 'etcdserver: authentication failed, invalid user ID or password',
    })
  })

  test('a token that a server restart invalidated is renewed for calls and watches', async () => {
    await using asRoot = await connected(etcd.endpoint, { user: root })
    await asRoot.kv.range({ key: bytes('k') })
    await etcd.stop('SIGKILL')
    await etcd.start()
    await asRoot.kv.put({ key: bytes('k'), value: bytes('after') })
    await etcd.stop('SIGKILL')
    await etcd.start()
    for await (const { created } of asRoot.watch({ key: bytes('k') })) {
      expect(created).toBe(true)
      break
    }
  })

  test('a denied watch yields a single canceled response', async () => {
    const user = { name: 'guest', password: 'guest' }
    await using asGuest = await connected(etcd.endpoint, { user })
    const responses: unknown[] = []
    for await (const response of asGuest.watch({ key: bytes('k') })) responses.push(response)
    expect(responses).toMatchObject([
      {
        canceled: true,
        cancel_reason: 'rpc error: code = PermissionDenied desc = etcdserver: permission denied',
      },
    ])
  })
})
