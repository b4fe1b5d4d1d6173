// These tests compare `PackedMap`, which stores the entries of a client cache, with a plain `Map`
// while keys are added, changed and deleted.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { PackedMap } from '../../../src/sdk/client/packed-map.js'
import { repetitions } from '../../support/runner/repetitions.js'

/**
 * The keys are few enough to recur, use several scripts, and include some whose length needs more
 * than one byte.
 */
const keys = fc
  .tuple(fc.constantFrom('', 'a', 'ä', '日', '\u{1f511}', 'k'.repeat(200)), fc.nat(150))
  .map(([start, number]) => `${start}${number}`)
const texts = fc.constantFrom('', 'v', 'é'.repeat(20), 'v'.repeat(200), 'w'.repeat(9000))
const changes = fc.array(fc.tuple(keys, fc.option(texts, { freq: 3, nil: undefined })), {
  minLength: 2000,
  maxLength: 2000,
  size: 'max',
})

const byBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b))

test.each(['texts', 'objects'])('%s: holds the same entries as a Map, in key order', (kind) => {
  const property = fc.property(changes, (all) => {
    const map = new Map<string, { value: unknown; revision: number }>()
    const packed = new PackedMap<unknown>()
    let at = 0
    const change = (count: number): void => {
      for (const [key, text] of all.slice(at, at + count)) {
        const revision = ++at
        const value = kind === 'texts' ? text : { text }
        if (text === undefined) {
          map.delete(key)
          packed.delete(key)
        } else {
          map.set(key, { value, revision })
          packed.set(key, revision, kind === 'texts' ? { text: Buffer.from(text) } : { value })
        }
      }
    }
    const compare = (): void => {
      const sorted = [...map].sort(([a], [b]) => byBytes(a, b))
      const read = sorted.map(([key]) => {
        return [key, { value: packed.get(key), revision: packed.revisionOf(key) }]
      })
      expect(read).toEqual(sorted)
      expect(packed.size).toBe(map.size)
    }
    change(1000)
    compare()
    expect([packed.get('none'), packed.revisionOf('none')]).toEqual([undefined, 0])

    // An iteration continues across changes: it yields the current values and never repeats a key.
    const iteratedKeys: string[] = []
    for (const [key, { value, revision }] of packed) {
      iteratedKeys.push(key)
      const current = map.get(key)
      if (current?.value !== value || current?.revision !== revision)
        throw new Error(`wrong at ${key}`)
      change(3)
    }
    expect(iteratedKeys).toEqual([...new Set(iteratedKeys)].sort(byBytes))
    compare()
    const newer = [...map.values()].filter(({ revision }) => revision > 1000)
    expect(packed.countNewerThan(1000)).toBe(newer.length)
  })
  fc.assert(property, { numRuns: repetitions({ always: 1, all: 10 }) })
})
