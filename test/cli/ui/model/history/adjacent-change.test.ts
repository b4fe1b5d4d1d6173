// These tests check the steps along the timeline against a history that is held in memory.
import { expect, test } from 'vitest'
import { findAdjacentChange } from '../../../../../src/cli/ui/model/history/adjacent-change.js'
import type { ChangeSpan } from '../../../../../src/data/keyspace/sources/source.js'

/** Steps from `start` until the history ends. Returns the stops and the most revisions read. */
async function walk(
  { spans, changes }: { spans: readonly ChangeSpan[]; changes: readonly number[] },
  { start, step }: { start: number; step: 1 | -1 },
) {
  let readCount = 0
  const recordedSpans = spans.map((span) => ({
    ...span,
    async *changes(_: unknown, { after, to }: ChangeSpan) {
      expect(span.after <= after && after < to && to <= span.to).toBe(true)
      readCount += to - after
      yield changes.filter((it) => after < it && it <= to).map((revision) => ({ revision }))
    },
  }))
  const source = { recordedHistory: async () => ({ spans: recordedSpans }) }
  const stops: (number | string)[] = []
  let maxReadCount = 0
  for (let revision = start; ; readCount = 0) {
    const next = await findAdjacentChange(source, { prefix: '/app/', revision, step })
    maxReadCount = Math.max(maxReadCount, readCount)
    if (next.revision === revision) return { stops, maxReadCount }
    revision = next.revision
    stops.push(next.isLimitReached ? `limit at ${revision}` : revision)
  }
}

test('stops at each change in both directions, also at the borders of the windows', async () => {
  const changes = [2, 3, 103, 204, 1204, 2205, 2206]
  const history = { spans: [{ after: 1, to: 2300 }], changes }
  expect((await walk(history, { start: 1, step: 1 })).stops).toEqual([...changes, 2300])
  const { stops } = await walk(history, { start: 2300, step: -1 })
  expect(stops).toEqual([...changes.toReversed(), 1])
})

test('stops on both sides of a gap, but not where the backup and the cluster touch', async () => {
  const spans = [
    { after: 10, to: 20 },
    { after: 50_000, to: 50_010 },
    { after: 50_010, to: 50_020 },
  ]
  const history = { spans, changes: [15, 50_001, 50_011] }
  const stops = [15, 20, 50_000, 50_001, 50_011]
  expect((await walk(history, { start: 10, step: 1 })).stops).toEqual([...stops, 50_020])
  const backward = await walk(history, { start: 50_020, step: -1 })
  expect(backward.stops).toEqual([...stops.toReversed(), 10])
})

test('reads at most 10,000 revisions in a step, and continues from there', async () => {
  const history = { spans: [{ after: 1, to: 25_000 }], changes: [4999] }
  expect(await walk(history, { start: 25_000, step: -1 })).toEqual({
    stops: ['limit at 15000', 'limit at 5000', 4999, 1],
    maxReadCount: 10_000,
  })
})
