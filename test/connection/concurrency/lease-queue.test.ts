// Tests the queue of leased keys that locks and elections are built on: key names, ordering,
// sessions that end, and clients that were temporarily disconnected.
import { describe, expect, test } from 'vitest'
import { observeLeaders } from '../../../src/connection/concurrency/election.js'
import {
  createMutex,
  joinQueue,
  queueKey,
  queuePrefix,
  waitUntilFirst,
} from '../../../src/connection/concurrency/lease-queue.js'
import { openSession, type Session } from '../../../src/connection/concurrency/session.js'
import type { Connection } from '../../../src/connection/connect.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { LeaseKeepAliveResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { allAbilities } from '../../support/all-abilities.js'
import { connected } from '../../support/clients/connecting.js'
import { startCuttingProxy } from '../../support/network/cutting-proxy.js'
import { startEmbedded } from '../../support/servers/embedded.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'

const name = Buffer.from('queue')
const never = new AbortController().signal
const sessionOf = (leaseId: string): Session => ({
  leaseId,
  lost: never,
  close: async () => {},
  abandon() {},
})

test.each([
  ['1', 'queue/1'],
  ['255', 'queue/ff'],
  ['7587863065422285323', 'queue/694d81417acd4a0b'],
  ['-1', 'queue/-1'],
])('the key of lease %s is %s, as Go prints it', (leaseId, key) => {
  expect(queueKey(name, sessionOf(leaseId)).toString()).toBe(key)
})

test('a binary queue name is preserved in the prefix', () => {
  expect(queuePrefix(Buffer.of(0xff, 0x00)).toString('hex')).toBe('ff002f')
})

/**
 * Returns a stub connection that grants lease 7 and yields one renewal for each entry of `ttls`.
 */
function stubConnection(ttls: readonly string[], ending: () => Promise<void>) {
  const grantRequests: unknown[] = []
  const connection = {
    abilities: allAbilities,
    clock: systemClock,
    lease: {
      leaseGrant: async (request: unknown) => {
        grantRequests.push(request)
        return { ID: '7', TTL: '5' }
      },
    },
    async *keepAlive(_leaseId: string, { signal }: { signal: AbortSignal }) {
      for (const TTL of ttls) yield LeaseKeepAliveResponse.fromPartial({ ID: '7', TTL })
      const closed = new Promise<void>((resolve) => {
        if (signal.aborted) resolve()
        else signal.addEventListener('abort', () => resolve())
      })
      await Promise.race([ending(), closed])
    },
  }
  // The stub implements only the members of `Connection` that a session uses.
  return { grantRequests, connection: connection as unknown as Connection }
}

describe('a session', () => {
  const forever = (): Promise<void> => new Promise(() => {})

  test('grants a lease with the requested TTL', async () => {
    const { grantRequests, connection } = stubConnection(['5'], forever)
    const session = await openSession(connection, 5)
    expect(session.leaseId).toBe('7')
    expect(grantRequests).toEqual([{ TTL: '5' }])
    await session.close()
  })

  test.each([
    ['ends', async () => {}],
    ['fails', () => Promise.reject(new Error('etcdserver: permission denied'))],
  ])('is lost when its keepalive stream %s', async (_how, ending) => {
    const { connection } = stubConnection(['5', '5'], ending)
    const { lost } = await openSession(connection, 5)
    await new Promise<void>((resolve) => {
      if (lost.aborted) resolve()
      else lost.addEventListener('abort', () => resolve())
    })
  })

  test('is not reported as lost when it is closed', async () => {
    const { connection } = stubConnection(['5'], forever)
    const session = await openSession(connection, 5)
    await session.close()
    expect(session.lost.aborted).toBe(false)
  })
})

interface RunningServer extends AsyncDisposable {
  readonly endpoint: string
  readonly port: number
}

function queueTests(serve: () => Promise<RunningServer>): void {
  test('a session that enqueues twice keeps its position and its value', async () => {
    await using server = await serve()
    await using connection = await connected(server.endpoint)
    const session = await openSession(connection, 60)
    const take = (value: string) =>
      joinQueue(connection, { name, session, value: Buffer.from(value) }, {})
    const [once, twice] = [await take('a'), await take('b')]
    expect(twice).toMatchObject({
      key: once.key,
      createRevision: once.createRevision,
      isFirst: true,
    })
    const { kvs } = await connection.kv.range({ key: once.key })
    expect(kvs[0]?.value.toString()).toBe('a')
    await session.close()
  })

  test('locks are independent even if one name is a prefix of the other', async () => {
    await using server = await serve()
    await using connection = await connected(server.endpoint)
    const sessions = [await openSession(connection, 60), await openSession(connection, 60)]
    const [one, other] = ['a', 'ab'].map((text, index) =>
      createMutex(connection, sessions[index] ?? sessionOf('0'), Buffer.from(text)),
    )
    await one?.lock(never)
    await other?.lock(never)
    for (const session of sessions) await session.close()
  })

  test('a waiter keeps waiting correctly after a compaction during a disconnect', async () => {
    await using server = await serve()
    await using proxy = await startCuttingProxy({
      target: { host: '127.0.0.1', port: server.port },
    })
    await using direct = await connected(server.endpoint)
    await using proxied = await connected(`127.0.0.1:${proxy.port}`)
    const session = await openSession(direct, 60)
    const first = await joinQueue(direct, { name, session, value: Buffer.alloc(0) }, {})
    let isFirst = false
    const second = await openSession(direct, 60)
    const entry = await joinQueue(direct, { name, session: second, value: Buffer.alloc(0) }, {})
    const waiting = waitUntilFirst(proxied, { name, entry }, never).then(() => {
      isFirst = true
    })
    const watched = observeLeaders(proxied, name, never)
    expect((await watched.next()).value?.kvs[0]?.key).toEqual(first.key)
    proxy.refuse()
    for (let i = 0; i < 3; i++) await direct.kv.put({ key: first.key, ignore_lease: true })
    const { header } = await direct.kv.put({ key: first.key, value: name, ignore_lease: true })
    await direct.kv.compact({ revision: header?.revision ?? '0', physical: true })
    proxy.resume()
    // The new value shows that the client has reconnected and has detected the compaction.
    for (let value = ''; value !== name.toString(); ) {
      value = (await watched.next()).value?.kvs[0]?.value.toString() ?? ''
    }
    expect(isFirst).toBe(false)
    await direct.kv.deleteRange({ key: first.key })
    await waiting
    await watched.return()
    await second.close()
    await session.close()
  })
}

describe('a queue on the bundled server', () =>
  queueTests(() => startEmbedded({ storage: 'memory' })))
describeWithEtcd('a queue on a real etcd', () => queueTests(() => startRealEtcd()))
