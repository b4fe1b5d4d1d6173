// Tests how often the garbage of a reader is collected.
import { expect, test, vi } from 'vitest'
import { createGarbageLimiter } from '../../../src/platform/memory/garbage.js'

test('garbage is collected once for every 8 MiB', () => {
  const collect = vi.fn()
  const noteGarbage = createGarbageLimiter(collect)
  for (let count = 0; count < 23; count++) noteGarbage(2 ** 20)
  expect(collect).toHaveBeenCalledTimes(2)
})
