// These tests cover behavior that client libraries depend on and that etcd reimplementations often
// get wrong: watches, leases and canceled calls. The numbers refer to a list of thirty items.
import { beforeAll, expect, it } from 'vitest'
import { LockRequest, LockResponse } from '../../../src/protocol/etcd/gen/lock.js'
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import { outcomeOf } from '../../support/clients/token-client.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'
import { openPlainChannel } from '../../support/network/open-plain-channel.js'
import {
  bytes,
  deadlineExceededPattern,
  del,
  describeOnBothServers,
  events,
  fieldsOnWire,
  keepAlives,
  put,
  type ServerUnderTest,
  WatchTestStream,
} from '../../support/servers/both-servers.js'
import { eventually } from '../../support/servers/cluster.js'

describeOnBothServers({}, (server) => {
  let client: ServerUnderTest['client']
  beforeAll(() => {
    client = server().client
  })

  const write = async (key: string, value = 'v', more = {}) => {
    const response = await client.call('Put', { key: bytes(key), value: bytes(value), ...more })
    return Number(response.header?.revision)
  }
  const remove = async (key: string) => {
    const { header } = await client.call('DeleteRange', { key: bytes(key) })
    return Number(header?.revision)
  }

  it('10: a watch is confirmed first, IDs start at 0 (omitted on the wire), and explicit IDs, failed creates and cancels are handled', async () => {
    using watch = new WatchTestStream(server())
    const key = bytes('ids')
    const first = { watch_id: '0', created: true, canceled: false, events: [] }
    expect(await watch.create({ key })).toMatchObject(first)
    expect(fieldsOnWire(watch.bytes)).toEqual([1, 3])
    expect(await watch.create({ key, watch_id: '42' })).toMatchObject({ watch_id: '42' })
    expect(await watch.create({ key })).toMatchObject({ watch_id: '1' })
    const failed = { watch_id: '-1', created: true, canceled: true, compact_revision: '0' }
    expect(await watch.create({ key, watch_id: '42' })).toMatchObject({
      ...failed,
      cancel_reason: 'mvcc: duplicate watch ID provided on the WatchStream',
    })
    expect(await watch.create({ key, range_end: key })).toMatchObject({
      ...failed,
      cancel_reason: 'mvcc: watcher range is empty',
    })
    await watch.send({ cancel_request: { watch_id: '404' } })
    await watch.send({ cancel_request: { watch_id: '42' } })
    // The first response belongs to the second request, because canceling an unknown ID gets none.
    expect(await watch.next()).toMatchObject({
      watch_id: '42',
      created: false,
      canceled: true,
      cancel_reason: '',
      compact_revision: '0',
    })
    expect(await watch.create({ key, watch_id: '42' })).toMatchObject({ watch_id: '42' })
  })

  it('11: a watch of a compacted revision is created, then canceled with the revision from which it can restart', async () => {
    const key = bytes('compacted')
    const first = await write('compacted', '1')
    await write('compacted', '2')
    const last = await write('compacted', '3')
    await client.call('Compact', { revision: String(last) })
    using watch = new WatchTestStream(server())
    const created = await watch.create({ key, start_revision: String(first) })
    expect(created).toMatchObject({ created: true, canceled: false })
    const canceled = await watch.next()
    expect(canceled).toMatchObject({
      watch_id: created.watch_id,
      canceled: true,
      compact_revision: String(last),
      header: { revision: '0' },
    })
    await watch.create({ key, start_revision: canceled.compact_revision })
    expect(events(await watch.next())).toEqual(['put compacted=3'])
  })

  it('12: the events of a revision arrive in one response, and resuming at the next revision repeats and reorders nothing', async () => {
    const from = await write('one/0')
    const range = { key: bytes('one/'), range_end: bytes('one0') }
    for (const round of [1, 2, 3]) {
      const success = ['c', 'a', 'b'].map((name) => put(`one/${name}`, String(round)))
      await client.call('Txn', { success })
    }
    const names: string[] = []
    let last = from - 1
    while (names.length < 10) {
      using watch = new WatchTestStream(server())
      await watch.create({ ...range, start_revision: String(last + 1) })
      const response = await watch.next()
      const revisions = response.events.map(({ kv }) => Number(kv?.mod_revision))
      expect(revisions).toEqual(revisions.toSorted((a, b) => a - b))
      names.push(...events(response))
      last = revisions.at(-1) ?? 0
      // A response never splits a revision: the first put is followed by groups of three.
      expect((names.length - 1) % 3).toBe(0)
    }
    const expectedEvents = [1, 2, 3].flatMap((round) =>
      ['c', 'a', 'b'].map((at) => `put one/${at}=${round}`),
    )
    expect(names).toEqual(['put one/0=v', ...expectedEvents])
  })

  it('13: a delete event has only key and mod_revision, plus prev_kv on request, and an expired lease deletes its keys in order in one revision', async () => {
    using watch = new WatchTestStream(server())
    const range = { key: bytes('gone/'), range_end: bytes('gone0') }
    await watch.create({ ...range, watch_id: '1' })
    await watch.create({ ...range, watch_id: '2', prev_kv: true })
    const next = async () => {
      const both = [await watch.next(), await watch.next()]
      return both.toSorted((a, b) => Number(a.watch_id) - Number(b.watch_id))
    }
    await write('gone/a', 'before')
    await next()
    const revision = await remove('gone/a')
    const bare = { key: bytes('gone/a'), mod_revision: String(revision) }
    const zero = { create_revision: '0', version: '0', lease: '0', value: bytes('') }
    const [plain, withPrevKv] = await next()
    expect(plain?.events).toMatchObject([{ type: 1, kv: { ...bare, ...zero } }])
    expect(plain?.events[0]?.prev_kv).toBeUndefined()
    expect(withPrevKv?.events).toMatchObject([{ kv: bare, prev_kv: { value: bytes('before') } }])
    // The TTL is long enough for a busy machine to attach the keys in time.
    const { ID } = await client.call('LeaseGrant', { TTL: '5' })
    const success = ['c', 'a', 'b'].map((name) => ({
      request_put: { key: bytes(`gone/${name}`), value: bytes('v'), lease: ID },
    }))
    const { header } = await client.call('Txn', { success })
    await next()
    const [expired] = await next()
    expect(events(expired ?? rpc.WatchResponse.create())).toEqual(
      ['a', 'b', 'c'].map((name) => `delete gone/${name}`),
    )
    const at = new Set(expired?.events.map(({ kv }) => kv?.mod_revision))
    expect([...at]).toEqual([String(Number(header?.revision) + 1)])
  })

  it('14: a progress request returns ID -1 and the current revision after all earlier events', async () => {
    using watch = new WatchTestStream(server())
    await watch.create({ key: bytes('progress') })
    await write('progress')
    const now = await write('progress elsewhere')
    expect(events(await watch.next())).toEqual(['put progress=v'])
    await watch.send({ progress_request: {} })
    expect(await watch.next()).toMatchObject({
      watch_id: '-1',
      header: { revision: String(now) },
      created: false,
      canceled: false,
      events: [],
    })
  })

  it('15: after a half-close, a watch continues and a keep-alive stream ends with OK', async () => {
    using watch = new WatchTestStream(server())
    await watch.create({ key: bytes('half') })
    watch.endRequests()
    await write('half')
    expect(events(await watch.next())).toEqual(['put half=v'])
    using alive = keepAlives(server())
    const { ID } = await client.call('LeaseGrant', { TTL: '100' })
    await alive.send({ ID })
    expect(await alive.next()).toMatchObject({ ID, TTL: '100' })
    alive.endRequests()
    await alive.ended()
  })

  it('16: each keep-alive gets one response, and an unknown lease has no TTL there, leaves the stream open and has a time to live of -1', async () => {
    using alive = keepAlives(server())
    const { ID } = await client.call('LeaseGrant', { TTL: '100' })
    for (const id of [ID, '404', ID]) await alive.send({ ID: id })
    expect(await alive.next()).toMatchObject({ ID, TTL: '100' })
    expect(await alive.next()).toMatchObject({ ID: '404', TTL: '0' })
    expect(fieldsOnWire(alive.bytes)).toEqual([1, 2])
    expect(await alive.next()).toMatchObject({ ID, TTL: '100' })
    const gone = await client.call('LeaseTimeToLive', { ID: '404', keys: true })
    expect(gone).toMatchObject({ ID: '404', TTL: '-1', grantedTTL: '0', keys: [] })
    expect(await client.outcome('LeaseRevoke', { ID: '404' })).toBe(
      'NotFound: etcdserver: requested lease not found',
    )
  })

  it('17: a TTL below the minimum is raised to it, and the response reports the raised value', async () => {
    for (const TTL of ['0', '1', '-5']) {
      const { ID, TTL: granted } = await client.call('LeaseGrant', { TTL })
      expect(granted).toBe('2')
      const { grantedTTL } = await client.call('LeaseTimeToLive', { ID })
      expect(grantedTTL).toBe('2')
    }
    expect(await client.outcome('LeaseGrant', { TTL: '9000000001' })).toBe(
      'OutOfRange: etcdserver: too large lease TTL',
    )
  })

  it('21: a canceled or expired lock call stops waiting and deletes its key, without affecting the holder', async () => {
    const clock = createManualClock()
    const channel = openPlainChannel(server().port, { clock })
    const lock = async (lease: string, options: object) => {
      const request = LockRequest.encode({ name: bytes('waited for'), lease }).finish()
      return LockResponse.decode(await channel.unary('/v3lockpb.Lock/Lock', request, options))
    }
    const [holder, waiter] = await Promise.all(
      [1, 2].map(async () => (await client.call('LeaseGrant', { TTL: '1000' })).ID),
    )
    const { key } = await lock(holder ?? '', {})
    using watch = new WatchTestStream(server())
    await watch.create({ key: bytes('waited for/'), range_end: bytes('waited for0') })
    // A call that ends before it starts waiting leaves its key until the lease expires. It waits
    // with a watch, so count the watchers.
    const watchers = (count: number) =>
      eventually(`${count} watchers`, async () => {
        const metrics = await (await fetch(`http://127.0.0.1:${server().port}/metrics`)).text()
        return metrics.includes(`\netcd_debugging_mvcc_watcher_total ${count}\n`) || undefined
      })
    await watchers(1)
    const waiterKey = `waited for/${BigInt(waiter ?? 0).toString(16)}`
    const controller = new AbortController()
    const cancelled = outcomeOf(lock(waiter ?? '', { signal: controller.signal }))
    expect(events(await watch.next())).toEqual([`put ${waiterKey}=`])
    await watchers(2)
    controller.abort()
    expect(await cancelled).toMatch(/^Canceled: /)
    expect(events(await watch.next())).toEqual([`delete ${waiterKey}`])
    await watchers(1)
    const late = outcomeOf(lock(waiter ?? '', { deadlineMs: 60_000 }))
    expect(events(await watch.next())).toEqual([`put ${waiterKey}=`])
    await watchers(2)
    clock.advance(60_000)
    expect(await late).toMatch(deadlineExceededPattern)
    expect(events(await watch.next())).toEqual([`delete ${waiterKey}`])
    // The lock holder is unaffected.
    expect((await client.call('Range', { key })).count).toBe('1')
    await client.call('Txn', { success: [del(key.toString())] })
    await channel.close()
  })
})
