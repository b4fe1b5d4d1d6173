// The order of keys in one buffer is that of the keys by themselves, wherever one begins to ask.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { LazySortedKeys } from '../../../src/data/snapshot/lazy-key-sort.js'
import '../../support/seed.js'

/** Few letters, so that many keys are equal or begin alike. */
const key = fc.string({ unit: fc.constantFrom('a', 'b', '\u0000', '\u00ff'), maxLength: 8 })
const asked = fc.array(fc.tuple(fc.nat(300), fc.nat(30)), { maxLength: 5 })

test('numbers come in the order of their keys, equal ones in their own', () => {
  fc.assert(
    fc.property(fc.array(key, { maxLength: 300 }), asked, (keys, places) => {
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
      for (const [from, count] of places) {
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
