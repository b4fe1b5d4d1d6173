// The past of a key with more changes than a server tells in one go: all of them, in order, however
// many watches it takes.
import fc from 'fast-check'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createClusterSource } from '../../../src/data/keyspace/cluster-source.js'
import { createKeyValue } from '../../../src/data/keyspace/key-values.js'
import {
  type ReadChanges,
  readChangesAdaptively,
} from '../../../src/data/keyspace/parallel-watch.js'
import { systemClock } from '../../../src/platform/clock.js'
import type { Change } from '../../../src/protocol/etcd/key-value-view.js'
import { newManualClock } from '../../support/manual-clock.js'
import { describeWithEtcd, startRealEtcd } from '../../support/real-etcd.js'
import { open } from './stores.js'

const range = { key: Buffer.from('hot'), range_end: Buffer.alloc(0) }

const change = (revision: number, valueBytes: number): Change => ({
  revision,
  isDeletion: false,
  pair: createKeyValue({ key: range.key, value: Buffer.alloc(valueBytes) }),
})

/** A server that tells so many changes of a span, and is busy before it tells more. */
function slowServer(revisions: readonly number[], { valueBytes = 10, pauseMs = 100 } = {}) {
  const clock = newManualClock()
  const open = new Set<number>()
  const asked: number[] = []
  let mostOpen = 0
  const past: ReadChanges = async function* ({ from, to }) {
    open.add(from)
    asked.push(from)
    mostOpen = Math.max(mostOpen, open.size)
    try {
      const found = revisions.filter((one) => one >= from && one <= to)
      for (let at = 0; at < found.length; at += 1000) {
        if (at > 0) clock.advance(pauseMs)
        yield found.slice(at, at + 1000).map((revision) => change(revision, valueBytes))
      }
    } finally {
      open.delete(from)
    }
  }
  return { clock, past, open, asked, mostOpen: () => mostOpen }
}

const everyThird = Array.from({ length: 50_000 }, (_, at) => 5 + 3 * at)
const spanOf = (revisions: readonly number[]) => ({
  range,
  from: 1,
  to: revisions.at(-1) ?? 1,
  isLastKnown: true,
})

async function told(server: ReturnType<typeof slowServer>, revisions: readonly number[]) {
  const found: number[] = []
  for await (const changes of readChangesAdaptively(server.past, spanOf(revisions), server.clock)) {
    found.push(...changes.map(({ revision }) => revision))
  }
  return found
}

describe('of a server that pauses', () => {
  test('all changes come in order, wherever they are', async () => {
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
        expect(await told(server, revisions)).toEqual(revisions)
        expect(server.open.size).toBe(0)
      }),
      { numRuns: 30, seed: 13 },
    )
  })

  test.each([
    ['at once', 1, 1],
    ['while many watches read', 5000, 49],
  ])('no watch is left when the reader leaves %s', async (_when, enough, mostOpen) => {
    const server = slowServer(everyThird)
    let count = 0
    for await (const changes of readChangesAdaptively(
      server.past,
      spanOf(everyThird),
      server.clock,
    )) {
      count += changes.length
      if (count > enough) break
    }
    expect([server.mostOpen(), server.open.size]).toEqual([mostOpen, 0])
  })

  test('there are fewer watches where each takes long', async () => {
    const server = slowServer(everyThird, { pauseMs: 1000 })
    expect(await told(server, everyThird)).toEqual(everyThird)
    expect(server.mostOpen()).toBe(14)
  })

  test('nothing is asked for behind the last change', async () => {
    const two = everyThird.slice(0, 2000)
    const server = slowServer(two)
    expect(await told(server, two)).toEqual(two)
    expect(server.asked).toEqual([1])
  })

  test('large values are read by one watch', async () => {
    const few = everyThird.slice(0, 5000)
    const server = slowServer(few, { valueBytes: 20_000 })
    expect(await told(server, few)).toEqual(few)
    expect(server.mostOpen()).toBe(1)
  })
})

test('a server that does not pause has one watch', async () => {
  const server = slowServer(everyThird, { pauseMs: 1 })
  expect(await told(server, everyThird)).toEqual(everyThird)
  expect(server.mostOpen()).toBe(1)
})

describeWithEtcd('a real etcd', () => {
  test('tells every change of a key that was changed 6,000 times', async () => {
    await using etcd = await startRealEtcd()
    const connection = await open(etcd.endpoint)
    onTestFinished(() => connection.close())
    let count = 0
    const write = async (): Promise<void> => {
      while (count < 6000)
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
