// Tests the Lease service over a socket with a manual clock: what expires and when, and how much
// TTL a lease has after a restart.
import { expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { bytes } from '../../support/bytes.js'
import { connected } from '../../support/clients/connecting.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { openPlainChannel } from '../../support/network/open-plain-channel.js'
import { type EmbeddedOptions, startEmbedded } from '../../support/servers/embedded.js'

async function startFixture(options: EmbeddedOptions = {}) {
  const clock = createManualClock()
  const server = await startEmbedded({ storage: 'memory', clock, ...options })
  const client = await connected(server.endpoint)
  const put = (key: string, lease: string) => client.kv.put({ key: bytes(key), lease })
  return {
    clock,
    server,
    client,
    put,
    async [Symbol.asyncDispose]() {
      await client.close()
      await server[Symbol.asyncDispose]()
    },
  }
}

/**
 * Waits until the proposals triggered by the clock have been applied, by sending a write that
 * follows them in the log.
 */
const flushLog = ({ kv }: Connection) => kv.put({ key: bytes('settled') })

const listKeys = async ({ kv }: Connection) => {
  const { kvs } = await kv.range({ key: bytes('k'), range_end: bytes('l') })
  return kvs.map(({ key }) => key.toString())
}

test('keys are deleted at one revision, at most half a second after their lease expires', async () => {
  await using fixture = await startFixture()
  const { client, clock, put } = fixture
  await client.lease.leaseGrant({ ID: '1', TTL: '10' })
  await client.lease.leaseGrant({ ID: '2', TTL: '20' })
  for (const key of ['k2', 'k1', 'k3']) await put(key, '1')
  await put('k4', '2')
  await put('k3', '2')
  clock.advance(9_400)
  await flushLog(client)
  expect(await listKeys(client)).toEqual(['k1', 'k2', 'k3', 'k4'])
  expect(await client.lease.leaseTimeToLive({ ID: '1', keys: true })).toMatchObject({
    TTL: '0',
    grantedTTL: '10',
  })
  clock.advance(1_200)
  const { header } = await flushLog(client)
  expect(await listKeys(client)).toEqual(['k3', 'k4'])
  const revision = Number(header?.revision) - 1
  const events: string[] = []
  const history = { key: bytes('k'), range_end: bytes('l'), start_revision: String(revision) }
  for await (const response of client.watch(history)) {
    events.push(...response.events.map(({ kv }) => `${kv?.key}@${kv?.mod_revision}`))
    if (events.length > 0) break
  }
  expect(events).toEqual([`k1@${revision}`, `k2@${revision}`])
  expect(await client.lease.leaseTimeToLive({ ID: '1' })).toMatchObject({ TTL: '-1' })
})

test('a renewed lease does not expire', async () => {
  await using fixture = await startFixture()
  const { client, clock, put } = fixture
  const { ID } = await client.lease.leaseGrant({ TTL: '10' })
  await put('k', ID)
  for (let times = 0; times < 3; times++) {
    clock.advance(8_000)
    for await (const { TTL } of client.keepAlive(ID, { once: true })) expect(TTL).toBe('10')
  }
  expect(await listKeys(client)).toEqual(['k'])
  clock.advance(10_600)
  await flushLog(client)
  expect(await listKeys(client)).toEqual([])
})

test('a lease TTL is at least 2 seconds and may be up to 9000000000', async () => {
  await using fixture = await startFixture()
  const { lease } = fixture.client
  for (const TTL of ['0', '-5', '1', '2']) {
    expect(await lease.leaseGrant({ TTL })).toMatchObject({ TTL: '2', error: '' })
  }
  expect(await lease.leaseGrant({ TTL: '9000000000' })).toMatchObject({ TTL: '9000000000' })
})

test('lease IDs chosen by the server are positive and unique', async () => {
  await using fixture = await startFixture()
  const grants = await Promise.all(
    Array.from({ length: 300 }, () => fixture.client.lease.leaseGrant({ TTL: '60' })),
  )
  const ids = grants.map(({ ID }) => BigInt(ID))
  expect(new Set(ids).size).toBe(300)
  expect(ids.every((id) => id > 0n)).toBe(true)
  expect((await fixture.client.lease.leaseLeases()).leases).toHaveLength(300)
})

test('leases are listed in order of remaining TTL', async () => {
  await using fixture = await startFixture()
  const { lease } = fixture.client
  for (const [ID, TTL] of [
    ['1', '300'],
    ['2', '100'],
    ['-3', '200'],
  ] as const) {
    await lease.leaseGrant({ ID, TTL })
  }
  expect((await lease.leaseLeases()).leases.map(({ ID }) => ID)).toEqual(['2', '-3', '1'])
})

test('a keep-alive stream responds to each request in order, with TTL 0 for an unknown lease', async () => {
  await using fixture = await startFixture()
  await fixture.client.lease.leaseGrant({ ID: '7', TTL: '30' })
  const channel = openPlainChannel(fixture.server.port)
  const stream = channel.stream('/etcdserverpb.Lease/LeaseKeepAlive')
  for (const ID of ['7', '8', '7']) {
    await stream.write(LeaseKeepAliveRequest.encode({ ID }).finish())
  }
  stream.end()
  const responses: string[][] = []
  for await (const data of stream) {
    const { ID, TTL } = LeaseKeepAliveResponse.decode(data)
    responses.push([ID, TTL])
  }
  await channel.close()
  expect(responses).toEqual([
    ['7', '30'],
    ['8', '0'],
    ['7', '30'],
  ])
})

test('a restart resets a lease to its full TTL plus one election timeout', async () => {
  await using fixture = await startFixture({ storage: 'disk' })
  const { clock, server } = fixture
  await fixture.client.lease.leaseGrant({ ID: '1', TTL: '10' })
  await fixture.put('k', '1')
  clock.advance(9_000)
  await server.restart()
  await using client = await connected(server.endpoint)
  clock.advance(10_600)
  await flushLog(client)
  expect(await listKeys(client)).toEqual(['k'])
  clock.advance(1_000)
  await flushLog(client)
  expect(await listKeys(client)).toEqual([])
})
