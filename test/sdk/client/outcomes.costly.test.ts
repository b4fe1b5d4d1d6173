// Tests what the client reports and leaves behind when a call fails, is aborted or is refused.
import { expect, test } from 'vitest'
import { RangeResponse, TxnResponse, WatchResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { Etcd, type ResponseMetadata } from '../../../src/sdk/client/client.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { failure } from '../../support/clients/connecting.js'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { eventually } from '../../support/servers/cluster.js'
import {
  respondInOrder,
  startFakeServer,
  status,
  untilAborted,
} from '../../support/servers/fake-server.js'
import { untilQueued } from './on-both-servers.js'

ignoreStalls()

const patient = { timeout: '60s' }
const denied = { code: 'PERMISSION_DENIED', message: 'etcdserver: permission denied' }
const stopped = { code: 'UNKNOWN', message: 'raft: stopped' }
const unknownOutcome = {
  isOutcomeUnknown: true,
  message: expect.stringContaining('may or may not have been applied'),
}
const knownOutcome = { isOutcomeUnknown: false, message: expect.not.stringContaining('applied') }

test('the outcome is unknown if any attempt of a write may have been applied', async () => {
  await using server = await startServer()
  const { faults } = server
  const etcd = await server.etcd(patient)
  faults.fail('Put', stopped)
  expect(await failure(etcd.put('a', '1'))).toMatchObject({ ...unknownOutcome, code: 'stopped' })
  faults.fail('Put', denied)
  expect(await failure(etcd.put('a', '1'))).toMatchObject(knownOutcome)
  faults.fail('Txn', stopped)
  faults.fail('Txn', denied)
  const retried = await failure(etcd.put('a', '1', { retry: true }))
  expect(retried).toMatchObject({ ...unknownOutcome, code: 'permissionDenied' })
  faults.fail('LeaseGrant', { code: 'INTERNAL' })
  expect(await failure(etcd.put('a', '1', { ttl: '5s' }))).toMatchObject(knownOutcome)
  faults.fail('Range', { code: 'INTERNAL' })
  expect(await failure(etcd.update('a', () => '1'))).toMatchObject(knownOutcome)
  faults.fail('Put', stopped)
  const { kv } = await etcd.services()
  expect(await failure(kv.put({ key: Buffer.from('a') }))).toMatchObject({ isOutcomeUnknown: true })
})

test('the outcome stays unknown if a read fails after the retry of a write', async () => {
  const empty = Buffer.alloc(0)
  await using server = await startFakeServer({
    unary: {
      'KV/Range': respondInOrder(empty, status('permissionDenied', denied.message)),
      'KV/Txn': respondInOrder(status('unavailable', 'connection lost'), empty),
    },
  })
  await using etcd = new Etcd({ endpoints: server.endpoint, ...patient })
  expect(await failure(etcd.update('a', () => '1', { retry: true }))).toMatchObject(unknownOutcome)
})

test('closing the client during a write leaves its outcome unknown', async () => {
  await using server = await startFakeServer({
    unary: { 'KV/Put': (_request, call) => untilAborted(call).then(() => Buffer.alloc(0)) },
  })
  const etcd = new Etcd({ endpoints: server.endpoint, ...patient })
  const writing = failure(etcd.put('a', '1'))
  await eventually('the request', async () => server.calls[0])
  await etcd.close()
  expect(await writing).toMatchObject({ ...unknownOutcome, code: 'closed' })
  expect(await failure(etcd.put('a', '1'))).toMatchObject({ ...knownOutcome, code: 'closed' })
})

test('a candidate that is aborted and closed leaves the election', async () => {
  await using server = await startServer()
  const etcd = await server.etcd(patient)
  const standby = await server.etcd(patient)
  await etcd.elect('e', 'first')
  const shutdown = new AbortController()
  const waiting = failure(standby.elect('e', 'standby', { signal: shutdown.signal }))
  await untilQueued(etcd, 'e', 2)
  // The first attempt to leave does not arrive.
  server.faults.fail('LeaseRevoke', { code: 'INTERNAL' })
  shutdown.abort()
  await waiting
  await standby.close()
  await eventually('one candidate', async () => (await etcd.count('e/')) === 1 || undefined)
})

test('a failed release can be repeated, and close() repeats it', async () => {
  await using server = await startServer()
  const etcd = await server.etcd(patient)
  const lock = await etcd.lock('lock')
  const registration = await etcd.register('service', '')
  const lease = await etcd.lease('60s')
  await etcd.put('leased', '', { lease })
  server.faults.fail('LeaseRevoke', { ...denied, times: 3 })
  for (const release of [lock.release, registration.release, lease.revoke])
    expect(await failure(release())).toMatchObject({ code: 'permissionDenied' })
  await lock.release()
  await registration.release()
  expect([...(await etcd.getAll()).keys()]).toEqual(['leased'])
  await etcd.close()
  expect(await (await server.etcd(patient)).count()).toBe(0)
})

test('releasing a lost lock revokes its lease, which etcd may still have', async () => {
  await using server = await startServer()
  const etcd = await server.etcd(patient)
  const lock = await etcd.lock('lock')
  await etcd.delete(lock.key)
  await eventually('the loss', async () => lock.lost.aborted || undefined)
  await lock.release()
  expect((await (await etcd.services()).lease.leaseLeases()).leases).toEqual([])
})

test('a lock with a timeout waits for a cluster that is unavailable at first', async () => {
  await using server = await startServer()
  const etcd = await server.etcd({
    timeout: '1s',
    onCall: ({ error }) => error && server.faults.latency('LeaseGrant', 0),
  })
  server.faults.latency('LeaseGrant', '1h')
  expect((await etcd.lock('lock', patient)).lost.aborted).toBe(false)
})

test('a status Canceled from the server ends no lock, wait or registration', async () => {
  await using server = await startServer()
  const etcd = await server.etcd(patient)
  for (const method of ['LeaseGrant', 'LeaseKeepAlive', 'Txn', 'Range', 'Watch'])
    server.faults.fail(method, { code: 'CANCELED', times: 2 })
  const lock = await etcd.lock('lock')
  await etcd.register('service', 'here')
  server.faults.fail('Txn', { code: 'CANCELED' })
  await etcd.delete('service')
  await eventually('the key', () => etcd.get('service'))
  expect(lock.lost.aborted).toBe(false)
})

test('transact() restarts only if its own revision was compacted', async () => {
  await using server = await startServer()
  const etcd = await server.etcd(patient)
  const { kv } = await etcd.services()
  let runCount = 0
  await etcd.transact(async (t) => {
    await t.get('a')
    if (runCount++ === 0) {
      for (const value of ['1', '2']) await etcd.put('b', value)
      await kv.compact({ revision: '3' })
    }
    await t.get('b')
  })
  expect(runCount).toBe(2)
  const readOld = async () => (runCount++ < 5 ? etcd.get('b', { revision: 2 }) : undefined)
  expect(await failure(etcd.transact(readOld))).toMatchObject({ code: 'compacted' })
  expect(runCount).toBe(3)
})

test.each(['', 'prefix/'])('empty bounds of a range, with the prefix "%s"', async (prefix) => {
  await using server = await startServer()
  const etcd = (await server.etcd(patient)).prefix(prefix)
  for (const key of ['\0', '\x01', 'a', 'z']) await etcd.put(key, '')
  expect(await etcd.count({ from: '', to: 'm' })).toBe(3)
  expect((await etcd.getAll({ from: '' })).size).toBe(4)
  for (const from of ['', '\0', 'a']) {
    expect((await etcd.getAll({ from, to: '' })).size).toBe(0)
    expect(await etcd.deletePrefix({ from, to: '' })).toBe(0)
  }
  expect(await etcd.count({ from: 'a', to: '\0' })).toBe(prefix === '' ? 2 : 0)
})

test('an empty range needs only the permission for `from`, and cannot be watched', async () => {
  await using server = await startServer()
  const root = await server.etcd(patient)
  await root.put('one', '')
  const { auth } = await root.services()
  await auth.roleAdd({ name: 'app' })
  for (const [key = '', end = ''] of [['one'], ['a/', 'a0']]) {
    const perm = { permType: 2 as const, key: Buffer.from(key), range_end: Buffer.from(end) }
    await auth.roleGrantPermission({ name: 'app', perm })
  }
  for (const name of ['root', 'app']) {
    await auth.userAdd({ name, password: 'secret' })
    await auth.userGrantRole({ user: name, role: name })
  }
  await auth.authEnable()
  const etcd = await server.etcd({ ...patient, user: 'app', password: 'secret' })
  for (const from of ['one', 'a/', 'a/1']) {
    expect(await etcd.count({ from, to: '' })).toBe(0)
    expect((await etcd.getAll({ from, to: '' })).size).toBe(0)
  }
  expect(await etcd.prefix('a/').deletePrefix({ from: '', to: '' })).toBe(0)
  for (const to of ['', 'a/0', 'a/1']) {
    await expect(etcd.watch({ from: 'a/1', to }).ready()).rejects.toThrow('the range is empty')
    await expect(etcd.cache({ from: 'a/1', to })).rejects.toThrow('the range is empty')
  }
})

test('maxRequestBytes allows larger writes, and each limit names its setting', async () => {
  await using server = await startServer({ limits: { requestBytes: 3_000_000 } })
  const put = async (sizeBytes: number, options: { maxRequestBytes?: number } = {}) =>
    (await server.etcd({ ...patient, ...options })).put('a', Buffer.alloc(sizeBytes))
  const tooLarge = (setting: RegExp) => ({
    code: 'requestTooLarge',
    message: expect.stringMatching(setting),
    isOutcomeUnknown: false,
  })
  const raised = { maxRequestBytes: 5_000_000 }
  expect(await failure(put(2_500_000))).toMatchObject(tooLarge(/maxRequestBytes/))
  expect(await put(2_500_000, raised)).toBe(true)
  expect(await failure(put(4_000_000, raised))).toMatchObject(tooLarge(/by default \(--max-req/))
  expect(await put(1, { maxRequestBytes: -1 })).toBe(true)
  expect(() => new Etcd({ maxRequestBytes: Number.NaN })).toThrow(TypeError)
})

test('observe() ends when its client is closed, during its first read or later', async () => {
  await using server = await startServer()
  const [early, late] = [await server.etcd(patient), await server.etcd(patient)]
  const first = early.observe('e').next()
  await early.close()
  expect((await first).done).toBe(true)
  await (await server.etcd(patient)).elect('e', 'leader')
  const leaders = late.observe('e')
  await leaders.next()
  const next = leaders.next()
  await late.close()
  expect((await next).done).toBe(true)
})

test('revisions that a number cannot hold are refused', async () => {
  const revision = String(2n ** 53n + 1n)
  const header = { revision }
  const kvs = [{ key: Buffer.from('a'), value: Buffer.from('1'), mod_revision: revision }]
  const range = RangeResponse.encode(RangeResponse.fromPartial({ header, kvs })).finish()
  const txn = TxnResponse.encode(TxnResponse.fromPartial({ header, succeeded: true })).finish()
  await using server = await startFakeServer({
    unary: {
      'KV/Range': respondInOrder(range),
      'KV/Txn': respondInOrder(txn),
      // A lease with the ID 5 (field 2) and a TTL of 60 s (field 3).
      'Lease/LeaseGrant': respondInOrder(Buffer.of(0x10, 5, 0x18, 60)),
      'Lease/LeaseRevoke': respondInOrder(Buffer.alloc(0)),
    },
    streams: {
      'Watch/Watch': async (stream) => {
        const created = WatchResponse.fromPartial({ header, created: true })
        await stream.write(WatchResponse.encode(created).finish())
        await untilAborted(stream)
      },
    },
  })
  await using etcd = new Etcd({ endpoints: server.endpoint, ...patient })
  const refused = { code: 'revisionTooLarge', message: expect.stringContaining('--bump-revision') }
  expect(await etcd.get('a')).toBe('1')
  expect(await failure(etcd.entry('a'))).toMatchObject(refused)
  expect(await failure(etcd.getAll())).toMatchObject(refused)
  expect(await failure(etcd.get('a', { onResponse() {} }))).toMatchObject(refused)
  expect(await failure(etcd.cache())).toMatchObject(refused)
  expect(await failure(etcd.watch().next())).toMatchObject(refused)
  expect(await failure(etcd.lock('lock'))).toMatchObject(refused)
  const write = etcd.txn().then((t) => t.put('a', '2'))
  expect(await failure(write.commit())).toMatchObject({ ...refused, isOutcomeUnknown: true })
})

test('onResponse gets the metadata of a write', async () => {
  await using server = await startServer()
  const received: ResponseMetadata[] = []
  await (await server.etcd(patient)).put('a', '1', { onResponse: (it) => received.push(it) })
  expect(received).toEqual([{ revision: 2, previous: [] }])
})

test('a release after close() succeeds only if close() has revoked the lease', async () => {
  await using server = await startServer()
  const [etcd, failing] = [await server.etcd(patient), await server.etcd(patient)]
  const released = await etcd.lock('a')
  await using lease = await etcd.lease('60s')
  await using kept = await failing.lock('b')
  void etcd.close()
  await released.release()
  expect(await failure(lease.revoke())).toMatchObject({ code: 'closed' })
  server.faults.fail('LeaseRevoke', denied)
  await failing.close()
  expect((await failure(kept.release())).message).toContain('remains until its TTL expires')
})
