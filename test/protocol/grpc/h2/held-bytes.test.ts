// What a paused stream holds of its request: all of it, in order, and in little more memory.
import { expect, test } from 'vitest'
import { CoalescingBuffer } from '../../../../src/protocol/grpc/h2/stream.js'

function taken(held: CoalescingBuffer): Buffer[] {
  const pieces: Buffer[] = []
  for (let piece = held.shift(); piece !== undefined; piece = held.shift()) pieces.push(piece)
  return pieces
}

test('a window in pieces of one byte, each of a large buffer, takes what it holds', () => {
  const held = new CoalescingBuffer()
  const count = 100_000
  const socketPiece = Buffer.alloc(65_536, 'abcdefg')
  for (let i = 0; i < count; i++) held.push(socketPiece.subarray(i % 7, (i % 7) + 1))
  expect(held.sizeBytes).toBe(count)
  const pieces = taken(held)
  expect(Buffer.concat(pieces)).toEqual(Buffer.alloc(count, 'abcdefg'))
  const buffers = new Set(pieces.map(({ buffer }) => buffer))
  expect(buffers.has(socketPiece.buffer)).toBe(false)
  const bytes = [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0)
  expect(bytes).toBeLessThan(count + 16 * 1024)
  expect(pieces.length).toBeLessThan(20)
})

test('what comes between takings stands behind what was there', () => {
  const held = new CoalescingBuffer()
  held.push(Buffer.alloc(300, 'a'))
  held.push(Buffer.alloc(100_000, 'b'))
  const first = held.shift()
  expect(first?.toString()).toBe('a'.repeat(300))
  held.push(Buffer.from('c'))
  expect(held.sizeBytes).toBe(100_001)
  const rest = Buffer.concat(taken(held)).toString()
  expect(rest).toBe(`${'b'.repeat(100_000)}c`)
  expect(held.sizeBytes).toBe(0)
  held.push(Buffer.from('d'))
  expect(String(held.shift())).toBe('d')
  held.push(Buffer.from('e'))
  held.clear()
  expect([held.sizeBytes, held.shift()]).toEqual([0, undefined])
})
