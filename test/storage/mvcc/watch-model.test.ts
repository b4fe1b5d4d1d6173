// A property test of watches under any mix of writes, compactions, start revisions and slow
// clients. Every watcher must receive the history of its range exactly once, in order and in whole
// revisions, from its start revision until a compaction overtakes it or the client cancels it.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Store } from '../../../src/storage/mvcc/store.js'
import type { WatchBatch, WatchEvent } from '../../../src/storage/mvcc/watch-event.js'
import { WatchHub } from '../../../src/storage/mvcc/watch-hub.js'
import { WatchStream } from '../../../src/storage/mvcc/watch-stream.js'
import { bytes } from '../../support/bytes.js'
import { repetitions } from '../../support/runner/repetitions.js'
import { Model, type Version, type Write } from './model.js'
import { randomWrite } from './random-write.js'

const maybeBytes = (text: string | undefined) => (text === undefined ? undefined : bytes(text))

interface Request {
  key: string
  end: string | undefined
  /**
   * The start revision relative to the newest revision, or undefined to watch only future changes.
   */
  start: number | undefined
  prevKv: boolean
  filters: { noPut: boolean; noDelete: boolean }
}

const key = fc.constantFrom('a', 'b', 'b\0', 'c', '\xff')
const end = fc.constantFrom(undefined, undefined, 'b', 'c', 'd', '\0')
const value = fc.string({ maxLength: 2 })
const write = randomWrite({ key, end, value, lease: fc.constant(0n) })
const request = fc
  .record({
    key,
    end,
    start: fc.option(fc.integer({ min: -300, max: 4 }), { nil: undefined }),
    prevKv: fc.boolean(),
    filters: fc.record({ noPut: fc.constantFrom(false, false, true), noDelete: fc.boolean() }),
  })
  .filter((params) => params.end === undefined || params.end === '\0' || params.key < params.end)
const stream = fc.nat({ max: 1 })
const step = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constant('txn' as const),
      writes: fc.array(write, { minLength: 1, maxLength: 3 }),
      times: fc.constantFrom(1, 1, 1, 70),
    }),
  },
  { weight: 4, arbitrary: fc.record({ do: fc.constant('watch' as const), stream, request }) },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('cancel' as const), stream, id: fc.nat({ max: 5 }) }),
  },
  {
    weight: 3,
    arbitrary: fc.record({ do: fc.constant('take' as const), stream, count: fc.nat({ max: 60 }) }),
  },
  { weight: 1, arbitrary: fc.record({ do: fc.constant('sync' as const) }) },
  {
    weight: 1,
    arbitrary: fc.record({ do: fc.constant('compact' as const), back: fc.nat({ max: 200 }) }),
  },
)

/** What one watcher has received, with its events formatted as the model formats them. */
interface WatcherLog {
  request: Request
  start: number
  events: string[]
  /** The last revision received. The next batch must start at a greater one. */
  last: number
  canceled: WatchBatch | undefined
}

const line = (kind: string, kv: { main: number; sub: number }, prev: string | undefined) =>
  `${kv.main}.${kv.sub} ${kind} prev ${prev}`

function eventLine({ kv, prev, type }: WatchEvent): string {
  const text = kv.key.toString('latin1')
  const kind = type === 'put' ? `${text}=${kv.value.toString('latin1')}` : `${text}†`
  return line(kind, kv, prev && `${prev.main} ${prev.value.toString('latin1')}`)
}

class Checker {
  readonly store = new Store()
  readonly hub = new WatchHub(this.store)
  readonly model = new Model()
  readonly compacted = new Set<number>()
  readonly streams: WatchStream[] = [new WatchStream(this.hub), new WatchStream(this.hub)]
  readonly watcherLogs: Map<bigint, WatcherLog>[] = [new Map(), new Map()]

  write(writes: readonly Write[]): void {
    const txn = this.store.begin()
    for (const one of writes) {
      if (one.kind === 'put') txn.put(bytes(one.key), bytes(one.value), 0n)
      else txn.deleteRange(bytes(one.key), maybeBytes(one.end))
    }
    txn.end()
    this.model.write(writes)
  }

  watch(at: number, params: Request): void {
    const { revision } = this.store
    const startRevision = params.start === undefined ? 0 : Math.max(0, revision + params.start)
    const { key: from, end: to, prevKv, filters } = params
    const created = this.streams[at]?.create({
      key: bytes(from),
      end: maybeBytes(to),
      startRevision,
      prevKv,
      filters,
    })
    const start = startRevision === 0 ? revision + 1 : startRevision
    const id = created?.watchId ?? -1n
    this.watcherLogs[at]?.set(id, {
      request: params,
      start,
      events: [],
      last: 0,
      canceled: undefined,
    })
  }

  /** Takes and checks the next batch of stream `at`. Returns false if there was none. */
  take(at: number): boolean {
    const batch = this.streams[at]?.take()
    if (batch === undefined) return false
    const watcherLog = this.watcherLogs[at]?.get(batch.watchId)
    if (watcherLog === undefined) throw new Error(`a batch for watcher ${batch.watchId}`)
    expect(watcherLog.canceled).toBeUndefined()
    if (batch.notice?.canceled) watcherLog.canceled = batch
    if (batch.events.length === 0) return true
    const first = batch.events[0]?.kv.main ?? 0
    const last = batch.events.at(-1)?.kv.main ?? 0
    expect(first).toBeGreaterThan(watcherLog.last) // A revision is never split across batches.
    expect(batch.revision).toBeGreaterThanOrEqual(last)
    watcherLog.last = last
    watcherLog.events.push(...batch.events.map(eventLine))
    return true
  }

  drain(): void {
    let hasMore = true
    while (hasMore) {
      this.hub.sync()
      hasMore = [0, 1].map((at) => this.take(at)).some(Boolean)
    }
  }

  /**
   * Returns the changes that were superseded within their own transaction at a compact revision.
   * The compaction removes them, in etcd too, so a watcher that starts at that revision may or may
   * not see them.
   */
  supersededChanges(): Set<string> {
    const { model, compacted } = this
    const isSuperseded = (version: Version) =>
      compacted.has(version.main) && model.newest(version.key, version.main) !== version
    return new Set(model.versions.filter(isSuperseded).map(({ main, sub }) => `${main}.${sub}`))
  }

  /**
   * Returns the events that the watcher must receive according to the model, up to the newest
   * revision.
   */
  expected({ request: params, start }: WatcherLog): { main: number; text: string }[] {
    const { key: from, end: to, prevKv, filters } = params
    const isInRange = (other: string) =>
      to === undefined ? other === from : other >= from && (to === '\0' || other < to)
    const matches = (version: Version) =>
      isInRange(version.key) && !(version.tombstone ? filters.noDelete : filters.noPut)
    return this.model.versions
      .filter((version) => version.main >= start && matches(version))
      .map((version) => {
        const { key: name, value, main, tombstone } = version
        const isCreate = !tombstone && version.createRevision === main
        const before = isCreate ? undefined : this.model.at(name, main - 1)
        const prev = prevKv ? before && `${before.main} ${before.value}` : undefined
        return { main, text: line(tombstone ? `${name}†` : `${name}=${value}`, version, prev) }
      })
  }
}

/**
 * Removes the previous key-value from an event line, because a compaction may have removed it for
 * the first remaining event.
 */
const withoutPrev = (text: string) => text.slice(0, text.indexOf(' prev '))

test('every watcher receives its history exactly once, in order', () => {
  let unsyncedTotal = 0
  let overtaken = 0
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      const checker = new Checker()
      for (const one of steps) {
        if (one.do === 'txn') for (let i = 0; i < one.times; i++) checker.write(one.writes)
        else if (one.do === 'watch') checker.watch(one.stream, one.request)
        else if (one.do === 'cancel') checker.streams[one.stream]?.cancel(BigInt(one.id))
        else if (one.do === 'sync') checker.hub.sync()
        else if (one.do === 'take') for (let i = 0; i < one.count; i++) checker.take(one.stream)
        else {
          const revision = checker.store.revision - one.back
          if (revision <= Math.max(0, checker.store.compactRevision)) continue
          checker.store.compact(revision)
          checker.compacted.add(revision)
          for (const _ of checker.store.compactionSteps()) void _
        }
        unsyncedTotal += checker.hub.unsyncedCount
      }
      checker.drain()
      const superseded = checker.supersededChanges()
      for (const watcherLog of checker.watcherLogs.flatMap((streams) => [...streams.values()])) {
        const { canceled } = watcherLog
        const isRetained = ({ text }: { text: string }) => !superseded.has(text.split(' ')[0] ?? '')
        const all = checker.expected(watcherLog).filter(isRetained)
        const events = watcherLog.events.filter((text) => isRetained({ text }))
        const compactRevision = canceled?.notice?.compactRevision
        if (canceled === undefined) expect(events.length).toBe(all.length)
        if (compactRevision !== undefined) {
          overtaken++
          expect(canceled?.revision).toBe(0)
          // The watcher was canceled because a revision that it had not yet processed was
          // compacted, and no earlier.
          const isBehind = all.slice(events.length).every(({ main }) => main >= watcherLog.last)
          expect([isBehind, watcherLog.last < compactRevision]).toEqual([true, true])
        }
        expect(events.map(withoutPrev)).toEqual(
          all.slice(0, events.length).map(({ text }) => withoutPrev(text)),
        )
        for (const [i, text] of events.entries()) {
          if (!text.endsWith('prev undefined')) expect(text).toBe(all[i]?.text)
        }
        if (checker.store.compactRevision < 0)
          expect(events).toEqual(all.slice(0, events.length).map(({ text }) => text))
      }
    }),
    { numRuns: repetitions({ always: 30, all: 250 }) },
  )
  // The generated steps must actually produce unsynced and compacted watchers.
  expect([unsyncedTotal > 100, overtaken > 10]).toEqual([true, true])
})
