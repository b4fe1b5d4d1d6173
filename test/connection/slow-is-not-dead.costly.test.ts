// These tests run a connection on a manual clock against members that are distant, slow, frozen or
// cut off. A slow cluster must get each request once, and a silent member must be left quickly.
import { describe, expect, onTestFinished, test } from 'vitest'
import { openSession } from '../../src/connection/concurrency/session.js'
import { connected, failure } from '../support/clients/connecting.js'
import { passTime, timeUntil } from './pass-time.js'
import { type ClusterSetting, startScriptedCluster } from './scripted-cluster.js'

const key = Buffer.from('k')
const call = { deadlineMs: 30_000 }

/** Connects to the first member, which has then served a read. */
async function start(setting: ClusterSetting & { endpointCount?: number; isSpread?: boolean }) {
  const cluster = await startScriptedCluster(setting)
  const { clock } = cluster
  const run = <T>(work: Promise<T>) => timeUntil(clock, work)
  const user = setting.hasAuth ? { name: 'root', password: 'secret' } : undefined
  const connection = await connected(
    cluster.endpoints.slice(0, setting.endpointCount),
    { user, keepaliveTimeMs: 0, isSpread: setting.isSpread },
    { clock, logsInLazily: true },
  )
  onTestFinished(async () => {
    await connection.close()
    await cluster[Symbol.asyncDispose]()
  })
  /** Resolves with the index of the member that has responded. */
  const read = async () => `${(await connection.kv.range({ key }, call)).kvs[0]?.value}`
  await run(read())
  return { ...cluster, connection, run, read }
}

type Started = Awaited<ReturnType<typeof start>>

/** Returns whether a lease of 5 s is held for 12 s, if `fault` begins after `afterMs`. */
async function keepsLease({ connection, clock, run }: Started, afterMs = 0, fault = () => {}) {
  const { value: session } = await run(openSession(connection, 5, call))
  await passTime(clock, afterMs)
  fault()
  await passTime(clock, 12_000)
  const { isHeld } = session
  await run(session.close())
  return isHeld
}

const slowSettings: Record<string, ClusterSetting> = {
  'a round trip of 600 ms': { roundTripMs: 600 },
  'a slow disk on all members': { syncMs: [1500, 1500, 1500] },
  'a very slow disk on all members': { syncMs: [2200, 2200, 2200] },
  'a link of 1 MB/s': { roundTripMs: 40, bytesPerSecond: 1e6 },
}

describe.each([false, true])('with a password: %s', (hasAuth) => {
  const loginCount = hasAuth ? 1 : 0

  test.each(Object.entries(slowSettings))('%s gets each request once', async (_, setting) => {
    const cluster = await start({ ...setting, largeReadMs: 4000, hasAuth })
    const { connection, run, count, leases } = cluster
    const large = connection.kv.range({ key: Buffer.from('large') }, call)
    // The second read waits behind the large response.
    await passTime(cluster.clock, 4200)
    await run(Promise.all([large, cluster.read()]))
    const { value: lease } = await run(connection.lease.leaseGrant({ TTL: '5' }, call))
    expect([...leases]).toEqual([lease.ID])
    await run(connection.lease.leaseRevoke(lease, call))
    await run(connection.maintenance.alarm({ action: 'GET' }, call))
    const kinds = ['Range large', 'LeaseGrant', 'LeaseRevoke', 'Alarm']
    expect(kinds.map(count)).toEqual([1, 1, 1, 1])
    expect(await keepsLease(cluster)).toBe(true)
    expect(count('Authenticate')).toBe(loginCount)
    expect(cluster.requests.filter((line) => /^[12] (?!probe)/.test(line))).toEqual([])
  })

  describe('a slow disk on one member', () => {
    /** The disk becomes slow after the login. */
    async function startWithSlowMember() {
      const syncMs = [0, 0, 0]
      const cluster = await start({ syncMs, hasAuth })
      syncMs[0] = 1500
      return cluster
    }

    test('gives one lease, although the grant is repeated', async () => {
      const { connection, run, count, leases } = await startWithSlowMember()
      const { value } = await run(connection.lease.leaseGrant({ TTL: '1' }, call))
      expect(value).toMatchObject({ ID: [...leases].join(), TTL: '5', header: { revision: '1' } })
      expect(['LeaseGrant', 'Authenticate'].map(count)).toEqual([2, loginCount])
    })

    test('lets a repeated revocation succeed, but not that of a missing lease', async () => {
      const { connection, run, count, leases } = await startWithSlowMember()
      leases.add('7')
      const { value } = await run(connection.lease.leaseRevoke({ ID: '7' }, call))
      expect([value.header?.revision, count('LeaseRevoke')]).toEqual(['1', 2])
      const again = await run(failure(connection.lease.leaseRevoke({ ID: '7' }, call)))
      expect(again.value).toMatchObject({ code: 'leaseNotFound' })
    })

    test.each([
      ['Put', ({ kv }) => kv.put({ key }, call)],
      ['MoveLeader', ({ maintenance }) => maintenance.moveLeader({ targetID: '2' }, call)],
      ['Alarm', ({ maintenance }) => maintenance.alarm({ action: 'DEACTIVATE' }, call)],
      ['LeaseGrant', ({ lease }) => lease.leaseGrant({ ID: '9', TTL: '5' }, call)],
    ])('does not repeat a %s whose response would change', async (kind, send) => {
      const { connection, run, count, read } = await startWithSlowMember()
      expect((await run(send(connection))).elapsedMs).toBe(1500)
      expect([count(kind), (await run(read())).value]).toEqual([1, '1'])
    })
  })

  describe.each(['frozen', 'cutOff'] as const)('a member that is %s', (state) => {
    test('is left after 550 ms, without another login', async () => {
      const { connection, run, read, states, count, leases } = await start({ hasAuth })
      states[0] = state
      const grant = connection.lease.leaseGrant({ TTL: '5' }, call)
      expect(await run(read())).toEqual({ value: '1', elapsedMs: 550 })
      expect([(await run(grant)).value.ID]).toEqual([...leases])
      expect(await run(read())).toEqual({ value: '1', elapsedMs: 0 })
      expect(count('Authenticate')).toBe(loginCount)
    })

    test('is left by a client that uses all members', async () => {
      const { run, read, states, count } = await start({ hasAuth, isSpread: true })
      for (let left = 15; left > 0; left--) await run(read())
      states[2] = state
      const delays: number[] = []
      for (let left = 9; left > 0; left--) delays.push((await run(read())).elapsedMs)
      expect([delays.filter(Boolean), count('Authenticate')]).toEqual([[550], loginCount])
    })

    test('costs no lease', async () => {
      const cluster = await start({ hasAuth })
      expect(await keepsLease(cluster, 1600, () => cluster.states.fill(state, 0, 1))).toBe(true)
    })
  })

  describe.each([1, 3])('a silent leader, with %i endpoints', (endpointCount) => {
    // The shorter election is over before the first probe, so only the term reveals it.
    test.each([
      [1500, 1500],
      [200, 300],
    ])('and an election of %i ms, delays a grant by %i ms', async (electionMs, elapsedMs) => {
      const { connection, run, loseLeader, count, leases } = await start({ hasAuth, endpointCount })
      loseLeader(electionMs)
      const grant = await run(connection.lease.leaseGrant({ TTL: '5' }, call))
      expect(grant).toMatchObject({ elapsedMs, value: { ID: [...leases].join() } })
      expect(['LeaseGrant', 'Authenticate'].map(count)).toEqual([2, loginCount])
    })

    test('costs no lease, even if the election ends between two repeats', async () => {
      const cluster = await start({ hasAuth, endpointCount })
      expect(await keepsLease(cluster, 1600, () => cluster.loseLeader(2500))).toBe(true)
    })
  })
})

test('a frozen leader that is the endpoint is left as soon as there is a new one', async () => {
  const { run, read, states, loseLeader } = await start({})
  states[0] = 'frozen'
  loseLeader(1500)
  expect(await run(read())).toEqual({ value: '1', elapsedMs: 1625 })
})

test('a second silent member only delays the failover by one step', async () => {
  const { run, read, states } = await start({})
  states.fill('frozen', 0, 2)
  expect(await run(read())).toEqual({ value: '2', elapsedMs: 675 })
})

test('a distant member that freezes costs no lease', async () => {
  const cluster = await start({ roundTripMs: 500 })
  expect(await keepsLease(cluster, 1000, () => cluster.states.fill('frozen', 0, 1))).toBe(true)
})

test('a distant member that freezes is left too', async () => {
  const { run, read, states } = await start({ roundTripMs: 600 })
  states[0] = 'frozen'
  expect((await run(read())).value).toBe('1')
})

test('a watch is created on another member, also if the frozen one has its stream', async () => {
  const { connection, run, states, requests, count } = await start({ hasAuth: true })
  const create = () => connection.watch({ key })[Symbol.asyncIterator]().next()
  await run(create())
  states[0] = 'frozen'
  expect((await run(create())).value.value).toMatchObject({ created: true })
  expect([requests.includes('1 Watch'), count('Authenticate')]).toEqual([true, 1])
})

test('a repeated call keeps its deadline', async () => {
  const { connection, run, states, clock } = await start({ largeReadMs: 10_000 })
  states[0] = 'cutOff'
  const large = failure(connection.kv.range({ key: Buffer.from('large') }, { deadlineMs: 2000 }))
  const startMs = clock.now()
  expect((await run(large)).value).toMatchObject({ code: 'deadlineExceeded' })
  expect(clock.now() - startMs).toBe(2000)
})

test('a healthy cluster gets no probe, and a slow read causes one a second', async () => {
  const { connection, run, count, clock } = await start({ largeReadMs: 10_000 })
  await run(connection.lease.leaseGrant({ TTL: '5' }, call))
  await passTime(clock, 5000)
  expect(count('probe')).toBe(0)
  await run(connection.kv.range({ key: Buffer.from('large') }, call))
  expect(count('probe')).toBe(10)
})

test.each([
  ['is arriving keeps the token', { largeReadMs: 0 }, 1],
  ['has not begun causes a login', { largeReadMs: 5000 }, 2],
])('a deadline that passes while the response %s', async (_, setting, loginCount) => {
  const cluster = await start({ ...setting, bytesPerSecond: 1e6, hasAuth: true })
  const { connection, run, read, count } = cluster
  await run(failure(connection.kv.range({ key: Buffer.from('large') }, { deadlineMs: 1000 })))
  await run(read())
  expect(count('Authenticate')).toBe(loginCount)
})

test('a member that is cut off is left although it serves serializable reads', async () => {
  const { connection, clock, states, run, read } = await start({})
  states[0] = 'cutOff'
  const readLocally = () => connection.kv.range({ key, serializable: true }, call).catch(() => {})
  const timer = clock.every(25, readLocally)
  expect((await run(read())).value).toBe('1')
  timer.cancel()
})

describe('a large response on a narrow link', () => {
  async function startLargeRead() {
    const cluster = await start({ bytesPerSecond: 1e6 })
    const large = cluster.connection.kv.range({ key: Buffer.from('large') }, call)
    await passTime(cluster.clock, 1000)
    return { ...cluster, large }
  }

  test('is read from another member if its own freezes', async () => {
    const { states, run, large, requests } = await startLargeRead()
    states[0] = 'frozen'
    expect((await run(large)).value.kvs).toHaveLength(1)
    expect(requests).toContain('1 Range large')
  })

  test('is not repeated while it arrives, although its member is left', async () => {
    const { states, run, large, read, count } = await startLargeRead()
    states[0] = 'cutOff'
    await run(Promise.all([large, read()]))
    expect(count('Range large')).toBe(1)
  })
})
