// Tests what a member reports about itself and its cluster, its alarms, and which requests a full
// store still allows.
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  DowngradeRequest_DowngradeAction as DowngradeAction,
  RangeRequest,
  RangeStreamResponse,
  type StatusResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import type { Channel } from '../../../src/protocol/grpc/client/channel.js'
import { bytes } from '../../support/bytes.js'
import { connected, failure } from '../../support/clients/connecting.js'
import { openPlainChannel } from '../../support/network/open-plain-channel.js'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { suiteServer } from '../../support/servers/suite-server.js'

const server = suiteServer({ storage: 'disk', config: { quotaBackendBytes: 400_000 } })
const client = suiteResource(() => connected(server.endpoint))
let channel: Channel

const memberID = '10276657743932975437'

beforeAll(() => {
  channel = openPlainChannel(server.port)
})
afterAll(() => channel?.close())

test('status reports a single leader at version 3.7', async () => {
  const status = await client.maintenance.status()
  expect(status).toMatchObject({
    header: { member_id: memberID, cluster_id: '14841639068965178418', raft_term: '2' },
    version: '3.7.4',
    leader: memberID,
    raftTerm: '2',
    errors: [],
    isLearner: false,
    storageVersion: '3.7.0',
    dbSizeQuota: '400000',
    downgradeInfo: { enabled: false, targetVersion: '' },
  } satisfies Partial<Record<keyof StatusResponse, unknown>>)
  expect(status.raftAppliedIndex).toBe(status.raftIndex)
  expect(Number(status.dbSizeInUse)).toBeLessThanOrEqual(Number(status.dbSize))
})

test('the member list has no revision in its header', async () => {
  const { header, members } = await client.cluster.memberList({ linearizable: true })
  expect(header).toMatchObject({ member_id: memberID, revision: '0' })
  expect(members).toEqual([
    {
      ID: memberID,
      name: 'default',
      peerURLs: ['http://localhost:2380'],
      clientURLs: [`http://${server.endpoint}`],
      isLearner: false,
    },
  ])
})

test('Defragment, and MoveLeader to the current leader, respond without a header', async () => {
  expect(await client.maintenance.defragment()).toEqual({ header: undefined })
  expect(await client.maintenance.moveLeader({ targetID: memberID })).toEqual({ header: undefined })
})

test('a downgrade that was canceled is no longer enabled', async () => {
  await using own = await startEmbedded({ storage: 'memory' })
  await using connection = await connected(own.endpoint)
  const { maintenance } = connection
  await maintenance.downgrade({ action: DowngradeAction.ENABLE, version: '3.6' })
  expect((await maintenance.status()).downgradeInfo).toMatchObject({ enabled: true })
  await maintenance.downgrade({ action: DowngradeAction.CANCEL })
  expect((await maintenance.status()).downgradeInfo).toEqual({ enabled: false, targetVersion: '' })
})

test('the hash is stable for the same state and changes after a write', async () => {
  const hash = async () => (await client.maintenance.hash()).hash
  const before = await hash()
  expect(await hash()).toBe(before)
  await client.kv.put({ key: bytes('k'), value: bytes('v') })
  expect(await hash()).not.toBe(before)
})

describe('a store with an alarm', () => {
  const noSpace = 'etcdserver: mvcc: database space exceeded'

  test('of type NOSPACE rejects only requests that grow it, until the alarm is disarmed', async () => {
    const put = (at: number) =>
      client.kv.put({ key: bytes(`full ${at}`), value: Buffer.alloc(50_000, 'x') })
    let count = 0
    const error = await failure(
      (async () => {
        for (; count < 20; count++) await put(count)
      })(),
    )
    expect(error.message).toBe(noSpace)
    expect(count).toBeGreaterThan(4)
    const { alarms } = await client.maintenance.alarm({ action: 0 })
    expect(alarms).toEqual([{ memberID, alarm: 1 }])
    expect((await client.maintenance.status()).errors.join()).toContain('alarm:NOSPACE')
    const small = { key: bytes('small'), value: bytes('v') }
    expect((await failure(client.kv.put(small))).message).toBe(noSpace)
    const inTxn = client.kv.txn({ failure: [{ request_put: small }] })
    expect((await failure(inTxn)).message).toBe(noSpace)
    expect((await failure(client.lease.leaseGrant({ TTL: '9' }))).message).toBe(noSpace)

    const all = { key: bytes('full'), range_end: bytes('fulm') }
    expect((await client.kv.range({ ...all, count_only: true })).count).toBe(String(count))
    const { header } = await client.kv.deleteRange(all)
    await client.kv.compact({ revision: header?.revision ?? '', physical: true })
    await client.maintenance.defragment()
    // Freeing space does not clear the alarm, and neither does disarming the alarm of another
    // member.
    expect((await failure(client.kv.put(small))).message).toBe(noSpace)
    expect((await client.maintenance.alarm({ action: 2, memberID: '0', alarm: 1 })).alarms).toEqual(
      [],
    )
    expect((await client.maintenance.alarm({ action: 2, memberID, alarm: 1 })).alarms).toHaveLength(
      1,
    )
    await client.kv.put(small)
  })

  test('of type CORRUPT rejects all writes', async () => {
    await client.maintenance.alarm({ action: 1, memberID, alarm: 2 })
    const key = bytes('k')
    const writes = [
      () => client.kv.put({ key }),
      () => client.kv.deleteRange({ key }),
      () => client.kv.txn({ success: [{ request_delete_range: { key } }] }),
      () => client.kv.compact({ revision: '1' }),
      () => client.lease.leaseGrant({ TTL: '10' }),
      () => client.lease.leaseRevoke({ ID: '1' }),
    ]
    for (const write of writes) {
      expect((await failure(write())).message).toBe('etcdserver: corrupt cluster')
    }
    expect((await client.kv.range({ key })).header).toBeDefined()
    await client.maintenance.alarm({ action: 2, memberID, alarm: 2 })
  })
})

test('the chunks of a RangeStream add up to the Range response', async () => {
  const puts = Array.from({ length: 100 }, (_, at) =>
    client.kv.put({ key: bytes(`s${at}`), value: Buffer.alloc(1000, `${at % 10}`) }),
  )
  await Promise.all(puts)
  const request = { key: bytes('s'), range_end: bytes('t') }
  const whole = await client.kv.range(request)
  const stream = channel.stream('/etcdserverpb.KV/RangeStream')
  await stream.write(RangeRequest.encode(RangeRequest.fromPartial(request)).finish())
  stream.end()
  const chunks = []
  for await (const data of stream) chunks.push(RangeStreamResponse.decode(data).range_response)
  expect(chunks.length).toBeGreaterThan(1)
  expect(chunks.flatMap((chunk) => chunk?.kvs ?? [])).toEqual(whole.kvs)
  expect(chunks.slice(0, -1).every((chunk) => chunk?.header === undefined)).toBe(true)
  expect(chunks.at(-1)).toMatchObject({ count: whole.count, more: false, header: whole.header })
})

test('an unknown method returns Unimplemented', async () => {
  const error = await failure(channel.unary('/etcdserverpb.KV/Nothing', Buffer.alloc(0)))
  expect(error.message).toBe(
    'rpc error: code = Unimplemented desc = unknown method Nothing for service etcdserverpb.KV',
  )
})
