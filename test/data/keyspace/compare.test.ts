// Differences between two sources, against the same question put to two maps.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { openEnd } from '../../../src/connection/key-range.js'
import { compareSources } from '../../../src/data/keyspace/compare.js'
import type { Source } from '../../../src/data/keyspace/source.js'
import { KeyValue } from '../../../src/protocol/etcd/gen/kv.js'
import { KeyValueView } from '../../../src/protocol/etcd/key-value-view.js'

/** A value, and the revision of its last change. */
type Contents = Record<string, readonly [value: string, revision: number]>

interface Held extends Source {
  /** How often values were read. */
  valuesRead: number
}

/** Pairs in batches of these sizes. */
function sourceOf(contents: Contents, timeline: string, sizes: readonly number[]): Held {
  const pairOf = (name: string, withValue: boolean): KeyValueView | undefined => {
    const [value, revision] = contents[name] ?? []
    if (value === undefined) return undefined
    const shown = withValue ? Buffer.from(value) : Buffer.alloc(0)
    const kv = { key: Buffer.from(name), value: shown, mod_revision: String(revision) }
    const bytes = Buffer.from(KeyValue.encode(KeyValue.fromPartial(kv)).finish())
    return new KeyValueView(bytes, 0, bytes.length)
  }
  const held: Partial<Held> = {
    valuesRead: 0,
    timeline,
    async *pairs(_range, { detail = 'keys' } = {}) {
      const names = Object.keys(contents).sort()
      for (let at = 0, turn = 0; at < names.length; turn++) {
        const size = sizes[turn % sizes.length] ?? 1
        yield names.slice(at, at + size).flatMap((name) => pairOf(name, detail === 'values') ?? [])
        at += size
      }
    },
    async get(keys) {
      held.valuesRead = (held.valuesRead ?? 0) + keys.length
      return keys.map((key) => pairOf(String(key), true))
    },
  }
  return held as Held
}

const all = { key: openEnd, range_end: openEnd }
const key = fc.constantFrom(...'abcdefghij', 'aa', 'é')
const contents = fc.dictionary(key, fc.tuple(fc.constantFrom('x', 'y'), fc.constant(1)), {
  noNullPrototype: true,
})
const sizes = fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 3 })

test.each(['one history', 'two histories'])(
  'every difference is told, of %s',
  async (histories) => {
    await fc.assert(
      fc.asyncProperty(contents, contents, sizes, sizes, async (before, after, ...batches) => {
        // A value that changed has another revision; one that did not may have.
        const changed: Contents = Object.fromEntries(
          Object.entries(after).map(([name, [value]]) => {
            const isSame = before[name]?.[0] === value
            return [name, [value, isSame && name < 'e' ? 1 : 2]]
          }),
        )
        const older = sourceOf(before, 'a', batches[0])
        const newer = sourceOf(changed, histories === 'one history' ? 'a' : 'b', batches[1])
        const found: unknown[] = []
        for await (const some of compareSources({ before: older, after: newer }, all)) {
          found.push(...some.map((one) => [`${one.key}`, text(one.before), text(one.after)]))
        }
        const names = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort()
        const expected = names
          .map((name) => [name, before[name]?.[0], after[name]?.[0]])
          .filter(([, one, other]) => one !== other)
        expect(found).toEqual(expected)
      }),
    )
  },
)

const text = (pair: KeyValueView | undefined): string | undefined => pair?.value.toString()

test.each([
  ['keys that were changed', false, [1, 2]],
  ['keys that both have, where keys are enough', true, [1, 1]],
])('of one history, only the values of %s are read', async (_name, keysOnly, valuesRead) => {
  const before = sourceOf({ a: ['1', 1], b: ['1', 1], c: ['1', 1] }, 'x', [2])
  const after = sourceOf({ a: ['1', 1], b: ['2', 2], c: ['1', 1], d: ['1', 3] }, 'x', [3])
  const found: string[] = []
  for await (const some of compareSources({ before, after }, all, { keysOnly })) {
    found.push(...some.map(({ key }) => `${key}`))
  }
  expect(found).toEqual(['b', 'd'])
  expect([before.valuesRead, after.valuesRead]).toEqual(valuesRead)
})
