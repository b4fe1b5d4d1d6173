// Tests the hand-written KeyValue codec against the generated one, and checks that it rejects
// non-canonical encodings.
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

function encode(kv: Parameters<typeof writeKeyValue>[2]): Buffer {
  const size = keyValueSize(kv.key.length, kv.value.length, kv.fields)
  const bytes = Buffer.alloc(size + 2)
  expect(writeKeyValue(bytes, 1, kv)).toBe(1 + size)
  return bytes.subarray(1, 1 + size)
}

test('encodes a KeyValue exactly as the generated codec does, and parses it back', () => {
  fc.assert(
    fc.property(keyValue, (kv) => {
      const bytes = encode(kv)
      const expected = KeyValue.encode({
        key: kv.key,
        create_revision: String(kv.fields.createRevision),
        mod_revision: String(kv.fields.modRevision),
        version: String(kv.fields.version),
        value: kv.value,
        lease: kv.fields.lease.toString(),
      }).finish()
      expect(bytes.equals(expected)).toBe(true)
      const padded = Buffer.concat([Buffer.from([0x0a]), bytes, Buffer.from([0x2a, 0x30])])
      const parsed = parseKeyValue(padded, 1, 1 + bytes.length)
      expect(parsed?.fields).toEqual(kv.fields)
      expect(padded.subarray(parsed?.keyStart, parsed?.keyEnd).equals(kv.key)).toBe(true)
      const rest = { bytes, start: keyFieldSize(kv.key.length), end: bytes.length }
      expect(bytes.subarray(...valueBounds(rest)).equals(kv.value)).toBe(true)
      const { createRevision, version, lease } = kv.fields
      expect(decodeCreateRevision(rest)).toBe(createRevision)
      expect([decodeVersion(rest), decodeLeaseId(rest)]).toEqual([version, lease])
    }),
  )
})

test('rejects truncated input and trailing bytes', () => {
  fc.assert(
    fc.property(keyValue, fc.nat(), (kv, at) => {
      const bytes = encode(kv)
      fc.pre(bytes.length > 0)
      const truncated = bytes.subarray(0, at % bytes.length)
      const parsed = parseKeyValue(truncated)
      // Truncating between two fields leaves the canonical encoding of another KeyValue.
      if (parsed !== undefined) {
        const { keyStart, keyEnd, fields } = parsed
        const rest = { bytes: truncated, start: keyEnd, end: truncated.length }
        const key = truncated.subarray(keyStart, keyEnd)
        const value = truncated.subarray(...valueBounds(rest))
        expect(encode({ key, value, fields }).equals(truncated)).toBe(true)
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
])('rejects %s, because its hash would differ between members', (_, hex) => {
  expect(parseKeyValue(Buffer.from(hex, 'hex'))).toBeUndefined()
})
