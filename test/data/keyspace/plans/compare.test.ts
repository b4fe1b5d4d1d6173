// Tests finding the differences between two sources of keys, against a direct comparison of two
// maps.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { compareSources } from '../../../../src/data/keyspace/plans/compare.js'
import type { Source } from '../../../../src/data/keyspace/sources/source.js'
import { KeyValue } from '../../../../src/protocol/etcd/gen/kv.js'
import { openEnd } from '../../../../src/protocol/etcd/key-order.js'
import { KeyValueView } from '../../../../src/protocol/etcd/key-value-view.js'

/** Maps each key to its value and its mod revision. */
type Contents = Record<string, readonly [value: string, revision: number]>

interface FakeSource extends Source {
  /** The number of values that have been fetched. */
  valuesRead: number
}

/** Returns a fake source that yields the key-values of `contents` in batches of the given sizes. */
function sourceOf(contents: Contents, timeline: string, sizes: readonly number[]): FakeSource {
  const keyValueOf = (name: string, withValue: boolean): KeyValueView | undefined => {
    const [value, revision] = contents[name] ?? []
    if (value === undefined) return undefined
    const valueBytes = withValue ? Buffer.from(value) : Buffer.alloc(0)
    const kv = { key: Buffer.from(name), value: valueBytes, mod_revision: String(revision) }
    const bytes = Buffer.from(KeyValue.encode(KeyValue.fromPartial(kv)).finish())
    return new KeyValueView(bytes, 0, bytes.length)
  }
  const source: Partial<FakeSource> = {
    valuesRead: 0,
    timeline,
    async *keyValues(_range, { detail = 'keys' } = {}) {
      const names = Object.keys(contents).sort()
      for (let at = 0, turn = 0; at < names.length; turn++) {
        const size = sizes[turn % sizes.length] ?? 1
        yield names
          .slice(at, at + size)
          .flatMap((name) => keyValueOf(name, detail === 'values') ?? [])
        at += size
      }
    },
    async get(keys) {
      source.valuesRead = (source.valuesRead ?? 0) + keys.length
      return keys.map((key) => keyValueOf(String(key), true))
    },
  }
  return source as FakeSource
}

const all = { key: openEnd, range_end: openEnd }
const key = fc.constantFrom(...'abcdefghij', 'aa', 'é')
const contents = fc.dictionary(key, fc.tuple(fc.constantFrom('x', 'y'), fc.constant(1)), {
  noNullPrototype: true,
})
const sizes = fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 3 })

test.each(['one history', 'two histories'])(
  'reports every difference between sources with %s',
  async (histories) => {
    await fc.assert(
      fc.asyncProperty(contents, contents, sizes, sizes, async (before, after, ...batches) => {
        // A changed value always has a new revision, and an unchanged one may have.
        const changed: Contents = Object.fromEntries(
          Object.entries(after).map(([name, [value]]) => {
            const isSame = before[name]?.[0] === value
            return [name, [value, isSame && name < 'e' ? 1 : 2]]
          }),
        )
        const older = sourceOf(before, 'a', batches[0])
        const newer = sourceOf(changed, histories === 'one history' ? 'a' : 'b', batches[1])
        const actual: unknown[] = []
        for await (const batch of compareSources({ before: older, after: newer }, all)) {
          actual.push(...batch.map((one) => [`${one.key}`, text(one.before), text(one.after)]))
        }
        const names = [...new Set([...Object.keys(before), ...Object.keys(after)])].sort()
        const expected = names
          .map((name) => [name, before[name]?.[0], after[name]?.[0]])
          .filter(([, one, other]) => one !== other)
        expect(actual).toEqual(expected)
      }),
    )
  },
)

const text = (kv: KeyValueView | undefined): string | undefined => kv?.value.toString()

test.each([
  ['keys that were changed', false, [1, 2]],
  ['keys on both sides if keysOnly is set', true, [1, 1]],
])('within one history, reads only the values of %s', async (_name, keysOnly, valuesRead) => {
  const before = sourceOf({ a: ['1', 1], b: ['1', 1], c: ['1', 1] }, 'x', [2])
  const after = sourceOf({ a: ['1', 1], b: ['2', 2], c: ['1', 1], d: ['1', 3] }, 'x', [3])
  const actual: string[] = []
  for await (const batch of compareSources({ before, after }, all, { keysOnly })) {
    actual.push(...batch.map(({ key }) => `${key}`))
  }
  expect(actual).toEqual(['b', 'd'])
  expect([before.valuesRead, after.valuesRead]).toEqual(valuesRead)
})
