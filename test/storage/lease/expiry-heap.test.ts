// Tests `ExpiryHeap` against a plain map of expiry times.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { ExpiryHeap } from '../../../src/storage/lease/expiry-heap.js'

test('the earliest lease is due first after any sequence of inserts, updates and deletes', () => {
  const step = fc.tuple(fc.constantFrom('set', 'set', 'delete'), fc.nat({ max: 20 }), fc.nat())
  fc.assert(
    fc.property(fc.array(step, { maxLength: 100 }), (steps) => {
      const heap = new ExpiryHeap()
      const dueTimes = new Map<bigint, number>()
      for (const [operation, number, dueMs] of steps) {
        const id = BigInt(number)
        if (operation === 'set') {
          heap.set(id, dueMs)
          dueTimes.set(id, dueMs)
        } else {
          heap.delete(id)
          dueTimes.delete(id)
        }
        const earliest = Math.min(...dueTimes.values())
        expect(heap.size).toBe(dueTimes.size)
        expect(heap.peekDue(earliest - 1)).toBeUndefined()
        if (dueTimes.size > 0) expect(dueTimes.get(heap.peekDue(earliest) ?? -1n)).toBe(earliest)
      }
    }),
  )
})
