// Tests the sharing of keep-alive streams among leases, with a manual clock and a scripted server.
import { expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connection.js'
import { LeaseExpiry } from '../../../src/connection/lease/lease-expiry.js'
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import type { ServerStream } from '../../../src/protocol/grpc/server/server.js'
import { onManualClock } from '../../support/clients/connecting.js'
import { respondInOrder, startFakeServer, status } from '../../support/servers/fake-server.js'

/** Starts a server that passes each renewal to `handle`, one after another for each stream. */
const startLeaseServer = (
  maxConcurrentStreams: number,
  handle: (id: string, stream: ServerStream) => Promise<void> | void,
) =>
  startFakeServer({
    maxConcurrentStreams,
    unary: { 'KV/Range': respondInOrder() },
    streams: {
      async 'Lease/LeaseKeepAlive'(stream) {
        for await (const bytes of stream)
          await handle(LeaseKeepAliveRequest.decode(bytes).ID, stream)
      },
    },
  })

const respond = async (ID: string, stream: ServerStream, TTL = '60'): Promise<void> => {
  const response = LeaseKeepAliveResponse.fromPartial({ ID, TTL })
  await stream.write(LeaseKeepAliveResponse.encode(response).finish())
}

const renewals = (connection: Connection, id: number, options = {}) =>
  connection.keepAlive(String(id), { ttlSeconds: 60, ...options })[Symbol.asyncIterator]()

const read = ({ kv }: Connection) => kv.range({ key: Buffer.from('k') })

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await new Promise(setImmediate)
}

test('many leases use a quarter of the stream limit, and the last one closes the streams', async () => {
  await using server = await startLeaseServer(10, respond)
  await using connection = (await onManualClock(server.endpoint)).connection
  await read(connection)
  const leases = Array.from({ length: 300 }, (_, index) => renewals(connection, index + 1))
  const results = await Promise.all(leases.map((lease) => lease.next()))
  expect(results.map(({ value }) => value.ID)).toEqual(leases.map((_, index) => String(index + 1)))
  const streams = server.calls.slice(1)
  expect(streams).toHaveLength(2)
  await read(connection)
  await Promise.all(leases.map((lease) => lease.return?.()))
  await until(() => streams.every(({ signal }) => signal.aborted))
})

test('a lease that is denied or missing does not affect the others', async () => {
  const streamsById = new Map<string, ServerStream>()
  await using server = await startLeaseServer(4, (id, stream) => {
    streamsById.set(id, stream)
    if (id === '2') throw status('permissionDenied', 'etcdserver: permission denied')
    return respond(id, stream, id === '3' ? '0' : '60')
  })
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  const failedIds: number[] = []
  const [first, , missing, last] = [1, 2, 3, 4].map((id) =>
    renewals(connection, id, { onError: () => failedIds.push(id) }).next(),
  )
  const results = await Promise.all([first, missing, last])
  expect(results.map((result) => result?.value?.ID)).toEqual(['1', undefined, '4'])
  clock.advance(500)
  await until(() => failedIds.length === 2)
  expect(failedIds).toEqual([2, 2])
  expect(streamsById.get('2')).not.toBe(streamsById.get('4'))
})

test('a stream that responds is kept, and each lifetime counts from its own request', async () => {
  const held: (() => Promise<void>)[] = []
  await using server = await startLeaseServer(4, (id, stream) => {
    held.push(() => respond(id, stream))
  })
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  const [early, late] = [new LeaseExpiry(clock, 10_000), new LeaseExpiry(clock, 10_000)]
  const earlyRenewal = renewals(connection, 1, { life: early }).next()
  await until(() => held.length === 1)
  clock.advance(1500)
  const lateRenewal = renewals(connection, 2, { life: late }).next()
  await until(() => held.length === 2)
  await held[1]?.()
  await lateRenewal
  clock.advance(1500)
  await held[0]?.()
  await earlyRenewal
  expect(server.calls).toHaveLength(1)
  clock.advance(57_000)
  expect([early.isOver, late.isOver]).toEqual([true, false])
})

test('a silent stream is kept beside the repeated renewal, and its late response counts', async () => {
  const held: (() => Promise<void>)[] = []
  await using server = await startLeaseServer(4, (id, stream) => {
    held.push(() => respond(id, stream))
  })
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  const life = new LeaseExpiry(clock, 10_000)
  const renewal = renewals(connection, 1, { life }).next()
  for (const count of [1, 2, 3]) {
    await until(() => held.length === count)
    if (count < 3) clock.advance(2000)
  }
  // Only one overdue stream fits the server's limit, and that is the oldest.
  await until(() => server.calls[1]?.signal.aborted === true)
  await held[0]?.()
  await renewal
  expect(life.expiresAtMs).toBe(60_000)
  await until(() => server.calls[0]?.signal.aborted === true)
})
