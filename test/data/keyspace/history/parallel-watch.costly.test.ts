// Tests reading the history of a key with more changes than a server sends in one batch. All
// changes must arrive in order, however many watches that takes.
import fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'
import {
  type ReadChanges,
  readChangesAdaptively,
} from '../../../../src/data/keyspace/history/parallel-watch.js'
import { createKeyValue } from '../../../../src/data/keyspace/key-values.js'
import { createClusterSource } from '../../../../src/data/keyspace/sources/cluster-source.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import { open } from '../../../support/clients/connecting.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { describeWithEtcd, startRealEtcd } from '../../../support/servers/real-etcd.js'

const range = { key: Buffer.from('hot'), range_end: Buffer.alloc(0) }

/**
 * Returns a fake server that sends 1000 changes at a time and pauses for `pauseMs` between batches.
 */
function slowServer(revisions: readonly number[], { valueBytes = 10, pauseMs = 100 } = {}) {
  const clock = createManualClock()
  const pair = createKeyValue({ key: range.key, value: Buffer.alloc(valueBytes), lease: 0n })
  const open = new Set<number>()
  const watchStarts: number[] = []
  let mostOpen = 0
  const past: ReadChanges = async function* ({ from, to }) {
    open.add(from)
    watchStarts.push(from)
    mostOpen = Math.max(mostOpen, open.size)
    try {
      const inSpan = revisions.filter((one) => one >= from && one <= to)
      for (let at = 0; at < inSpan.length; at += 1000) {
        if (at > 0) clock.advance(pauseMs)
        yield inSpan.slice(at, at + 1000).map((revision) => ({ revision, isDeletion: false, pair }))
      }
    } finally {
      open.delete(from)
    }
  }
  return { clock, past, open, watchStarts, mostOpen: () => mostOpen }
}

const everyThird = Array.from({ length: 50_000 }, (_, at) => 5 + 3 * at)
const spanOf = (revisions: readonly number[]) => ({
  range,
  from: 1,
  to: revisions.at(-1) ?? 1,
  isLastKnown: true,
})

async function readRevisions(server: ReturnType<typeof slowServer>, revisions: readonly number[]) {
  const received: number[] = []
  for await (const changes of readChangesAdaptively(server.past, spanOf(revisions), server.clock)) {
    received.push(...changes.map(({ revision }) => revision))
  }
  return received
}

describe('with a server that pauses between batches', () => {
  test("one watch reads all changes behind etcd's gRPC proxy", async () => {
    const server = slowServer(everyThird)
    const past: ReadChanges = (span) => {
      span.onIndivisible?.()
      return server.past(span)
    }
    expect(await readRevisions({ ...server, past }, everyThird)).toEqual(everyThird)
    expect(server.watchStarts).toEqual([1])
  })

  test('the first watch is not replaced in the middle of a response', async () => {
    const server = slowServer(everyThird)
    const past: ReadChanges = async function* (span) {
      for await (const changes of server.past(span)) {
        span.onPartialResponse?.()
        yield changes.slice(0, 400)
        yield changes.slice(400)
      }
    }
    expect(await readRevisions({ ...server, past }, everyThird)).toEqual(everyThird)
    expect(server.watchStarts.slice(0, 2)).toEqual([1, everyThird[1999] + 1])
  })

  test('all changes arrive in order, however they are distributed', async () => {
    const gaps = fc.array(fc.nat({ max: 3 }), { minLength: 1, maxLength: 5 })
    await fc.assert(
      fc.asyncProperty(gaps, fc.integer({ min: 1, max: 9000 }), async (steps, count) => {
        let revision = 1
        const revisions = Array.from({ length: count }, (_, at) => {
          const step = steps[Math.floor((at * steps.length) / count)] ?? 0
          revision += 1 + 10 ** step
          return revision
        })
        const server = slowServer(revisions)
        expect(await readRevisions(server, revisions)).toEqual(revisions)
        expect(server.open.size).toBe(0)
      }),
      { numRuns: repetitions({ always: 8, all: 30 }), seed: 13 },
    )
  })

  test.each([
    ['at once', 1, 1],
    ['while many watches read', 5000, 49],
  ])('no watch stays open when the reader stops %s', async (_when, stopAfter, mostOpen) => {
    const server = slowServer(everyThird)
    let count = 0
    for await (const changes of readChangesAdaptively(
      server.past,
      spanOf(everyThird),
      server.clock,
    )) {
      count += changes.length
      if (count > stopAfter) break
    }
    expect([server.mostOpen(), server.open.size]).toEqual([mostOpen, 0])
  })

  test('fewer watches are used if each pause is long', async () => {
    const server = slowServer(everyThird, { pauseMs: 1000 })
    expect(await readRevisions(server, everyThird)).toEqual(everyThird)
    expect(server.mostOpen()).toBe(14)
  })

  test('no watch is opened beyond the last change', async () => {
    const two = everyThird.slice(0, 2000)
    const server = slowServer(two)
    expect(await readRevisions(server, two)).toEqual(two)
    expect(server.watchStarts).toEqual([1])
  })

  test('large values are read by one watch', async () => {
    const few = everyThird.slice(0, 5000)
    const server = slowServer(few, { valueBytes: 20_000 })
    expect(await readRevisions(server, few)).toEqual(few)
    expect(server.watchStarts).toEqual([1])
  })
})

test('a server that does not pause is read with one watch', async () => {
  const server = slowServer(everyThird, { pauseMs: 1 })
  expect(await readRevisions(server, everyThird)).toEqual(everyThird)
  expect(server.mostOpen()).toBe(1)
})

describeWithEtcd('a real etcd', () => {
  test('returns every change of a key that was changed thousands of times', async () => {
    const changeCount = repetitions({ always: 3100, all: 6000 })
    await using etcd = await startRealEtcd()
    const connection = await open(etcd.endpoint)
    onTestFinished(() => connection.close())
    let count = 0
    const write = async (): Promise<void> => {
      while (count < changeCount)
        await connection.kv.put({ key: range.key, value: Buffer.from(`${count++}`) })
    }
    await Promise.all(Array.from({ length: 100 }, write))
    const source = createClusterSource(
      { connection, clock: systemClock, call: {} },
      { name: 'etcd' },
    )
    const versions: number[] = []
    for await (const changes of source.changes(range)) {
      versions.push(...changes.map(({ pair }) => pair.version))
    }
    expect(versions).toEqual(Array.from({ length: count }, (_, at) => at + 1))
  })
})
