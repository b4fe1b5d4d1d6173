// Pairs of many keys that are known by name: the right ones, in few calls and few bytes at a time.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { CallOptions } from '../../../src/connection/calls.js'
import { ClusterKeyLookup, lookUpByScan } from '../../../src/data/keyspace/key-lookup.js'
import {
  type DeepPartial,
  type RangeRequest,
  RangeResponse,
} from '../../../src/protocol/etcd/gen/rpc.js'
import { RpcError, Status } from '../../../src/protocol/grpc/status.js'
import { listedKeys } from './listed-keys.js'

interface Asked {
  calls: number
  largestAnswer: number
}

/** A store as a server gives it, which counts what it is asked. */
function pickerFor(store: ReadonlyMap<string, Buffer>, asked: Asked): ClusterKeyLookup {
  const names = [...store.keys()].sort()
  const answer = ({ key, range_end, limit, keys_only }: DeepPartial<RangeRequest>): Buffer => {
    const [from, end, max] = [`${key}`, `${range_end ?? ''}`, Number(limit ?? 0) || Infinity]
    const isOne = end === ''
    const found = isOne
      ? [from].filter((name) => store.has(name))
      : names.filter((name) => name >= from && name < end)
    const kvs = found.slice(0, max).map((name) => {
      const value = keys_only ? Buffer.alloc(0) : store.get(name)
      return { key: Buffer.from(name), mod_revision: '7', ...(value && { value }) }
    })
    const whole = RangeResponse.fromPartial({ kvs, more: found.length > max })
    return Buffer.from(RangeResponse.encode(whole).finish())
  }
  const taken = (answers: Buffer[], { receiveMaxBytes = Infinity }: CallOptions = {}) => {
    asked.calls++
    const bytes = answers.reduce((sum, { length }) => sum + length, 0)
    if (bytes > receiveMaxBytes) throw new RpcError(Status.resourceExhausted, 'too large')
    asked.largestAnswer = Math.max(asked.largestAnswer, bytes)
    return answers
  }
  return new ClusterKeyLookup({
    range: async (request, options) => taken([answer(request)], options)[0] as Buffer,
    ranges: async (requests, options) => taken(requests.map(answer), options),
  })
}

async function picked(picker: ClusterKeyLookup, names: readonly string[], keysOnly = false) {
  const found: (string | undefined)[] = []
  for await (const pairs of picker.each(names.map(Buffer.from as (name: string) => Buffer), {
    keysOnly,
  })) {
    found.push(...pairs.map((pair) => pair && `${pair.key} ${pair.valueSize}`))
  }
  return found
}

const numbered = (count: number, step = 1): string[] =>
  Array.from({ length: count }, (_, at) => String(at * step).padStart(6, '0'))

test('any keys of any store are found, in their order', async () => {
  const name = fc.integer({ min: 0, max: 400 }).map((one) => String(one).padStart(6, '0'))
  const names = fc.uniqueArray(name, { maxLength: 300, size: 'max' })
  await fc.assert(
    fc.asyncProperty(names, names, fc.boolean(), async (there, wanted, isSorted) => {
      const store = new Map(there.map((one) => [one, Buffer.alloc(Number(one))]))
      const asked = isSorted ? wanted.toSorted() : wanted
      const picker = pickerFor(store, { calls: 0, largestAnswer: 0 })
      const expected = asked.map((one) => (store.has(one) ? `${one} ${Number(one)}` : undefined))
      expect(await picked(picker, asked)).toEqual(expected)
    }),
  )
})

test.each([
  ['side by side', 1, 10],
  ['far apart', 5, 90],
])('10,000 keys %s cost few calls', async (_name, step, callsMax) => {
  const store = new Map(numbered(10_000 * step).map((name) => [name, Buffer.alloc(10)]))
  const asked = { calls: 0, largestAnswer: 0 }
  const found = await picked(pickerFor(store, asked), numbered(10_000, step))
  expect(found.filter((one) => one?.endsWith(' 10'))).toHaveLength(10_000)
  expect(asked.calls).toBeLessThan(callsMax)
})

test('large values come a few at a time, also behind many small ones', async () => {
  const names = numbered(1000)
  const large = Buffer.alloc(1_400_000)
  const store = new Map(names.map((name, at) => [name, at < 960 ? Buffer.alloc(1) : large]))
  const asked = { calls: 0, largestAnswer: 0 }
  const found = await picked(pickerFor(store, asked), names)
  expect(found.filter((one) => one?.endsWith(' 1400000'))).toHaveLength(40)
  expect(asked.largestAnswer).toBeLessThan(17_000_000)
})

/** What a file with these keys gives, and what it took. */
async function inRow(there: readonly string[], wanted: readonly string[]) {
  const listed = listedKeys(there)
  const single = listedKeys(there)
  let singleCount = 0
  const source: Parameters<typeof lookUpByScan>[0] = {
    pairs: (range) => listed.pairs(range, { firstMax: 20 }),
    async get([key = Buffer.alloc(0)]) {
      singleCount++
      const range = { key, range_end: Buffer.concat([key, Buffer.of(0)]) }
      for await (const [pair] of single.pairs(range)) return [pair]
      return [undefined]
    },
  }
  const found: (string | undefined)[] = []
  const keys = wanted.map((name) => Buffer.from(name))
  for await (const pairs of lookUpByScan(source, keys)) {
    found.push(...pairs.map((pair) => pair && `${pair.value}`))
  }
  return { found, singleCount, rowCount: listed.pairsRead }
}

test('any keys of a file are found, in their order', async () => {
  const name = fc.integer({ min: 0, max: 200 }).map((one) => String(one).padStart(6, '0'))
  const names = fc.uniqueArray(name, { maxLength: 150, size: 'max' })
  await fc.assert(
    fc.asyncProperty(names, names, fc.boolean(), async (there, wanted, isSorted) => {
      const asked = isSorted ? wanted.toSorted() : wanted
      const expected = asked.map((one) => (there.includes(one) ? one : undefined))
      expect((await inRow(there, asked)).found).toEqual(expected)
    }),
  )
})

test('keys of a file are read in a row only as long as they stand side by side', async () => {
  const there = numbered(10_000)
  expect(await inRow(there, numbered(1000))).toMatchObject({ singleCount: 0 })
  expect(await inRow(there, numbered(100, 100))).toMatchObject({ singleCount: 99, rowCount: 20 })
})
