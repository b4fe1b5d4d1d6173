// Tests `LazySortedKeys`, which sorts keys stored in one buffer. Any slice of the result must match
// a plain sort, whichever slice is requested first.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { LazySortedKeys } from '../../../../src/data/snapshot/keys/lazy-key-sort.js'
import '../../../support/runner/seed.js'

/** A small alphabet, so that many keys are equal or share a prefix. */
const key = fc.string({ unit: fc.constantFrom('a', 'b', '\u0000', '\u00ff'), maxLength: 8 })
const sliceRequests = fc.array(fc.tuple(fc.nat(300), fc.nat(30)), { maxLength: 5 })

test('sorts indexes by key, and keeps equal keys in their original order', () => {
  fc.assert(
    fc.property(fc.array(key, { maxLength: 300 }), sliceRequests, (keys, slices) => {
      const bytes = Buffer.from(keys.join(''), 'latin1')
      const ends = new Uint32Array(keys.length)
      let end = 0
      for (const [at, { length }] of keys.entries()) ends[at] = end += length
      const starts = ends.map((end, at) => end - (keys[at]?.length ?? 0))
      const repeated: string[] = []
      const sorted = new LazySortedKeys(keys.length, { bytes, starts, ends }, (earlier, later) => {
        repeated.push(`${earlier} ${later}`)
      })
      const byKey = [...keys.keys()].sort((a, b) => {
        const [one = '', other = ''] = [keys[a], keys[b]]
        return one < other ? -1 : one > other ? 1 : a - b
      })
      for (const [from, count] of slices) {
        const to = Math.min(from + count, keys.length)
        expect([...sorted.slice(from, to)]).toEqual(byKey.slice(from, Math.max(from, to)))
      }
      expect([...sorted.slice(0, keys.length)]).toEqual(byKey)
      const equal = byKey.flatMap((at, i) => {
        const next = byKey[i + 1]
        return next !== undefined && keys[at] === keys[next] ? [`${at} ${next}`] : []
      })
      expect(repeated.sort()).toEqual(equal.sort())
    }),
  )
})
