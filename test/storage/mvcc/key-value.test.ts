// The hand-written KeyValue codec against the generated one, and what it refuses.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import {
  decodeCreateRevision,
  decodeLeaseId,
  decodeVersion,
  keyFieldSize,
  keyValueSize,
  parseKeyValue,
  valueBounds,
  writeKeyValue,
} from '../../../src/storage/mvcc/key-value.js'

const revision = fc.oneof(
  fc.nat(),
  fc.maxSafeNat(),
  fc.constantFrom(0, 1, 127, 128, 2 ** 31, 2 ** 32),
)
const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })
const keyValue = fc.record({
  key: fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
  value: fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
  fields: fc.record({
    createRevision: revision,
    modRevision: revision,
    version: revision,
    lease: fc.oneof(fc.constantFrom(0n, 1n, -1n, 127n, 128n), int64),
  }),
})

function encode(pair: Parameters<typeof writeKeyValue>[2]): Buffer {
  const size = keyValueSize(pair.key.length, pair.value.length, pair.fields)
  const bytes = Buffer.alloc(size + 2)
  expect(writeKeyValue(bytes, 1, pair)).toBe(1 + size)
  return bytes.subarray(1, 1 + size)
}

test('a pair is written as the generated codec writes it, and read back', () => {
  fc.assert(
    fc.property(keyValue, (pair) => {
      const bytes = encode(pair)
      const expected = KeyValue.encode({
        key: pair.key,
        create_revision: String(pair.fields.createRevision),
        mod_revision: String(pair.fields.modRevision),
        version: String(pair.fields.version),
        value: pair.value,
        lease: pair.fields.lease.toString(),
      }).finish()
      expect(bytes.equals(expected)).toBe(true)
      const around = Buffer.concat([Buffer.from([0x0a]), bytes, Buffer.from([0x2a, 0x30])])
      const parsed = parseKeyValue(around, 1, 1 + bytes.length)
      expect(parsed?.fields).toEqual(pair.fields)
      expect(around.subarray(parsed?.keyStart, parsed?.keyEnd).equals(pair.key)).toBe(true)
      const rest = { bytes, start: keyFieldSize(pair.key.length), end: bytes.length }
      expect(bytes.subarray(...valueBounds(rest)).equals(pair.value)).toBe(true)
      const { createRevision, version, lease } = pair.fields
      expect(decodeCreateRevision(rest)).toBe(createRevision)
      expect([decodeVersion(rest), decodeLeaseId(rest)]).toEqual([version, lease])
    }),
  )
})

test('bytes that are cut or followed by something are no pair', () => {
  fc.assert(
    fc.property(keyValue, fc.nat(), (pair, at) => {
      const bytes = encode(pair)
      fc.pre(bytes.length > 0)
      const cut = bytes.subarray(0, at % bytes.length)
      const parsed = parseKeyValue(cut)
      // A cut between two fields is itself canonical: all of it is another pair.
      if (parsed !== undefined) {
        const { keyStart, keyEnd, fields } = parsed
        const rest = { bytes: cut, start: keyEnd, end: cut.length }
        const key = cut.subarray(keyStart, keyEnd)
        const value = cut.subarray(...valueBounds(rest))
        expect(encode({ key, value, fields }).equals(cut)).toBe(true)
      }
      expect(parseKeyValue(Buffer.concat([bytes, Buffer.from([0])]))).toBeUndefined()
    }),
  )
})

test.each([
  ['fields out of order', '18020a0161'],
  ['a zero that should be left out', '0a0161100018021801'],
  ['a number with more bytes than it needs', '0a01611082800018022001'],
  ['an unknown field', '0a016110021802200138013a0161'],
  ['a number above the safe integers', '0a016110ffffffffffffffffff0118022001'],
  ['a key that claims more bytes than there are', '0a0961'],
])('%s is refused: its hash would differ between members', (_, hex) => {
  expect(parseKeyValue(Buffer.from(hex, 'hex'))).toBeUndefined()
})
