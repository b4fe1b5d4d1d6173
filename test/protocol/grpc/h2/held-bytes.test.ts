// Tests the buffer for the request data of a paused stream, which must keep all bytes in order with
// little memory overhead.
import { expect, test } from 'vitest'
import { CoalescingBuffer } from '../../../../src/protocol/grpc/h2/stream.js'

function takeAll(held: CoalescingBuffer): Buffer[] {
  const chunks: Buffer[] = []
  for (let chunk = held.shift(); chunk !== undefined; chunk = held.shift()) chunks.push(chunk)
  return chunks
}

test('copies one-byte slices of a large buffer into compact chunks', () => {
  const held = new CoalescingBuffer()
  const count = 100_000
  const socketChunk = Buffer.alloc(65_536, 'abcdefg')
  for (let i = 0; i < count; i++) held.push(socketChunk.subarray(i % 7, (i % 7) + 1))
  expect(held.sizeBytes).toBe(count)
  const chunks = takeAll(held)
  expect(Buffer.concat(chunks)).toEqual(Buffer.alloc(count, 'abcdefg'))
  const buffers = new Set(chunks.map(({ buffer }) => buffer))
  expect(buffers.has(socketChunk.buffer)).toBe(false)
  const bytes = [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0)
  expect(bytes).toBeLessThan(count + 16 * 1024)
  expect(chunks.length).toBeLessThan(20)
})

test('data pushed between reads follows the data that is already buffered', () => {
  const held = new CoalescingBuffer()
  held.push(Buffer.alloc(300, 'a'))
  held.push(Buffer.alloc(100_000, 'b'))
  const first = held.shift()
  expect(first?.toString()).toBe('a'.repeat(300))
  held.push(Buffer.from('c'))
  expect(held.sizeBytes).toBe(100_001)
  const rest = Buffer.concat(takeAll(held)).toString()
  expect(rest).toBe(`${'b'.repeat(100_000)}c`)
  expect(held.sizeBytes).toBe(0)
  held.push(Buffer.from('d'))
  expect(String(held.shift())).toBe('d')
  held.push(Buffer.from('e'))
  held.clear()
  expect([held.sizeBytes, held.shift()]).toEqual([0, undefined])
})
