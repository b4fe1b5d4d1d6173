// Tests that the readers of pages complete on a narrow link, and fail promptly on a frozen member.
// The link is simulated on a manual clock, with the data that an abandoned response leaves in it.
import { expect, test } from 'vitest'
import type { CallOptions } from '../../../src/connection/contracts/calls.js'
import { PagePacer } from '../../../src/connection/range/page-pacer.js'
import { readRangePages, readWholeRange } from '../../../src/connection/range/whole-range.js'
import { ClusterKeyLookup } from '../../../src/data/keyspace/sources/key-lookup.js'
import { ContextError } from '../../../src/platform/abort/context-error.js'
import {
  type DeepPartial,
  type RangeRequest,
  RangeResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { openEnd } from '../../../src/protocol/etcd/key-order.js'
import { createManualClock } from '../../support/clocks/manual-clock.js'

const everything = { key: openEnd, range_end: openEnd }
const names = Array.from({ length: 2000 }, (_, at) => String(at).padStart(4, '0'))
const deadlineMs = 5000

interface LinkOptions {
  /** The time that each key takes. 10 ms stands for a value of 10 kB at 1 MB/s. */
  keyMs: number
  /** The time that a full stream window takes. */
  windowMs?: number
  frozenAtMs?: number
}

function createLink({ keyMs, windowMs = 4000, frozenAtMs = Infinity }: LinkOptions) {
  const clock = createManualClock()
  const timedOut: number[] = []
  let busyUntilMs = 0
  const transfer = (keyCount: number, endMs: number, { onData }: CallOptions): void => {
    const startMs = Math.max(clock.now(), busyUntilMs)
    const doneMs = startMs + keyCount * keyMs
    const lastDataMs = Math.min(doneMs, endMs, frozenAtMs)
    if (lastDataMs > startMs) {
      clock.advance(lastDataMs - clock.now())
      onData?.()
    }
    const isInTime = doneMs <= endMs && doneMs < frozenAtMs
    clock.advance((isInTime ? doneMs : endMs) - clock.now())
    if (isInTime) return
    busyUntilMs = Math.min(doneMs, Math.max(startMs, endMs) + windowMs)
    timedOut.push(keyCount)
    throw new ContextError('deadlineExceeded')
  }
  const select = ({ key, range_end }: DeepPartial<RangeRequest>): string[] => {
    const end = `${range_end ?? `${key}\0`}`
    return names.filter((name) => name >= `${key}` && (end === '\0' || name < end))
  }
  const encode = (keys: string[], count: number): Buffer => {
    const kvs = keys.map((key) => ({ key: Buffer.from(key) }))
    const message = RangeResponse.fromPartial({ kvs, more: keys.length < count, count: `${count}` })
    return Buffer.from(RangeResponse.encode(message).finish())
  }
  const endOf = (options: CallOptions) => clock.now() + (options.deadlineMs ?? Infinity)
  return {
    clock,
    timedOut,
    async rangeRaw(request: DeepPartial<RangeRequest>, options: CallOptions = {}) {
      const inside = select(request)
      const keys = request.count_only ? [] : inside.slice(0, Number(request.limit))
      transfer(keys.length, endOf(options), options)
      return encode(keys, inside.length)
    },
    async *rangeStream(request: DeepPartial<RangeRequest>, options: CallOptions = {}) {
      const endMs = endOf(options)
      const inside = select(request)
      for (let at = 0; at < inside.length; at += 150) {
        const keys = inside.slice(at, at + 150)
        transfer(keys.length, endMs, options)
        yield encode(keys, 0)
      }
    },
  }
}

async function readAll(
  link: ReturnType<typeof createLink>,
  { read = readWholeRange, firstPageMaxKeys = 1000 } = {},
): Promise<string[]> {
  const options = {
    keysOnly: false,
    firstPageMaxKeys,
    clock: link.clock,
    callOptions: { deadlineMs },
  }
  const found: string[] = []
  for await (const { message } of read(link, everything, options))
    found.push(...RangeResponse.decode(message).kvs.map(({ key }) => `${key}`))
  return found
}

test.each([
  ['pages', readRangePages],
  ['a whole range', readWholeRange],
])('halves %s once, and does not grow into the timeout again', async (_, read) => {
  const link = createLink({ keyMs: 8 })
  expect(await readAll(link, { read })).toEqual(names)
  expect(link.timedOut).toEqual([1000])
})

test('waits for an abandoned response that takes longer than a deadline', async () => {
  const link = createLink({ keyMs: 30, windowMs: 12_000 })
  expect(await readAll(link)).toEqual(names)
  expect(link.timedOut).toEqual([1000])
})

test('halves again if a page misses the longer deadline too', async () => {
  const link = createLink({ keyMs: 50 })
  expect(await readAll(link)).toEqual(names)
  expect(link.timedOut).toEqual([1000, 500])
})

test('halves the number of keys if the limit is far above it', async () => {
  const link = createLink({ keyMs: 4 })
  expect(await readAll(link, { firstPageMaxKeys: 100_000 })).toEqual(names)
  expect(link.timedOut).toEqual([2000])
})

test('continues in pages if a stream times out before its first chunk', async () => {
  const link = createLink({ keyMs: 40 })
  expect(await readAll(link, { firstPageMaxKeys: 10 })).toEqual(names)
})

test.each([0, 1000])(
  'fails after one timeout if the member freezes at %i ms',
  async (frozenAtMs) => {
    const link = createLink({ keyMs: 10, frozenAtMs })
    await expect(readAll(link)).rejects.toThrow('context deadline exceeded')
    expect(link.clock.now()).toBe(deadlineMs)
  },
)

test('fails if a single key does not arrive in time', async () => {
  const link = createLink({ keyMs: 21_000 })
  await expect(readAll(link, { firstPageMaxKeys: 2 })).rejects.toThrow('context deadline exceeded')
  expect(link.timedOut).toEqual([2, 1])
})

test('halves a batch of keys that are looked up by name', async () => {
  const link = createLink({ keyMs: 50 })
  const pacer = new PagePacer({ clock: link.clock, callOptions: { deadlineMs } })
  const lookup = new ClusterKeyLookup({ range: link.rangeRaw, ranges: async () => [] }, pacer)
  const wanted = names.slice(0, 256)
  const found: string[] = []
  for await (const kvs of lookup.lookUp(wanted.map((name) => Buffer.from(name))))
    found.push(...kvs.map((kv) => `${kv?.key}`))
  expect(found).toEqual(wanted)
  expect(link.timedOut).toEqual([128])
})
