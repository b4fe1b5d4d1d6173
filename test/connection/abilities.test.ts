// Tests how a connection finds out what its server supports: etcd is never taken for kine, costs no
// additional request, and a failed query is not remembered.
import { expect, test } from 'vitest'
import type { ConnectDeps } from '../../src/connection/connect.js'
import { RangeResponse, StatusResponse } from '../../src/protocol/etcd/gen/rpc.js'
import type { Channel } from '../../src/protocol/grpc/client/channel.js'
import { connected } from '../support/clients/connecting.js'
import { frozenClock } from '../support/clocks/timeout-clocks.js'
import { startEmbedded } from '../support/servers/embedded.js'
import {
  respondInOrder,
  startFakeServer,
  status,
  untilAborted,
} from '../support/servers/fake-server.js'
import {
  describeWithEtcd,
  freePorts,
  startGrpcProxy,
  startRealEtcd,
} from '../support/servers/real-etcd.js'

/** Returns the methods that a connection with `deps` has called. */
function recordMethods(): { methods: string[]; deps: Partial<ConnectDeps> } {
  const methods: string[] = []
  const record = (path: string): string => {
    methods.push(path.replace(/.*\//, ''))
    return path
  }
  const wrapChannel = (channel: Channel): Channel => ({
    unary: (path, request, options) => channel.unary(record(path), request, options),
    stream: (path, options) => channel.stream(record(path), options),
    lastConnectError: undefined,
    disconnectCount: 0,
    switchAddress: () => {},
    close: () => channel.close(),
  })
  return { methods, deps: { wrapChannel, clock: frozenClock } }
}

const key = Buffer.from('a')
const fromKey = { key, range_end: Buffer.of(0) }
type Client = Awaited<ReturnType<typeof connected>>

test.each<[string, (connection: Client) => Promise<unknown>]>([
  ['Range', ({ kv }) => kv.range(fromKey)],
  ['Put', ({ kv }) => kv.put({ key })],
  ['DeleteRange', ({ kv }) => kv.deleteRange(fromKey)],
  ['Txn', ({ kv }) => kv.txn({ success: [{ request_put: { key } }] })],
  ['Watch', (connection) => connection.watch(fromKey)[Symbol.asyncIterator]().next()],
  ['Status', ({ abilities }) => abilities.require('leases')],
])('the response to %s settles the abilities of etcd', async (method, call) => {
  await using server = await startEmbedded({ storage: 'memory' })
  const { methods, deps } = recordMethods()
  await using connection = await connected(server.endpoint, {}, deps)
  await call(connection)
  expect(await connection.abilities.has('snapshots')).toBe(true)
  expect(methods).toEqual([method])
})

const kineStatus = StatusResponse.encode(StatusResponse.fromPartial({ header: {} })).finish()
const rangeFrom = (header: object) =>
  RangeResponse.encode(RangeResponse.fromPartial({ header })).finish()

test('a query that got no response is repeated', async () => {
  let isHung = true
  await using server = await startFakeServer({
    unary: {
      async 'Maintenance/Status'(_, call) {
        if (isHung) await untilAborted(call)
        return kineStatus
      },
      'KV/Range': () => rangeFrom({ revision: '2' }),
    },
  })
  await using connection = await connected(server.endpoint)
  await expect(connection.abilities.has('leases', { deadlineMs: 100 })).rejects.toMatchObject({
    code: 'deadlineExceeded',
  })
  isHung = false
  expect(await connection.abilities.has('leases')).toBe(false)
})

test('a rejected query is not remembered, and etcd can take the place of kine', async () => {
  let header: object = { revision: '2' }
  await using server = await startFakeServer({
    unary: {
      'Maintenance/Status': respondInOrder(status('permissionDenied', 'not now'), kineStatus),
      'KV/Range': () => rangeFrom(header),
    },
  })
  await using connection = await connected(server.endpoint)
  expect(await connection.abilities.has('leases')).toBe(true)
  expect(await connection.abilities.has('leases')).toBe(false)
  header = { cluster_id: '1', member_id: '1', revision: '2' }
  await connection.kv.range({ key })
  expect(await connection.abilities.has('leases')).toBe(true)
})

test('a range that an older kine would read wrongly is refused', async () => {
  await using server = await startFakeServer({
    unary: {
      'Maintenance/Status': () => kineStatus,
      'KV/Range': () => rangeFrom({ revision: '2' }),
    },
    streams: { 'Watch/Watch': untilAborted },
  })
  await using connection = await connected(server.endpoint)
  const refusal = { code: 'unsupported', message: expect.stringContaining('upgrade kine') }
  await expect(connection.kv.range(fromKey)).rejects.toMatchObject(refusal)
  const responses = connection.watch(fromKey)[Symbol.asyncIterator]()
  await expect(responses.next()).rejects.toMatchObject(refusal)
  await connection.kv.range({ key: Buffer.from('/a/b'), range_end: Buffer.from('/a0') })
})

describeWithEtcd('a real etcd has every ability', () => {
  async function expectEtcd(endpoint: string): Promise<void> {
    await using connection = await connected(endpoint)
    expect(await connection.abilities.has('transactions', { deadlineMs: 60_000 })).toBe(true)
  }

  test('behind grpc-proxy, and for a client without a user', async () => {
    await using etcd = await startRealEtcd()
    await using proxy = await startGrpcProxy(etcd.endpoint)
    await expectEtcd(proxy.endpoint)
    // The proxy makes up these responses, without the IDs of a member.
    await using connection = await connected(proxy.endpoint)
    await connection.cluster.memberList({})
    await connection.watch(fromKey)[Symbol.asyncIterator]().next()
    expect(await connection.abilities.has('transactions')).toBe(true)
    for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
      await etcd.etcdctl(line.split(' '))
    await expectEtcd(etcd.endpoint)
    await expectEtcd(proxy.endpoint)
  })

  test('without a leader', async () => {
    await using etcd = await startRealEtcd()
    const [port] = await freePorts(1)
    // The new member never starts, so the cluster loses its quorum.
    await etcd.etcdctl(['member', 'add', 'absent', `--peer-urls=http://127.0.0.1:${port}`])
    await expectEtcd(etcd.endpoint)
  })
})
