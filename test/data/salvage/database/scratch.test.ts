// Tests that `MemoryScratch` keeps its content when it grows, and stops at its capacity.
import { expect, test } from 'vitest'
import { MemoryScratch, scratchIsFull } from '../../../../src/data/salvage/database/scratch.js'

test('holds every write up to its capacity, and refuses one more byte', async () => {
  const chunks = [1, 2, 3, 4, 5].map((byte) => Buffer.alloc(100_000, byte))
  const expected = Buffer.concat(chunks)
  const scratch = new MemoryScratch(expected.length)
  await scratch.write(chunks.slice(0, 1), 0)
  await scratch.write(chunks.slice(1), 100_000)
  const actual = Buffer.alloc(expected.length)
  expect(await scratch.read(actual, 0)).toBe(expected.length)
  expect(actual).toEqual(expected)
  await expect(scratch.write([Buffer.of(6)], expected.length)).rejects.toBe(scratchIsFull)
})
