// Tests how often the garbage of a reader is collected.
import { expect, test, vi } from 'vitest'
import { createGarbageLimiter } from '../../../src/platform/memory/garbage.js'

test('garbage is collected once for every 8 MiB', () => {
  const collect = vi.fn()
  const noteGarbage = createGarbageLimiter(collect)
  for (let count = 0; count < 23; count++) noteGarbage(2 ** 20)
  expect(collect).toHaveBeenCalledTimes(2)
})

test('a large heap is collected once for every quarter of its size', () => {
  const collect = vi.fn(() => 400 * 2 ** 20)
  const noteGarbage = createGarbageLimiter(collect)
  for (let count = 0; count < 300; count++) noteGarbage(2 ** 20)
  expect(collect).toHaveBeenCalledTimes(3)
})
