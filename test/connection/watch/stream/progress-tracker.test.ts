// Tests which watches a progress response covers, and when an old server's revision is presumed.
import { expect, test } from 'vitest'
import { WatchPosition } from '../../../../src/connection/watch/live/watch-position.js'
import { ProgressTracker } from '../../../../src/connection/watch/stream/progress-tracker.js'

test('a response that may be older than a watch does not cover it', () => {
  const tracker = new ProgressTracker()
  const respond = () => tracker.recordResponse({ revision: 9n, isOrdered: true, nowMs: 0 }, [mark])
  tracker.recordRequest(0)
  const mark = { requestCount: tracker.requestCount, revision: 9n }
  tracker.recordRequest(0)
  respond()
  expect(tracker.covers(mark)).toBe(false)
  respond()
  expect(tracker.covers(mark)).toBe(true)
})

test('a response with a later revision covers a watch, although earlier requests got none', () => {
  const tracker = new ProgressTracker()
  for (let count = 0; count < 4; count++) tracker.recordRequest(0)
  const mark = { requestCount: 3, revision: 9n }
  tracker.recordResponse({ revision: 10n, isOrdered: true, nowMs: 0 }, [mark])
  expect(tracker.covers(mark)).toBe(true)
})

test('an old server’s revision is presumed after a second without events up to it', () => {
  const tracker = new ProgressTracker()
  const exchange = (revision: bigint, nowMs: number) => {
    tracker.recordRequest(nowMs)
    return tracker.recordResponse({ revision, isOrdered: false, nowMs }, []).presumedRevision
  }
  expect(exchange(50n, 0)).toBeUndefined()
  tracker.recordEvents(50n, 900)
  expect(exchange(60n, 1000)).toBeUndefined()
  tracker.recordEvents(51n, 1500)
  expect(exchange(70n, 2000)).toBe(50n)
})

test('a presumed revision is used only to pass a compaction that it covers', () => {
  const position = new WatchPosition(11n, { isContinuation: true })
  position.recordProgress({ presumedRevision: 50n })
  expect([position.skipTo(51n), position.nextRevision]).toEqual([false, 11n])
  expect([position.skipTo(50n), position.nextRevision]).toEqual([true, 51n])
})
