// Tests protobuf varints: their encoding, their size, and finding where one ends.
import { expect, test } from 'vitest'
import {
  readVarint,
  readVarint64,
  varintEnd,
  varintSize,
  varintSize64,
  writeVarint,
  writeVarint64,
} from '../../../src/protocol/etcd/varint.js'

const numbers: [number, string][] = [
  [0, '00'],
  [1, '01'],
  [127, '7f'],
  [128, '8001'],
  [300, 'ac02'],
  [2 ** 31 - 1, 'ffffffff07'],
  [2 ** 31, '8080808008'],
  [2 ** 32, '8080808010'],
  [Number.MAX_SAFE_INTEGER, 'ffffffffffffff0f'],
]

test.each(numbers)('%i is written as %s, and read back', (value, hex) => {
  const bytes = Buffer.alloc(12, 0xff)
  const end = writeVarint(bytes, 1, value)
  expect(bytes.toString('hex', 1, end)).toBe(hex)
  expect(varintSize(value)).toBe(end - 1)
  expect(varintEnd(bytes, 1, bytes.length)).toBe(end)
  expect(readVarint(bytes, 1, end)).toBe(value)
  expect(writeVarint64(bytes, 1, BigInt(value))).toBe(end)
  expect(bytes.toString('hex', 1, end)).toBe(hex)
})

test.each([
  [-1n, 'ffffffffffffffffff01'],
  [-(2n ** 63n), '80808080808080808001'],
  [2n ** 63n - 1n, 'ffffffffffffffff7f'],
])('%i round-trips as a signed 64-bit varint', (value, hex) => {
  const buffer = Buffer.alloc(10)
  const bytes = buffer.subarray(0, writeVarint64(buffer, 0, value))
  expect(bytes.toString('hex')).toBe(hex)
  expect(varintSize64(value)).toBe(bytes.length)
  expect(readVarint64(bytes, 0, bytes.length)).toBe(value)
})

test('finds no end for a varint that is truncated or longer than 10 bytes', () => {
  const bytes = Buffer.alloc(12, 0x80)
  expect(varintEnd(bytes, 0, 12)).toBe(-1)
  bytes[10] = 1
  expect(varintEnd(bytes, 0, 12)).toBe(-1)
  bytes[9] = 1
  expect(varintEnd(bytes, 0, 12)).toBe(10)
  expect(varintEnd(bytes, 0, 9)).toBe(-1)
})
