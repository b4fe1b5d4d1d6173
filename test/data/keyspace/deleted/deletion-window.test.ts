// Tests that a `DeletionWindow` keeps its entries when it outgrows its initial capacity or memory.
import { expect, onTestFinished, test, vi } from 'vitest'
import { DeletionWindow } from '../../../../src/data/keyspace/deleted/deletion-window.js'
import { createKeyValue } from '../../../../src/data/keyspace/key-values.js'

test.each([
  ['keys', { count: 6000, valueBytes: 1 }],
  ['values', { count: 300, valueBytes: 2000 }],
  ['values of 3 MB', { count: 300, valueBytes: 10_000 }],
])('a window keeps every deletion when its %s need more memory', (_, { count, valueBytes }) => {
  const window = new DeletionWindow({ bytesMax: 2 ** 20, withValues: true })
  window.reset({ key: Buffer.of(0), range_end: Buffer.of(0) })
  const deleted = Array.from({ length: count }, (_, index) => ({
    key: `key${String(index).padStart(4, '0')}`,
    value: String(index).padEnd(valueBytes),
    deletion: { revision: index + 2, revisionBefore: index + 1, time: { from: 1, to: index + 2 } },
  }))
  for (const { key, value, deletion } of deleted.toReversed()) {
    const kv = createKeyValue({ key: Buffer.from(key), value: Buffer.from(value), lease: 0n })
    window.addDeletion(kv, deletion)
    window.setLastState(kv, { after: 0, to: count + 2 })
  }
  const found = [...window.batches()].flat()
  expect(window.rest).toBeUndefined()
  expect(
    found.map(({ kv, deletion }) => ({ key: `${kv.key}`, value: `${kv.value}`, deletion })),
  ).toEqual(deleted)
})

/** Returns a window of 10 kB with 40 deleted keys, each given the `values` in turn. */
function windowWith(values: readonly string[]): DeletionWindow {
  const window = new DeletionWindow({ bytesMax: 10_000, withValues: true })
  window.reset({ key: Buffer.of(0), range_end: Buffer.of(0) })
  for (const [round, text] of values.entries()) {
    for (let index = 10; index < 50; index++) {
      const key = Buffer.from(`${index}`)
      const kv = createKeyValue({ key, value: Buffer.from(text + index), lease: 0n })
      if (round === 0) window.addDeletion(kv, { revision: 3, revisionBefore: 2, time: undefined })
      window.setLastState(kv, { after: 0, to: 3 })
    }
  }
  return window
}

const valuesOf = (window: DeletionWindow): string[] =>
  [...window.batches()].flat().map(({ kv }) => `${kv.value}`)

const numbered = (text: string, length: number): string[] =>
  Array.from({ length }, (_, at) => text + (10 + at))

test.each([1, 900])('a value of %i bytes replaces one that is in the temporary file', (size) => {
  const last = 'b'.repeat(size)
  expect(valuesOf(windowWith(['a'.repeat(1000), last]))).toEqual(numbered(last, 40))
})

test('without a temporary directory, the keys that do not fit are left for another pass', () => {
  for (const name of ['TMPDIR', 'TEMP']) vi.stubEnv(name, import.meta.filename)
  onTestFinished(() => void vi.unstubAllEnvs())
  const text = 'a'.repeat(1000)
  const window = windowWith([text])
  const keptCount = Number(`${window.rest?.key}`) - 10
  expect(keptCount).toBeGreaterThan(0)
  expect(valuesOf(window)).toEqual(numbered(text, keptCount))
})
