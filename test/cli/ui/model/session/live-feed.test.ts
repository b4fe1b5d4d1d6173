// These tests check that the live feed continues after its watch can no longer deliver all changes.
import { expect, test } from 'vitest'
import { LiveFeed } from '../../../../../src/cli/ui/model/session/live-feed.js'
import type { Connection } from '../../../../../src/connection/connect.js'
import { WatchResponse } from '../../../../../src/protocol/etcd/gen/rpc.js'
import { prefixRange } from '../../../../../src/protocol/etcd/key-range.js'
import { EtcdError } from '../../../../../src/protocol/etcd/rpc-errors.js'
import { createManualClock } from '../../../../support/clocks/manual-clock.js'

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
  await feed.watch({ watch }, { range: prefixRange(Buffer.alloc(0)), revision: 50, reopen })
  expect(startRevisions).toEqual(['51', '71', '8'])
  expect((await updates.next()).value).toEqual({ revision: 70, rows: undefined })
  expect((await updates.next()).value).toEqual({ revision: 7, rows: undefined, restoreCount: 1 })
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
  const options = { range: prefixRange(Buffer.alloc(0)), revision: 5, reopen: async () => 5 }
  const watching = feed.watch({ watch }, options)
  expect((await updates.next()).value).toEqual({ revision: 5, rows: undefined })
  clock.advance(10_000)
  await watching
  expect(watchCount).toBe(2)
})
