// Tests `crc32c` against known vectors (RFC 3720 B.4 and the standard check value) and for the
// properties that the WAL relies on: checksums can be chained, and the result is correct for any
// length, alignment and split of the input.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { crc32c } from '../../src/storage/crc32c.js'
import { repetitions } from '../support/runner/repetitions.js'

const knownVectors: [name: string, data: Uint8Array, crc: number][] = [
  ['nothing', Buffer.alloc(0), 0],
  ['the check value', Buffer.from('123456789'), 0xe3069283],
  ['32 zero bytes', Buffer.alloc(32), 0x8a9136aa],
  ['32 bytes of ones', Buffer.alloc(32, 0xff), 0x62a8ab43],
  ['32 rising bytes', Buffer.from(Array.from({ length: 32 }, (_, at) => at)), 0x46dd794e],
  ['32 falling bytes', Buffer.from(Array.from({ length: 32 }, (_, at) => 31 - at)), 0x113fdb5c],
]

for (const [name, data, crc] of knownVectors) {
  test(`the checksum of ${name} is ${crc.toString(16)}`, () => {
    expect(crc32c(data)).toBe(crc)
  })
}

test('matches the bitwise definition for every length and offset', () => {
  const data = Buffer.from(Array.from({ length: 600 }, (_, at) => (at * 167 + 13) & 0xff))
  for (let from = 0; from < 20; from += 3) {
    for (let to = from; to <= data.length; to++) {
      expect(crc32c(data.subarray(from, to))).toBe(bitwiseCrc32c(data.subarray(from, to)))
    }
  }
})

test('matches the bitwise definition for long inputs, around each size threshold', () => {
  const data = Buffer.from(Array.from({ length: 200_000 }, (_, at) => (at * at * 31 + at) & 0xff))
  const thresholds = [512, 6144, 65_536, 65_536 + 6144, 131_072]
  const lengths = thresholds.flatMap((size) => [size - 1, size, size + 1, size + 16])
  for (const length of [...lengths, 199_999]) {
    for (const from of [0, 1]) {
      const part = data.subarray(from, from + length)
      expect(crc32c(part, 0x12345678)).toBe(bitwiseCrc32c(part, 0x12345678))
    }
  }
})

test('matches the bitwise definition for random long inputs, and leaves them unchanged', () => {
  const input = fc.uint8Array({ minLength: 6000, maxLength: 9000, size: 'max' })
  fc.assert(
    fc.property(input, fc.integer({ min: 0, max: 2 ** 32 - 1 }), (data, previousCrc) => {
      const expected = bitwiseCrc32c(data, previousCrc)
      expect(crc32c(data, previousCrc)).toBe(expected)
      expect(bitwiseCrc32c(data, previousCrc)).toBe(expected)
    }),
    { numRuns: repetitions({ always: 6, all: 20 }) },
  )
})

test('chaining the checksums of two parts gives the checksum of the whole', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 2000 }), fc.nat(2000), (data, cut) => {
      expect(crc32c(data.subarray(cut), crc32c(data.subarray(0, cut)))).toBe(crc32c(data))
    }),
  )
})

function bitwiseCrc32c(data: Uint8Array, chained = 0): number {
  let crc = ~chained
  for (const byte of data) {
    crc ^= byte
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
  }
  return ~crc >>> 0
}
