// Tests fetching many keys by name: the results must be correct, need few calls, and arrive in
// responses of limited size.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { CallOptions } from '../../../../src/connection/contracts/calls.js'
import { PagePacer } from '../../../../src/connection/range/page-pacer.js'
import {
  ClusterKeyLookup,
  lookUpByScan,
  type RangeReader,
} from '../../../../src/data/keyspace/sources/key-lookup.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import {
  type DeepPartial,
  type RangeRequest,
  RangeResponse,
} from '../../../../src/protocol/etcd/gen/rpc.js'
import { RpcError, Status } from '../../../../src/protocol/grpc/status.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { listedKeys } from '../listed-keys.js'

const numRuns = repetitions({ always: 12, all: 100 })

interface CallStats {
  calls: number
  largestResponseBytes: number
}

/**
 * Returns a `ClusterKeyLookup` that reads from a fake server with the contents of `store` and
 * records its calls in `stats`.
 */
function pickerFor(store: ReadonlyMap<string, Buffer>, stats: CallStats): ClusterKeyLookup {
  const names = [...store.keys()].sort()
  const respond = ({ key, range_end, limit, keys_only }: DeepPartial<RangeRequest>): Buffer => {
    const [from, end, max] = [`${key}`, `${range_end ?? ''}`, Number(limit ?? 0) || Infinity]
    const isOne = end === ''
    const matches = isOne
      ? [from].filter((name) => store.has(name))
      : names.filter((name) => name >= from && name < end)
    const kvs = matches.slice(0, max).map((name) => {
      const value = keys_only ? Buffer.alloc(0) : store.get(name)
      return { key: Buffer.from(name), mod_revision: '7', ...(value && { value }) }
    })
    const whole = RangeResponse.fromPartial({ kvs, more: matches.length > max })
    return Buffer.from(RangeResponse.encode(whole).finish())
  }
  const recordCall = (responses: Buffer[], { receiveMaxBytes = Infinity }: CallOptions = {}) => {
    stats.calls++
    const bytes = responses.reduce((sum, { length }) => sum + length, 0)
    if (bytes > receiveMaxBytes) throw new RpcError(Status.resourceExhausted, 'too large')
    stats.largestResponseBytes = Math.max(stats.largestResponseBytes, bytes)
    return responses
  }
  const reader: RangeReader = {
    range: async (request, options) => recordCall([respond(request)], options)[0] as Buffer,
    ranges: async (requests, options) => recordCall(requests.map(respond), options),
  }
  return new ClusterKeyLookup(reader, new PagePacer({ clock: systemClock, callOptions: {} }))
}

async function pickAll(picker: ClusterKeyLookup, names: readonly string[], keysOnly = false) {
  const found: (string | undefined)[] = []
  for await (const kvs of picker.lookUp(names.map(Buffer.from as (name: string) => Buffer), {
    keysOnly,
  })) {
    found.push(...kvs.map((kv) => kv && `${kv.key} ${kv.valueSize}`))
  }
  return found
}

const numberedKeys = (count: number, step = 1): string[] =>
  Array.from({ length: count }, (_, at) => String(at * step).padStart(6, '0'))

test('fetches any keys from any store, in the requested order', async () => {
  const name = fc.integer({ min: 0, max: 400 }).map((one) => String(one).padStart(6, '0'))
  const names = fc.uniqueArray(name, { maxLength: 300, size: 'max' })
  await fc.assert(
    fc.asyncProperty(names, names, fc.boolean(), async (existing, requested, isSorted) => {
      const store = new Map(existing.map((one) => [one, Buffer.alloc(Number(one))]))
      const lookups = isSorted ? requested.toSorted() : requested
      const picker = pickerFor(store, { calls: 0, largestResponseBytes: 0 })
      const expected = lookups.map((one) => (store.has(one) ? `${one} ${Number(one)}` : undefined))
      expect(await pickAll(picker, lookups)).toEqual(expected)
    }),
    { numRuns },
  )
})

test.each([
  ['side by side', 1, 10],
  ['far apart', 5, 90],
])('10,000 keys that are %s need few calls', async (_name, step, callsMax) => {
  const store = new Map(numberedKeys(10_000 * step).map((name) => [name, Buffer.alloc(10)]))
  const stats: CallStats = { calls: 0, largestResponseBytes: 0 }
  const found = await pickAll(pickerFor(store, stats), numberedKeys(10_000, step))
  expect(found.filter((one) => one?.endsWith(' 10'))).toHaveLength(10_000)
  expect(stats.calls).toBeLessThan(callsMax)
})

test('large values are fetched a few at a time, even after many small ones', async () => {
  const names = numberedKeys(1000)
  const large = Buffer.alloc(1_400_000)
  // Together, the large values exceed the limit of one response.
  const largeCount = repetitions({ always: 13, all: 40 })
  const store = new Map(
    names.map((name, at) => [name, at < names.length - largeCount ? Buffer.alloc(1) : large]),
  )
  const stats: CallStats = { calls: 0, largestResponseBytes: 0 }
  const found = await pickAll(pickerFor(store, stats), names)
  expect(found.filter((one) => one?.endsWith(' 1400000'))).toHaveLength(largeCount)
  expect(stats.largestResponseBytes).toBeLessThan(17_000_000)
})

/**
 * Looks up the `requested` keys in a file-like source that contains `existing`. Returns the results
 * and the read counts.
 */
async function readFromFile(existing: readonly string[], requested: readonly string[]) {
  const listed = listedKeys(existing)
  const single = listedKeys(existing)
  let singleCount = 0
  const source: Parameters<typeof lookUpByScan>[0] = {
    keyValues: (range) => listed.keyValues(range, { firstBatchMax: 20 }),
    async get([key = Buffer.alloc(0)]) {
      singleCount++
      const range = { key, range_end: Buffer.concat([key, Buffer.of(0)]) }
      for await (const [kv] of single.keyValues(range)) return [kv]
      return [undefined]
    },
  }
  const found: (string | undefined)[] = []
  const keys = requested.map((name) => Buffer.from(name))
  for await (const kvs of lookUpByScan(source, keys)) {
    found.push(...kvs.map((kv) => kv && `${kv.value}`))
  }
  return { found, singleCount, rowCount: listed.pairsRead }
}

test('fetches any keys from a file, in the requested order', async () => {
  const name = fc.integer({ min: 0, max: 200 }).map((one) => String(one).padStart(6, '0'))
  const names = fc.uniqueArray(name, { maxLength: 150, size: 'max' })
  await fc.assert(
    fc.asyncProperty(names, names, fc.boolean(), async (existing, requested, isSorted) => {
      const lookups = isSorted ? requested.toSorted() : requested
      const expected = lookups.map((one) => (existing.includes(one) ? one : undefined))
      expect((await readFromFile(existing, lookups)).found).toEqual(expected)
    }),
    { numRuns },
  )
})

test('keys of a file are read sequentially only while they are adjacent', async () => {
  const existing = numberedKeys(10_000)
  expect(await readFromFile(existing, numberedKeys(1000))).toMatchObject({ singleCount: 0 })
  expect(await readFromFile(existing, numberedKeys(100, 100))).toMatchObject({
    singleCount: 99,
    rowCount: 20,
  })
})
