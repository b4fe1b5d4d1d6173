// Tests `BinaryReader`, which the generated protobuf codecs use, against the reader and writer of
// the protobuf library.
import { BinaryWriter, BinaryReader as LibraryReader } from '@bufbuild/protobuf/wire'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { BinaryReader } from '../../../src/protocol/etcd/binary-reader.js'
import { repetitions } from '../../support/runner/repetitions.js'

const unsigned = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n })
const signed = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })

test('reads every field type that the library writes', () => {
  const fields = fc.record({
    small: fc.nat(),
    negative: fc.integer(),
    flag: fc.boolean(),
    id: unsigned,
    lease: signed,
    revision: fc.maxSafeNat(),
    value: fc.uint8Array(),
    name: fc.string({ unit: 'grapheme' }),
  })
  fc.assert(
    fc.property(fields, (input) => {
      const { small, negative, flag, id, lease, revision, value, name } = input
      const writer = new BinaryWriter().uint32(small).int32(negative).bool(flag).uint64(id)
      writer.uint64(id).int64(lease).int64(lease).uint64(revision).bytes(value).string(name)
      const reader = new BinaryReader(writer.finish())
      expect([reader.uint32(), reader.int32(), reader.bool()]).toEqual([small, negative, flag])
      expect([reader.uint64(), reader.uint64Text()]).toEqual([id, id.toString()])
      expect([reader.int64(), reader.int64Text()]).toEqual([lease, lease.toString()])
      expect(reader.safeInteger()).toBe(revision)
      expect(reader.bytes()).toEqual(Buffer.from(value))
      expect(reader.string()).toBe(name)
      expect(reader.pos).toBe(reader.len)
    }),
  )
})

test('accepts and rejects the same bytes as the reader of the library', () => {
  const reads = [
    (reader: LibraryReader | BinaryReader) => reader.uint32(),
    (reader: LibraryReader | BinaryReader) => reader.bool(),
    (reader: LibraryReader | BinaryReader) => BigInt(reader.uint64()),
    (reader: LibraryReader | BinaryReader) => Buffer.from(reader.bytes()),
    (reader: LibraryReader | BinaryReader) => void reader.skip(reader.uint32() & 7),
  ]
  const outcome = (reader: LibraryReader | BinaryReader, read: (typeof reads)[number]) => {
    try {
      return { value: read(reader), at: reader.pos }
    } catch {
      return 'refused'
    }
  }
  const bytes = fc.uint8Array({ maxLength: 24 })
  fc.assert(
    fc.property(bytes, fc.constantFrom(...reads), (input, read) => {
      expect(outcome(new BinaryReader(input), read)).toEqual(
        outcome(new LibraryReader(input), read),
      )
    }),
    { numRuns: repetitions({ always: 400, all: 2000 }) },
  )
})

test('uint64Text() reads IDs that repeat, and IDs that differ in a single bit', () => {
  const base = 0xcdf8_1819_4e3a_8c32n
  const ids = [0n, 2n ** 64n - 1n, base, ...[0n, 48n, 49n, 63n].map((bit) => base ^ (1n << bit))]
  fc.assert(
    fc.property(fc.array(fc.constantFrom(...ids), { maxLength: 30 }), (sequence) => {
      const writer = new BinaryWriter()
      for (const id of sequence) writer.uint64(id)
      const reader = new BinaryReader(writer.finish())
      expect(sequence.map(() => reader.uint64Text())).toEqual(sequence.map(String))
    }),
  )
})
