// Tests lease renewal (keepalive) with a manual clock and a scripted server.
import { expect, test } from 'vitest'
import { openSession } from '../../../src/connection/concurrency/session.js'
import {
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import type { ServerStream } from '../../../src/protocol/grpc/server/server.js'
import { connected, defaults, failure, onManualClock } from '../../support/clients/connecting.js'
import { createManualClock, type ManualClock } from '../../support/clocks/manual-clock.js'
import { startFakeServer, status, untilAborted } from '../../support/servers/fake-server.js'

const grant = LeaseGrantResponse.fromPartial({ ID: '5', TTL: '60' })

type Script = (stream: ServerStream, renewals: AsyncIterator<Buffer>) => Promise<void>

/**
 * Starts a server that runs the next script for each new stream. `requestedIds` records the lease
 * ID of each request in order.
 */
async function startLeaseServer(...scripts: readonly Script[]) {
  const requestedIds: string[] = []
  let turn = 0
  const server = await startFakeServer({
    unary: { 'Lease/LeaseGrant': () => LeaseGrantResponse.encode(grant).finish() },
    streams: {
      'Lease/LeaseKeepAlive': async (stream) => {
        const requests = async function* () {
          for await (const bytes of stream) {
            requestedIds.push(LeaseKeepAliveRequest.decode(bytes).ID)
            yield bytes
          }
        }
        await scripts[turn++]?.(stream, requests())
      },
    },
  })
  return Object.assign(server, { requestedIds })
}

const encodeResponse = (TTL: string): Uint8Array =>
  LeaseKeepAliveResponse.encode(LeaseKeepAliveResponse.fromPartial({ ID: '5', TTL })).finish()

/** Returns a script that responds to every request with `ttl`. */
const respondWithTtl =
  (ttl: string): Script =>
  async (stream, renewals) => {
    for (let next = await renewals.next(); !next.done; next = await renewals.next()) {
      await stream.write(encodeResponse(ttl))
    }
  }

const lost = status('unavailable', 'connection lost')
const denied = status('permissionDenied', 'etcdserver: permission denied')
const noLeader = status('unavailable', 'etcdserver: no leader')

test('sends a renewal after every third of the TTL', async () => {
  await using server = await startLeaseServer(respondWithTtl('60'))
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  let renewals = 0
  const times: number[] = []
  for await (const { TTL } of connection.keepAlive('5')) {
    expect(TTL).toBe('60')
    times.push(clock.now())
    if (++renewals === 3) break
    // The next renewal is sent only when the clock advances.
    queueMicrotask(async () => {
      await untilTimerPending(clock, 20_000)
      clock.advance(19_999)
      expect(server.requestedIds).toHaveLength(renewals)
      clock.advance(1)
    })
  }
  expect(times).toEqual([0, 20_000, 40_000])
  expect(server.requestedIds).toEqual(['5', '5', '5'])
})

/** Resolves once a timer with a delay of `ms` is pending. */
async function untilTimerPending(clock: ManualClock, ms: number): Promise<void> {
  while (!clock.pending().includes(ms)) await new Promise(setImmediate)
}

test('stops renewing a lease that no longer exists', async () => {
  await using server = await startLeaseServer(respondWithTtl('0'))
  await using connection = await connected(server.endpoint, {}, { clock: createManualClock() })
  for await (const _response of connection.keepAlive('5')) throw new Error('there is no lease')
})

test('replaces a broken stream and keeps renewing', async () => {
  const respondOnce: Script = async (stream, renewals) => {
    await renewals.next()
    await stream.write(encodeResponse('60'))
    throw lost
  }
  await using server = await startLeaseServer(respondOnce, respondWithTtl('60'))
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  let renewals = 0
  for await (const _response of connection.keepAlive('5')) {
    if (++renewals === 2) break
    queueMicrotask(async () => {
      await untilTimerPending(clock, 20_000)
      clock.advance(20_000)
    })
  }
  expect(server.requestedIds).toEqual(['5', '5'])
})

test('considers the lease lost after a full TTL without a response', async () => {
  const respondOnce: Script = async (stream, renewals) => {
    await renewals.next()
    await stream.write(encodeResponse('60'))
    await untilAborted(stream)
  }
  await using server = await startLeaseServer(respondOnce)
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  let renewals = 0
  for await (const _response of connection.keepAlive('5')) {
    renewals++
    queueMicrotask(async () => {
      await untilTimerPending(clock, 60_000)
      clock.advance(59_999)
      clock.advance(1)
    })
  }
  expect({ renewals, now: clock.now() }).toEqual({ renewals: 1, now: 60_000 })
})

test('a response that is handled after the expiry does not confirm the end', async () => {
  const manual = createManualClock()
  let stoppedMs = 0
  const clock = {
    ...manual,
    now: () => manual.now() + stoppedMs,
    wall: () => manual.wall() + stoppedMs,
  }
  // The client is stopped for the whole TTL, and then handles the response before any timer.
  await using server = await startLeaseServer(async (stream, renewals) => {
    await renewals.next()
    stoppedMs = 60_000
    await stream.write(encodeResponse('60'))
    await untilAborted(stream)
  })
  await using connection = await connected(server.endpoint, {}, { clock })
  const events: string[] = []
  const options = { ttlSeconds: 60, onUnconfirmedEnd: () => events.push('unconfirmed end') }
  for await (const _response of connection.keepAlive('5', options)) events.push('renewal')
  expect(events).toEqual(['unconfirmed end'])
})

test('waits the dial timeout plus one second for the first response', async () => {
  await using server = await startLeaseServer(untilAborted)
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  const renewalLoop = (async () => {
    for await (const _response of connection.keepAlive('5')) throw new Error('no response was sent')
  })()
  await untilTimerPending(clock, defaults.dialTimeoutMs + 1000)
  clock.advance(defaults.dialTimeoutMs + 1000)
  await renewalLoop
})

test('waits for a leader until the lease expires', async () => {
  const respondOnce: Script = async (stream, renewals) => {
    await renewals.next()
    await stream.write(encodeResponse('60'))
    throw noLeader
  }
  const rejections = Array(300).fill(() => Promise.reject(noLeader))
  await using server = await startLeaseServer(respondOnce, ...rejections)
  const { connection, clock } = await onManualClock(server.endpoint, { keepaliveTimeMs: 0 })
  await using _closing = connection
  const times: number[] = []
  const renewalLoop = (async () => {
    for await (const _response of connection.keepAlive('5')) times.push(clock.now())
    times.push(clock.now())
  })()
  while (times.length < 2) {
    await new Promise(setImmediate)
    // This timer is either the next renewal or the delay before the next stream.
    const next = clock.pending().find((ms) => ms === 20_000 || ms === 500)
    if (times.length > 0 && next !== undefined) clock.advance(next)
  }
  await renewalLoop
  expect(times).toEqual([0, 60_000])
  expect(server.calls.every(({ metadata }) => metadata.hasleader === 'true')).toBe(true)
})

test('waits a full TTL for the first response if the TTL is known', async () => {
  await using server = await startLeaseServer(untilAborted)
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  const renewalLoop = (async () => {
    for await (const _response of connection.keepAlive('5', { ttlSeconds: 500 })) break
  })()
  await untilTimerPending(clock, 500_000)
  clock.advance(500_000)
  await renewalLoop
})

test('with once, sends one request and yields one response', async () => {
  await using server = await startLeaseServer(respondWithTtl('60'))
  await using connection = await connected(server.endpoint, {}, { clock: createManualClock() })
  const ttls: string[] = []
  for await (const { TTL } of connection.keepAlive('5', { once: true })) ttls.push(TTL)
  expect(ttls).toEqual(['60'])
  expect(server.requestedIds).toEqual(['5'])
})

test('with once, fails if the lease does not exist', async () => {
  await using server = await startLeaseServer(respondWithTtl('0'))
  await using connection = await connected(server.endpoint, {}, { clock: createManualClock() })
  const once = async () => {
    for await (const _response of connection.keepAlive('5', { once: true })) break
  }
  expect((await failure(once())).message).toBe('etcdserver: requested lease not found')
})

test("with once, reports the server's error if the deadline passes just before a retry", async () => {
  await using server = await startLeaseServer(() =>
    Promise.reject(status(14, 'etcdserver: no leader')),
  )
  const manual = createManualClock()
  let tickMs = 0
  let tickedMs = 0
  const now = (): number => {
    tickedMs += tickMs
    return manual.now() + tickedMs
  }
  await using connection = await connected(server.endpoint, {}, { clock: { ...manual, now } })
  const renewals = connection.keepAlive('5', { once: true, deadlineMs: 510 })
  const failed = failure(renewals[Symbol.asyncIterator]().next())
  while (!manual.pending().includes(500)) await new Promise(setImmediate)
  // The retry begins with 2 ms left, and each reading of the clock takes longer.
  tickMs = 8
  manual.advance(500)
  expect((await failed).message).toBe('etcdserver: no leader')
})

test('an abort stops the renewals without an error', async () => {
  await using server = await startLeaseServer(respondWithTtl('60'))
  await using connection = await connected(server.endpoint, {}, { clock: createManualClock() })
  const controller = new AbortController()
  let renewals = 0
  for await (const _response of connection.keepAlive('5', { signal: controller.signal })) {
    renewals++
    controller.abort()
  }
  expect(renewals).toBe(1)
})

test.each([
  denied,
  status('invalidArgument', 'etcdserver: authentication failed, invalid user ID or password'),
])('throws if the renewals end because of "$details"', async (error) => {
  await using server = await startLeaseServer(() => Promise.reject(error))
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  const ended = failure(
    connection.keepAlive('5', { ttlSeconds: 60 })[Symbol.asyncIterator]().next(),
  )
  await untilTimerPending(clock, 500)
  clock.advance(60_000)
  expect((await ended).message).toBe(error.details)
})

test('the loss of a session has the last error of a renewal as its cause', async () => {
  await using server = await startLeaseServer(() => Promise.reject(denied))
  const { connection, clock } = await onManualClock(server.endpoint)
  await using _closing = connection
  const session = await openSession(connection, 60)
  await untilTimerPending(clock, 500)
  clock.advance(60_000)
  expect(session.lost.reason.cause).toMatchObject({ code: 'permissionDenied' })
})
