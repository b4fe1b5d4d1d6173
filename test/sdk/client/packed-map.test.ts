// The map behind a live copy, held against a plain Map while keys come, change and go.
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { PackedMap } from '../../../src/sdk/client/packed-map.js'

/** Few enough to meet again, in several scripts, and some longer than one byte can count. */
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

test.each(['texts', 'objects'])('%s: it has what a Map has, in the order of the keys', (kind) => {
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

    // An iteration goes on through changes: it gives what is there then, and no key twice.
    const given: string[] = []
    for (const [key, { value, revision }] of packed) {
      given.push(key)
      const now = map.get(key)
      if (now?.value !== value || now?.revision !== revision) throw new Error(`wrong at ${key}`)
      change(3)
    }
    expect(given).toEqual([...new Set(given)].sort(byBytes))
    compare()
    const newer = [...map.values()].filter(({ revision }) => revision > 1000)
    expect(packed.countNewerThan(1000)).toBe(newer.length)
  })
  fc.assert(property, { numRuns: 10 })
})

test('keys that come at the end and go at the front leave no memory behind', () => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc') as () => void
  const packed = new PackedMap<string>()
  const text = Buffer.from('x')
  const bytesAfter = (count: number): number => {
    for (let left = count; left > 0; left--) {
      const at = packed.revisionOf('at') + 1
      packed.set('at', at, { text })
      packed.set(`job/${100_000 + at}`, at, { text })
      packed.delete(`job/${100_000 + at - 100}`)
    }
    // The first still frees memory on another thread when it returns; the second waits for that.
    collect()
    collect()
    return process.memoryUsage().arrayBuffers
  }
  const before = bytesAfter(1000)
  expect(bytesAfter(40_000) - before).toBeLessThan(20_000)
})
