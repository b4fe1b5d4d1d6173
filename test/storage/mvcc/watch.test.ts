// Tests each rule of `WatchHub` and `WatchStream`, which deliver the changes of the MVCC store to
// watchers.
import { expect, test, vi } from 'vitest'
import { Event } from '../../../src/protocol/etcd/gen/kv.js'
import { KeyIndex } from '../../../src/storage/mvcc/key-index.js'
import { Store } from '../../../src/storage/mvcc/store.js'
import type { WatchBatch } from '../../../src/storage/mvcc/watch-event.js'
import { WatchHub } from '../../../src/storage/mvcc/watch-hub.js'
import { WatchStream } from '../../../src/storage/mvcc/watch-stream.js'
import { encodeRevision } from '../../../src/storage/schema.js'
import { bytes } from '../../support/bytes.js'
import { bucketRecord } from './bucket-record.js'

const openEnd = bytes('\0')

function put(store: Store, key: string, value: string): void {
  const txn = store.begin()
  txn.put(bytes(key), bytes(value), 0n)
  txn.end()
}

function remove(store: Store, key: string): void {
  const txn = store.begin()
  txn.deleteRange(bytes(key), undefined)
  txn.end()
}

function compact(store: Store, revision: number): void {
  store.compact(revision)
  for (const _ of store.compactionSteps()) void _
}

function takeBatches(stream: WatchStream): WatchBatch[] {
  const batches: WatchBatch[] = []
  for (let batch = stream.take(); batch !== undefined; batch = stream.take()) batches.push(batch)
  return batches
}

/**
 * Formats each batch as one line, such as "0 created @1" or "0 @3 a=1 b†". A dagger marks a
 * deletion.
 */
function formatBatches(batches: readonly WatchBatch[]): string[] {
  return batches.map((batch) => {
    const { compactRevision, cancelReason, ...notice } = batch.notice ?? {}
    const events = batch.events.map(({ kv, prev, type }) => {
      const change = type === 'put' ? `${kv.keyText}=${kv.value}` : `${kv.keyText}†`
      return prev === undefined ? change : `${change}(${prev.value})`
    })
    return [
      batch.watchId,
      ...(notice.created ? ['created'] : []),
      ...(notice.canceled ? ['canceled'] : []),
      `@${batch.revision}`,
      ...(compactRevision === undefined ? [] : [`compacted ${compactRevision}`]),
      ...(cancelReason === undefined ? [] : [cancelReason]),
      ...events,
    ].join(' ')
  })
}

const takeLines = (stream: WatchStream) => formatBatches(takeBatches(stream))

/**
 * Returns a hub whose store has this history: a=1 at revision 2, b=1 at 3, a=2 at 4, and a deleted
 * at 5.
 */
function hubWithHistory(): WatchHub {
  const hub = new WatchHub(new Store())
  const { store } = hub
  put(store, 'a', '1')
  put(store, 'b', '1')
  put(store, 'a', '2')
  remove(store, 'a')
  return hub
}

test('a watcher receives the created response first, then each new revision', () => {
  const hub = hubWithHistory()
  const { store } = hub
  const stream = new WatchStream(hub)
  expect(stream.create({ key: bytes('a') })).toEqual({ watchId: 0n })
  put(store, 'a', '3')
  put(store, 'b', '2')
  remove(store, 'a')
  expect(takeLines(stream)).toEqual(['0 created @5', '0 @6 a=3', '0 @8 a†'])
})

test('the events of a transaction arrive in one batch, in order', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a'), end: bytes('c') })
  const txn = store.begin()
  txn.put(bytes('b'), bytes('1'), 0n)
  txn.put(bytes('x'), bytes('1'), 0n)
  txn.put(bytes('a'), bytes('1'), 0n)
  txn.deleteRange(bytes('b'), undefined)
  txn.end()
  expect(takeLines(stream)).toEqual(['0 created @1', '0 @2 b=1 a=1 b†'])
})

test.each([
  [0, []],
  [1, ['0 @5 a=1 a=2 a†']],
  [2, ['0 @5 a=1 a=2 a†']],
  [4, ['0 @5 a=2 a†']],
  [5, ['0 @5 a†']],
  [6, []],
])(
  'a watch from revision %i replays the events from that revision on',
  (startRevision, expected) => {
    const stream = new WatchStream(hubWithHistory())
    stream.create({ key: bytes('a'), startRevision })
    expect(takeLines(stream)).toEqual(['0 created @5', ...expected])
  },
)

test('a range watch replays history like a single-key watch', () => {
  const stream = new WatchStream(hubWithHistory())
  stream.create({ key: bytes('a'), end: openEnd, startRevision: 3 })
  expect(takeLines(stream)).toEqual(['0 created @5', '0 @5 b=1 a=2 a†'])
})

test('a watch from a future revision waits for that revision', () => {
  const hub = hubWithHistory()
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a'), startRevision: 8 })
  for (const value of ['6', '7', '8']) put(store, 'a', value)
  expect(takeLines(stream)).toEqual(['0 created @5', '0 @8 a=8'])
})

test('a watch below the compact revision is created and then canceled; one at that revision is served', () => {
  const hub = hubWithHistory()
  const { store } = hub
  compact(store, 4)
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a'), startRevision: 3 })
  stream.create({ key: bytes('a'), startRevision: 4 })
  expect(takeLines(stream)).toEqual([
    '0 created @5',
    '1 created @5',
    '0 canceled @0 compacted 4',
    '1 @5 a=2 a†',
  ])
  expect(stream.cancel(0n)).toBe(false)
  expect(hub.watcherCount).toBe(1)
})

test('a deletion exactly at the compact revision can still be watched', () => {
  const hub = hubWithHistory()
  const { store } = hub
  put(store, 'c', '1')
  compact(store, 5)
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a'), startRevision: 5 })
  expect(takeLines(stream)).toEqual(['0 created @6', '0 @6 a†'])
  put(store, 'a', '3')
  put(store, 'aa', '4')
  const later = new WatchStream(hub)
  later.create({ key: bytes('a'), startRevision: 5, prevKv: true })
  later.create({ key: bytes('a'), end: bytes('b'), startRevision: 5 })
  expect(takeLines(later).slice(2)).toEqual(['0 @8 a† a=3', '1 @8 a† a=3 aa=4'])
})

test.each([
  ['an end at the key', { key: bytes('b'), end: bytes('b') }, 'mvcc: watcher range is empty'],
  ['an end below the key', { key: bytes('b'), end: bytes('a') }, 'mvcc: watcher range is empty'],
  [
    'a start below zero',
    { key: bytes('b'), startRevision: -1 },
    'etcdserver: mvcc: required revision has been compacted',
  ],
  [
    'an id in use',
    { key: bytes('b'), watchId: 7n },
    'mvcc: duplicate watch ID provided on the WatchStream',
  ],
])('%s fails the create and leaves the stream usable', (_, request, reason) => {
  const hub = hubWithHistory()
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a'), watchId: 7n })
  expect(stream.create(request)).toEqual({ watchId: -1n, failureReason: reason })
  put(store, 'a', '3')
  expect(takeLines(stream)).toEqual([
    '7 created @5',
    `-1 created canceled @5 ${reason}`,
    '7 @6 a=3',
  ])
})

test('assigned IDs skip those in use, and an ID can be reused after it is canceled', () => {
  const stream = new WatchStream(new WatchHub(new Store()))
  const id = (watchId?: bigint) =>
    stream.create({ key: bytes('a'), ...(watchId === undefined ? {} : { watchId }) }).watchId
  expect([id(), id(2n), id(-5n), id(), id(0n)]).toEqual([0n, 2n, -5n, 1n, 3n])
  expect([stream.cancel(2n), id(2n), stream.cancel(99n)]).toEqual([true, 2n, false])
})

test('a canceled watcher receives no further events', () => {
  const hub = hubWithHistory()
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a') })
  put(store, 'a', '3')
  stream.cancel(0n)
  put(store, 'a', '4')
  expect(takeLines(stream)).toEqual(['0 created @5', '0 @6 a=3', '0 canceled @6'])
  expect(hub.watcherCount).toBe(0)
})

test('an empty key with an open end watches every key', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes(''), end: openEnd })
  put(store, '\0', 'lowest')
  put(store, '\xff\xff', 'highest')
  expect(takeLines(stream)).toEqual(['0 created @1', '0 @2 \0=lowest', '0 @3 \xff\xff=highest'])
})

test('filters drop events, and a revision with no remaining events is not sent', () => {
  const hub = hubWithHistory()
  const { store } = hub
  const stream = new WatchStream(hub)
  const request = { key: bytes('a'), startRevision: 2 }
  stream.create({ ...request, filters: { noPut: true } })
  stream.create({ ...request, filters: { noDelete: true } })
  stream.create({ ...request, filters: { noPut: true, noDelete: true } })
  put(store, 'a', '3')
  expect(takeLines(stream).slice(3)).toEqual(['0 @6 a†', '1 @6 a=1 a=2 a=3'])
  put(store, 'a', '4')
  remove(store, 'a')
  expect(takeLines(stream)).toEqual(['1 @7 a=4', '0 @8 a†'])
})

test('the previous key-value is sent on request, for both live and replayed events', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const live = new WatchStream(hub)
  live.create({ key: bytes('a'), prevKv: true })
  live.create({ key: bytes('a') })
  put(store, 'a', '1')
  put(store, 'a', '2')
  remove(store, 'a')
  put(store, 'a', '3')
  const late = new WatchStream(hub)
  late.create({ key: bytes('a'), prevKv: true, startRevision: 2 })
  const expected = ['a=1', 'a=2(1)', 'a†(2)', 'a=3']
  expect(takeLines(live).filter((line) => line.startsWith('0 @'))).toEqual(
    expected.map((event, i) => `0 @${i + 2} ${event}`),
  )
  expect(takeLines(late)).toEqual(['0 created @5', `0 @5 ${expected.join(' ')}`])
})

test('the previous key-value is omitted once it has been compacted', () => {
  const hub = hubWithHistory()
  const { store } = hub
  compact(store, 4)
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a'), prevKv: true, startRevision: 4 })
  expect(takeLines(stream)).toEqual(['0 created @5', '0 @5 a=2 a†(2)'])
})

test('an event is encoded as etcd encodes it, and shared by its watchers', () => {
  const hub = hubWithHistory()
  const { store } = hub
  const stream = new WatchStream(hub)
  for (const prevKv of [false, false, true]) stream.create({ key: bytes('b'), prevKv })
  put(store, 'b', '2')
  remove(store, 'b')
  const batches = takeBatches(stream).slice(3)
  const events = batches.flatMap((batch) => batch.events)
  expect(events[0]).toBe(events[1])
  const decoded = events.map((event) => {
    const bytes = Buffer.alloc(event.size)
    expect(event.copyTo(bytes, 0)).toBe(event.size)
    return Event.decode(bytes)
  })
  const kv = { key: bytes('b'), create_revision: '3', mod_revision: '6', version: '2' }
  const after = { ...kv, value: bytes('2'), lease: '0' }
  const before = { ...after, mod_revision: '3', version: '1', value: bytes('1') }
  const emptyFields = { create_revision: '0', version: '0', value: bytes(''), lease: '0' }
  const tombstone = { ...emptyFields, key: bytes('b'), mod_revision: '7' }
  expect(decoded[0]).toEqual({ type: 0, kv: after, prev_kv: undefined })
  expect(decoded[2]).toEqual({ type: 0, kv: after, prev_kv: before })
  expect(decoded[3]).toEqual({ type: 1, kv: tombstone, prev_kv: undefined })
  expect(decoded[5]).toEqual({ type: 1, kv: tombstone, prev_kv: after })
})

test('history is sent in batches of 1000 revisions, each with the newest revision in its header', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  for (let i = 0; i < 2500; i++) put(store, 'a', String(i))
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a'), startRevision: 1 })
  const batches = takeBatches(stream).slice(1)
  expect(batches.map(({ events }) => events.length)).toEqual([1000, 1000, 500])
  expect(batches.map(({ revision }) => revision)).toEqual([2501, 2501, 2501])
  expect(batches.flatMap(({ events }) => events.map(({ kv }) => kv.main))).toEqual(
    Array.from({ length: 2500 }, (_, i) => i + 2),
  )
})

test('a batch of large values ends early, at a revision boundary', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const value = Buffer.alloc(400_000)
  for (let i = 0; i < 4; i++) {
    const txn = store.begin()
    txn.put(bytes('a'), value, 0n)
    txn.put(bytes('b'), value, 0n)
    txn.end()
  }
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a'), end: openEnd, startRevision: 1 })
  expect(takeBatches(stream).map(({ events }) => events.length)).toEqual([0, 4, 4])
  // Many clients reject a message of 4 MiB, a size that two events with their previous key-values
  // can reach.
  for (let i = 0; i < 20; i++) put(store, 'a', 'x'.repeat(100_000))
  expect(takeBatches(stream).map(({ events }) => events.length)).toEqual(Array(20).fill(1))
})

test('a slow client gets 128 queued batches merged into one, and the rest from history without duplicates', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a') })
  for (let i = 0; i < 1000; i++) put(store, 'a', String(i))
  expect([hub.unsyncedCount, stream.take()?.notice?.created]).toEqual([1, true])
  const batches = takeBatches(stream)
  expect(batches.map(({ revision }) => revision)).toEqual([129, 1001])
  expect(batches.flatMap(({ events }) => events.map(({ kv }) => kv.main))).toEqual(
    Array.from({ length: 1000 }, (_, i) => i + 2),
  )
  put(store, 'a', 'live again')
  expect(takeLines(stream)).toEqual(['0 @1002 a=live again'])
  expect(hub.unsyncedCount).toBe(0)
})

test('a client with many watchers can queue four small batches for each, but few large ones', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const stream = new WatchStream(hub)
  for (let id = 0; id < 1000; id++) stream.create({ key: bytes('a') })
  const slow = ['1', '2', '3', '4', '5'].map((value) => {
    put(store, 'a', value)
    return hub.unsyncedCount
  })
  expect(slow).toEqual([0, 0, 0, 0, 1000])
  const seen = new Map<bigint, string[]>()
  const collect = () => {
    for (const { watchId, events } of takeBatches(stream)) {
      seen.set(watchId, [...(seen.get(watchId) ?? []), ...events.map(({ kv }) => `${kv.value}`)])
    }
  }
  collect()
  expect(seen.size).toBe(1000)
  expect(new Set([...seen.values()].map((values) => values.join(' ')))).toEqual(
    new Set(['1 2 3 4 5']),
  )
  // With values this large, the 129th batch is the first to exceed the number that any client may
  // queue.
  put(store, 'a', 'v'.repeat(16 * 1024))
  expect(hub.unsyncedCount).toBe(1000 - 128)
})

test('the watchers of a stalled client keep their position and are released on close', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const stuck = new WatchStream(hub)
  for (let id = 0; id < 300; id++) stuck.create({ key: bytes('a'), end: openEnd })
  const other = new WatchStream(hub)
  other.create({ key: bytes('b') })
  for (let i = 0; i < 20; i++) put(store, 'a', String(i))
  expect(hub.unsyncedCount).toBe(300)
  expect(hub.sync()).toBe(false)
  other.create({ key: bytes('a'), startRevision: 2 })
  expect(takeLines(other).length).toBe(3)
  expect(hub.unsyncedCount).toBe(300)
  stuck.cancel(7n)
  expect(hub.unsyncedCount).toBe(299)
  const batches = takeBatches(stuck)
  const counts = new Map<bigint, number>()
  for (const { watchId, events } of batches) {
    counts.set(watchId, (counts.get(watchId) ?? 0) + events.length)
  }
  expect([...counts.values()].filter((count) => count === 20).length).toBe(299)
  expect([hub.unsyncedCount, hub.watcherCount]).toEqual([0, 301])
  stuck.close()
  other.close()
  expect([hub.unsyncedCount, hub.watcherCount]).toEqual([0, 0])
})

test('a compaction that overtakes a slow client cancels its watcher after the queued events', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a') })
  for (let i = 0; i < 200; i++) put(store, 'a', String(i))
  compact(store, 190)
  const batches = takeBatches(stream)
  expect(batches.map(({ events }) => events.length)).toEqual([0, 128, 0])
  expect(formatBatches(batches.slice(-1))).toEqual(['0 canceled @0 compacted 190'])
})

test('sync() fills streams that are not being read, and returns false when it is done', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  for (let i = 0; i < 1500; i++) put(store, 'a', '')
  const streams = [new WatchStream(hub), new WatchStream(hub)]
  for (const stream of streams) stream.create({ key: bytes('a'), startRevision: 1 })
  expect([hub.sync(), hub.sync(), hub.sync()]).toEqual([true, false, false])
  expect(hub.unsyncedCount).toBe(0)
})

/** Puts `count` keys in one transaction. */
function putMany(store: Store, prefix: string, count: number): void {
  const txn = store.begin()
  for (let i = 0; i < count; i++) txn.put(bytes(`${prefix}${i}`), bytes(''), 0n)
  txn.end()
}

test('a short history is sent immediately, and a long one is deferred to a shared sync round', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  let behindCount = 0
  hub.onSyncNeeded(() => behindCount++)
  for (let i = 0; i < 200; i++) put(store, 'a', String(i))
  const create = (startRevision: number) => {
    const stream = new WatchStream(hub)
    stream.create({ key: bytes('a'), end: bytes('b'), startRevision })
    return stream
  }
  const short = create(102)
  expect(takeBatches(short).flatMap(({ events }) => events).length).toBe(100)
  expect(behindCount).toBe(0)
  const long = [create(1), create(101)]
  // Only the created response has arrived.
  expect(long.map((stream) => takeLines(stream).length)).toEqual([1, 1])
  expect(behindCount).toBe(2)
  while (hub.sync()) void store
  expect(long.map((stream) => takeBatches(stream).flatMap(({ events }) => events).length)).toEqual([
    200, 101,
  ])
  expect(hub.unsyncedCount).toBe(0)
})

test('history longer than one pass is sent in several, without duplicates, to watchers that are far apart', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  // These ranges contain so many keys that scanning the history of each key is not worthwhile.
  putMany(store, 'mine/', 32_000)
  putMany(store, 'zero/', 600)
  for (let t = 0; t < 250; t++) {
    const txn = store.begin()
    for (let i = 0; i < 1000; i++) txn.put(bytes(`other${i % 10}`), bytes(''), 0n)
    if (t === 249) txn.put(bytes('mine'), bytes('1'), 0n)
    txn.put(bytes('zero'), bytes(String(t)), 0n)
    txn.end()
  }
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('mine'), end: bytes('mine~'), startRevision: 4 })
  stream.create({ key: bytes('zero'), end: bytes('zero~'), startRevision: 250 })
  expect([stream.take()?.watchId, stream.take()?.watchId, stream.take()]).toEqual([
    0n,
    1n,
    undefined,
  ])
  expect([hub.sync(), hub.sync()]).toEqual([true, false])
  expect(takeLines(stream)).toEqual(['0 @253 mine=1', '1 @253 zero=246 zero=247 zero=248 zero=249'])
})

test('the history of a few keys is sent immediately, however many other keys changed', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  put(store, 'few/b', '1')
  // One pass scans 100,000 records.
  for (let t = 0; t < 101; t++) putMany(store, 'other/', 1000)
  put(store, 'few/a', '2')
  remove(store, 'few/b')
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('few/'), end: bytes('few0'), startRevision: 1 })
  expect(takeLines(stream)).toEqual(['0 created @105', '0 @105 few/b=1 few/a=2 few/b†'])
})

test('replaying a range of many keys visits each key only a few times', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const count = 15_000
  for (let i = 0; i < count; i++) put(store, `many/${i}`, '')
  for (let t = 0; t < 150; t++) putMany(store, 'other/', 1000)
  const visitSpy = vi.spyOn(KeyIndex.prototype, 'visitSince')
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('many/'), end: bytes('many0'), startRevision: 1 })
  let eventCount = 0
  do eventCount += takeBatches(stream).flatMap(({ events }) => events).length
  while (hub.sync())
  eventCount += takeBatches(stream).flatMap(({ events }) => events).length
  expect(eventCount).toBe(count)
  expect(visitSpy.mock.calls.length).toBeLessThan(6 * count)
  visitSpy.mockRestore()
})

test('the history of a few keys is also sent in batches of 1000 revisions', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  for (let i = 0; i < 2500; i++) {
    put(store, `few/${i % 3}`, String(i))
    for (let other = 0; other < 10; other++) put(store, 'other', '')
  }
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('few/'), end: bytes('few0'), startRevision: 1 })
  const batches = takeBatches(stream).slice(1)
  expect(batches.map(({ events }) => events.length)).toEqual([1000, 1000, 500])
  const values = batches.flatMap(({ events }) => events.map(({ kv }) => `${kv.value}`))
  expect(values).toEqual(Array.from({ length: 2500 }, (_, i) => String(i)))
})

test('a progress request gets a response when every watcher is synced', () => {
  const hub = hubWithHistory()
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.requestProgress() // A stream without watchers gets no response.
  stream.create({ key: bytes('a') })
  stream.create({ key: bytes('b'), startRevision: 2 })
  takeBatches(stream)
  stream.requestProgress()
  expect(takeLines(stream)).toEqual(['-1 @5'])
  // No progress is sent before this start revision is reached.
  stream.create({ key: bytes('c'), startRevision: 7 })
  stream.requestProgress()
  expect(takeLines(stream)).toEqual(['2 created @5'])
  put(store, 'x', '')
  put(store, 'x', '')
  stream.requestProgress()
  expect(takeLines(stream)).toEqual(['-1 @7'])
})

test('no progress is sent while events are waiting for queue capacity', () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a') })
  for (let i = 0; i < 200; i++) put(store, 'a', '')
  stream.requestProgress()
  const batches = takeBatches(stream)
  expect(batches.filter(({ watchId }) => watchId === -1n)).toEqual([])
  expect(batches.flatMap(({ events }) => events).length).toBe(200)
})

test('a tick sends progress to the watchers that requested it, unless they just had an event', () => {
  const hub = hubWithHistory()
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a'), progressNotify: true })
  stream.create({ key: bytes('b') })
  takeBatches(stream)
  stream.progressTick()
  expect(takeLines(stream)).toEqual(['0 @5'])
  put(store, 'a', '3')
  stream.progressTick()
  expect(takeLines(stream)).toEqual(['0 @6 a=3'])
  put(store, 'b', '3')
  stream.progressTick()
  expect(takeLines(stream)).toEqual(['1 @7 b=3', '0 @7'])
})

test('the iterator waits for events and ends when the stream is closed', async () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const stream = new WatchStream(hub)
  const seen: string[] = []
  const reading = (async () => {
    for await (const batch of stream) seen.push(...formatBatches([batch]))
  })()
  stream.create({ key: bytes('a') })
  put(store, 'a', '1')
  await Promise.resolve()
  put(store, 'a', '2')
  // The reader runs whenever this test awaits. Wait until it has the last batch, which close()
  // would drop.
  while (seen.length < 3) await Promise.resolve()
  stream.close()
  await reading
  put(store, 'a', '3')
  expect(seen).toEqual(['0 created @1', '0 @2 a=1', '0 @3 a=2'])
  expect(hub.watcherCount).toBe(0)
})

test('breaking out of the iteration closes the stream', async () => {
  const hub = new WatchHub(new Store())
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a') })
  for await (const batch of stream) if (batch.notice?.created) break
  expect(hub.watcherCount).toBe(0)
})

test('a waiting reader is woken once for all batches produced in one turn', async () => {
  const hub = new WatchHub(new Store())
  const { store } = hub
  const streams = [new WatchStream(hub), new WatchStream(hub)]
  const woken: string[] = []
  for (const [at, stream] of streams.entries()) {
    stream.create({ key: bytes('a') })
    takeBatches(stream)
    stream.onceReadable(() => woken.push(`${at}: ${takeLines(stream).join(', ')}`))
  }
  put(store, 'a', '1')
  put(store, 'a', '2')
  expect(woken).toEqual([])
  await Promise.resolve()
  expect(woken).toEqual(['0: 0 @2 a=1, 0 @3 a=2', '1: 0 @2 a=1, 0 @3 a=2'])
  put(store, 'a', '3') // No reader is waiting at this point.

  streams[0]?.onceReadable(() => woken.push('is filled'))
  streams[1]?.close()
  streams[1]?.onceReadable(() => woken.push('never will be'))
  await Promise.resolve()
  expect(woken.slice(2)).toEqual(['is filled', 'never will be'])
})

test('applies backpressure to a client that floods a stream with requests', async () => {
  const stream = new WatchStream(new WatchHub(new Store()))
  let isAdmitted = false
  for (let i = 0; i < 1024; i++) stream.create({ key: bytes('a') })
  const waiting = stream.waitForCapacity().then(() => {
    isAdmitted = true
  })
  await Promise.resolve()
  expect(isAdmitted).toBe(false)
  stream.take()
  await waiting
})

test('watchers survive a snapshot from the leader and receive its new events', () => {
  const hub = hubWithHistory()
  const { store } = hub
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a') })
  stream.create({ key: bytes('b'), end: openEnd, startRevision: 9 })
  takeBatches(stream)
  const { store: ahead } = hubWithHistory()
  put(ahead, 'a', '6')
  for (const value of ['7', '8', '9']) put(ahead, 'c', value)
  compact(ahead, 6)
  const records = [...ahead.records()].map(({ main, sub, tombstone, encoded }) =>
    bucketRecord(encodeRevision(main, sub, tombstone), encoded),
  )
  store.restore(records, {
    source: 'db',
    scheduledCompactRevision: 6,
    finishedCompactRevision: 6,
  })
  expect(takeLines(stream)).toEqual(['0 @9 a=6', '1 @9 c=9'])
  put(store, 'a', '10')
  expect(takeLines(stream)).toEqual(['0 @10 a=10'])
})

test('after a snapshot from the leader, an idle watcher continues at the next revision', () => {
  const hub = hubWithHistory()
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a') })
  takeBatches(stream)
  const { store: ahead } = hubWithHistory()
  for (const store of [hub.store, ahead]) put(store, 'other', '6')
  for (const value of ['7', '8']) put(ahead, 'a', value)
  // A watcher that still needed revision 6 would be canceled.
  compact(ahead, 7)
  const records = [...ahead.records()].map(({ main, sub, tombstone, encoded }) =>
    bucketRecord(encodeRevision(main, sub, tombstone), encoded),
  )
  hub.store.restore(records, {
    source: 'db',
    scheduledCompactRevision: 7,
    finishedCompactRevision: 7,
  })
  expect(takeLines(stream)).toEqual(['0 @8 a=7 a=8'])
})

test('a snapshot from the leader does not count the memory of watchers again', () => {
  const hub = new WatchHub(new Store())
  const stream = new WatchStream(hub)
  stream.create({ key: bytes('a') })
  stream.create({ key: bytes('a'), end: openEnd })
  const { memory } = hub
  hub.store.restore([], { source: 'db' })
  expect([hub.memory, hub.watcherCount]).toEqual([memory, 2])
  stream.close()
  expect([hub.memory.heapBytes, hub.watcherCount]).toEqual([0, 0])
})
