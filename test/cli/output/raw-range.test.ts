// The walk over undecoded answers must print what the decoded ones print, and survive any bytes.
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { loadFormat } from '../../../src/cli/output/format.js'
import type { FormatName } from '../../../src/cli/output/result.js'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'

const data = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes))
const int64 = fc
  .oneof(fc.bigInt({ min: 0n, max: 300n }), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }))
  .map(String)
const uint64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map(String)

const keyValue = fc.record({
  key: data,
  create_revision: int64,
  mod_revision: int64,
  version: int64,
  value: data,
  lease: int64,
})

const header = fc.record({
  cluster_id: uint64,
  member_id: uint64,
  revision: int64,
  raft_term: uint64,
})

const response: fc.Arbitrary<RangeResponse> = fc.record({
  header: fc.option(header, { nil: undefined }),
  kvs: fc.array(keyValue, { maxLength: 12 }),
  more: fc.boolean(),
  count: int64,
})

const encoded = (message: RangeResponse): Buffer =>
  Buffer.from(RangeResponse.encode(message).finish())

interface Way {
  name: FormatName
  hex?: boolean
  valuesOnly?: boolean
}

const ways: readonly Way[] = [
  { name: 'simple' },
  { name: 'simple', valuesOnly: true },
  { name: 'simple', hex: true },
  { name: 'simple', hex: true, valuesOnly: true },
  { name: 'json' },
  { name: 'json', hex: true },
  { name: 'fields' },
  { name: 'fields', hex: true },
  { name: 'protobuf' },
]

const settingsOf = ({ hex = false }: Way) => ({ hex, tableStyle: 'ascii', color: false }) as const

async function pieces(message: Buffer, way: Way): Promise<Buffer[]> {
  const { name, valuesOnly = false } = way
  const format = await loadFormat(name, settingsOf(way))
  // A piece is only good until the next one, so each is copied at once.
  const printer = format.range({ valuesOnly })
  const printed: Buffer[] = []
  for (const one of printer.add(message)) printed.push(Buffer.from(one))
  for (const one of printer.end()) printed.push(Buffer.from(one))
  return printed
}

async function decoded(message: Buffer, way: Way): Promise<Buffer> {
  const { name, valuesOnly = false } = way
  const format = await loadFormat(name, settingsOf(way))
  const result = { kind: 'get', response: RangeResponse.decode(message), valuesOnly } as const
  return Buffer.from(format.print(result).stdout)
}

describe.each(ways)('in $name (hex $hex, valuesOnly $valuesOnly)', (way) => {
  test('bytes print like the message decoded from them', async () => {
    const property = fc.asyncProperty(response, async (message) => {
      const bytes = encoded(message)
      expect(Buffer.concat(await pieces(bytes, way)).equals(await decoded(bytes, way))).toBe(true)
    })
    await fc.assert(property, { numRuns: 300 })
  })

  test('a range in several messages prints like the same range in one', async () => {
    const property = fc.asyncProperty(response, fc.array(fc.nat(12)), async (message, cuts) => {
      const { header, more, count, kvs } = message
      const { range } = await loadFormat(way.name, settingsOf(way))
      const printer = range({ valuesOnly: way.valuesOnly === true })
      const parts = [0, ...cuts.sort((a, b) => a - b), kvs.length].map((from, at, all) => ({
        header: undefined,
        more: false,
        count: '0',
        kvs: kvs.slice(from, all[at + 1]),
      }))
      const rest = { header: undefined, kvs: [], more, count }
      const printed: Buffer[] = []
      for (const part of [{ header, kvs: [], more: false, count: '0' }, ...parts, rest]) {
        for (const one of printer.add(encoded(part))) printed.push(Buffer.from(one))
      }
      for (const one of printer.end()) printed.push(Buffer.from(one))
      const whole = await decoded(encoded(message), way)
      expect(Buffer.concat(printed).toString('hex')).toBe(whole.toString('hex'))
    })
    await fc.assert(property, { numRuns: 100 })
  })

  test('answers larger than a piece are cut between pairs and lose nothing', async () => {
    const sizes = [0, 1, 127, 128, 300_000, 5, 262_144, 262_143, 1_000_000, 0, 7, 90_000, 90_001]
    const kvs = sizes.map((size, index) => ({
      key: Buffer.from(`k${index}`),
      create_revision: '2',
      mod_revision: '3',
      version: '1',
      value: Buffer.alloc(size, index),
      lease: '0',
    }))
    const bytes = encoded({ header: undefined, kvs, more: false, count: String(kvs.length) })
    const got = await pieces(bytes, way)
    expect(Buffer.concat(got).equals(await decoded(bytes, way))).toBe(true)
  })
})

/** Fields in any order, unknown ones among them, the same one twice. */
const field = fc.oneof(
  data.map((bytes) => Buffer.concat([Buffer.of(0x0a, bytes.length), bytes])),
  data.map((bytes) => Buffer.concat([Buffer.of(0x2a, bytes.length), bytes])),
  fc.constantFrom('1003', '1800', '208001', '30ffffffffffffffffff01').map(hexBytes),
  fc.constantFrom('3d01020304', '410102030405060708', '7a03616263', 'fa0100').map(hexBytes),
)

function hexBytes(hex: string): Buffer {
  return Buffer.from(hex, 'hex')
}

const pair = fc
  .array(field, { maxLength: 6 })
  .map((fields) => Buffer.concat(fields))
  .filter((body) => body.length < 128)
  .map((body) => Buffer.concat([Buffer.of(0x12, body.length), body]))

const message = fc
  .array(fc.oneof(pair, fc.constantFrom('1801', '2005', '0a021803', '7a0161').map(hexBytes)))
  .map((parts) => Buffer.concat(parts))

test.each(ways.filter(({ name }) => name !== 'protobuf'))(
  'fields out of order, repeated and unknown print like the message decoded ($name $hex $valuesOnly)',
  async (way) => {
    const property = fc.asyncProperty(message, async (bytes) => {
      expect(Buffer.concat(await pieces(bytes, way)).equals(await decoded(bytes, way))).toBe(true)
    })
    await fc.assert(property, { numRuns: 300 })
  },
)

test('a message cut anywhere is reported or ends between fields', async () => {
  const kv = { key: Buffer.from('key'), value: Buffer.from('value') }
  const numbers = { create_revision: '300', mod_revision: '301', version: '1', lease: '7' }
  const header = { cluster_id: '1', member_id: '2', revision: '3', raft_term: '4' }
  const kvs = [
    { ...kv, ...numbers },
    { ...kv, ...numbers },
  ]
  const whole = encoded({ header, kvs, more: true, count: '2' })
  const boundaries = new Set<number>()
  for (let at = 0; at <= whole.length; at++) {
    try {
      await pieces(whole.subarray(0, at), { name: 'simple' })
      boundaries.add(at)
    } catch (error) {
      expect(error).toBeInstanceOf(RangeError)
    }
  }
  const pairSize = 2 + (whole[11] ?? 0)
  expect([...boundaries]).toEqual([
    0,
    10,
    10 + pairSize,
    10 + 2 * pairSize,
    12 + 2 * pairSize,
    14 + 2 * pairSize,
  ])
})

test('random bytes are printed or reported, never waited for', async () => {
  const property = fc.asyncProperty(fc.uint8Array({ maxLength: 60 }), async (bytes) => {
    for (const way of ways) {
      try {
        await pieces(Buffer.from(bytes), way)
      } catch (error) {
        expect(error).toBeInstanceOf(Error)
      }
    }
  })
  await fc.assert(property, { numRuns: 500 })
})

test.each(['table', 'csv', 'jsonl'])('%s has the rows of all messages', async (name) => {
  const settings = { hex: false, tableStyle: 'ascii', color: false } as const
  const kv = { create_revision: '2', mod_revision: '3', version: '1', lease: '0' }
  const kvs = ['a', 'b', 'c'].map((text) => {
    return { ...kv, key: Buffer.from(text), value: Buffer.from(text.repeat(9)) }
  })
  const answer = { header: undefined, kvs, more: false, count: '3' }
  const { print } = await loadFormat(name, settings)
  const whole = String(print({ kind: 'get', response: answer }).stdout)
  const printer = (await loadFormat(name, settings)).range({ valuesOnly: false })
  let text = ''
  for (const one of kvs) {
    for (const piece of printer.add(encoded({ ...answer, kvs: [one] }))) text += String(piece)
  }
  for (const piece of printer.end()) text += String(piece)
  expect(text).toBe(whole)
})
