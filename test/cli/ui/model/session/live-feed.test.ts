// These tests check that the live feed reports when its watch can no longer deliver all changes,
// and that it then continues.
import { setImmediate } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { LiveFeed } from '../../../../../src/cli/ui/model/session/live-feed.js'
import type { Connection } from '../../../../../src/connection/connect.js'
import type { WatchOptions } from '../../../../../src/connection/connection.js'
import { WatchResponse } from '../../../../../src/protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../../../../src/protocol/etcd/key-range.js'
import { EtcdError } from '../../../../../src/protocol/etcd/rpc-errors.js'
import { createManualClock } from '../../../../support/clocks/manual-clock.js'

const cluster = { range: prefixRange(Buffer.alloc(0)), findReadableRanges: async () => [] }

test('watches again and makes the UIs reload after a compaction and after a restore', async () => {
  const startRevisions: unknown[] = []
  async function* respond(): AsyncGenerator<WatchResponse, void, undefined> {
    if (startRevisions.length === 1) {
      yield WatchResponse.fromPartial({ canceled: true, compact_revision: '60' })
    } else if (startRevisions.length === 2) {
      const { message } = new EtcdError('historyChanged')
      yield WatchResponse.fromPartial({ canceled: true, cancel_reason: message })
    }
  }
  const watch: Connection['watch'] = ({ start_revision }) => {
    startRevisions.push(start_revision)
    return Object.assign(respond(), { requestProgress: async () => undefined })
  }
  const feed = new LiveFeed(createManualClock())
  const updates = feed.subscribe(new AbortController().signal)
  await updates.next()
  const revisions = [70, 7]
  const reopen = async (): Promise<number> => revisions.shift() ?? 0
  await feed.watch({ connection: { watch }, ...cluster, revision: 50, reopen })
  expect(startRevisions).toEqual(['51', '71', '8'])
  expect((await updates.next()).value).toMatchObject({ revision: 70, rows: undefined })
  expect((await updates.next()).value).toMatchObject({
    revision: 7,
    rows: undefined,
    restoreCount: 1,
  })
  expect(feed.observations.map(({ revision }) => revision)).toEqual([7])
})

test('makes the UIs reload after a rejected login, and watches again later', async () => {
  let watchCount = 0
  async function* respond(): AsyncGenerator<WatchResponse, void, undefined> {
    const { message } = new EtcdError('authFailed')
    if (++watchCount === 1)
      yield WatchResponse.fromPartial({ canceled: true, cancel_reason: message })
  }
  const watch = () => Object.assign(respond(), { requestProgress: async () => undefined })
  const clock = createManualClock()
  const feed = new LiveFeed(clock)
  const updates = feed.subscribe(new AbortController().signal)
  await updates.next()
  const options = { ...cluster, revision: 5, reopen: async () => 5 }
  const watching = feed.watch({ connection: { watch }, ...options })
  expect((await updates.next()).value).toMatchObject({
    revision: 5,
    rows: undefined,
    outage: { cause: 'loginRejected' },
  })
  clock.advance(10_000)
  await watching
  expect(watchCount).toBe(2)
})

/** Starts a feed whose watches stay open, except that those of `deniedKeys` are denied. */
function startFeed(deniedKeys: readonly string[] = []) {
  const clock = createManualClock()
  const feed = new LiveFeed(clock)
  const watches = new Map<string, WatchOptions | undefined>()
  const watch: Connection['watch'] = ({ key }, options) => {
    async function* respond(): AsyncGenerator<WatchResponse, void, undefined> {
      if (deniedKeys.includes(String(key))) {
        const { message } = new EtcdError('permissionDenied')
        return yield WatchResponse.fromPartial({ canceled: true, cancel_reason: message })
      }
      watches.set(String(key), options)
      options?.onResponse?.()
      await new Promise((resolve) => options?.signal?.addEventListener('abort', resolve))
    }
    return Object.assign(respond(), { requestProgress: async () => undefined })
  }
  const options = { connection: { watch }, ...cluster, revision: 5, reopen: async () => 5 }
  const watching = feed.watch(options)
  onTestFinished(() => {
    feed.close()
    return watching
  })
  /** Returns the outage that a new subscriber gets, after the watches have responded. */
  async function outage() {
    await setImmediate()
    return (await feed.subscribe(new AbortController().signal).next()).value?.outage
  }
  return { clock, feed, watches, outage }
}

test('reports an interrupted watch with the time of its last response, until it resumes', async () => {
  const { clock, watches, outage } = startFeed()
  expect(await outage()).toBeUndefined()
  clock.advance(60_000)
  watches.get('\0')?.onResponse?.()
  const sinceMs = clock.wall()
  clock.advance(60_000)
  watches.get('\0')?.onInterrupt?.(new Error('connection lost'))
  expect(await outage()).toEqual({ cause: 'interrupted', sinceMs })
  watches.get('\0')?.onResponse?.()
  expect(await outage()).toBeUndefined()
})

test.each([
  [{ state: 'bad', problem: 'unreachable' }, 'unreachable'],
  [{ state: 'bad', problem: 'loginRejected' }, 'loginRejected'],
  [{ state: 'worse', problem: undefined }, undefined],
] as const)('with a silent watch, the health %j is the outage %s', async (health, cause) => {
  const { feed, outage } = startFeed()
  feed.recordHealth(health)
  expect((await outage())?.cause).toBe(cause)
})

test('watches each range that a user with unknown roles reads, and reports a denial', async () => {
  const { feed, watches, outage } = startFeed(['\0', '/denied/'])
  expect((await outage())?.cause).toBe('watchDenied')
  for (const prefix of ['/a/', '/b/', '/a/inner/']) {
    feed.include(prefixRange(Buffer.from(prefix)))
    expect(await outage()).toBeUndefined()
  }
  expect([...watches.keys()]).toEqual(['/a/', '/b/'])
  feed.include(prefixRange(Buffer.from('/denied/')))
  expect((await outage())?.cause).toBe('watchDenied')
})

test('ends the streams of its subscribers when it is closed', async () => {
  const { feed } = startFeed()
  const updates = feed.subscribe(new AbortController().signal)
  await updates.next()
  const next = updates.next()
  feed.close()
  expect((await next).done).toBe(true)
})
