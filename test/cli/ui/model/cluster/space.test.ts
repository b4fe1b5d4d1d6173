// These tests check the entries of the space view, and its division of the database file.
import { expect, test } from 'vitest'
import { loadSpaceUsage } from '../../../../../src/cli/ui/model/cluster/space.js'
import { divideDatabaseFile } from '../../../../../src/cli/ui/model/cluster/space-summary.js'

/** Returns a source in which each key takes 10 bytes. */
const sourceOf = (keys: readonly string[]) => ({
  revision: async () => 7,
  async *usage() {
    yield keys.map((key) => ({ key: Buffer.from(key), sizeBytes: 10 }))
  },
})

test('omits small entries from the chart but includes them in the totals', async () => {
  const source = sourceOf(Array.from({ length: 400 }, (_, at) => `/big/${at + 1000}`))
  const all = await loadSpaceUsage(source, '')
  const [big] = all.entries
  expect([big?.name, big?.keyCount, all.rest.keyCount]).toEqual(['/big/', 400, 0])
  // Eighty entries are drawn at their real size, and one more represents the rest.
  expect(big?.children?.length).toBe(81)
  expect(big?.children?.at(-1)).toMatchObject({ name: '', keyCount: 320, bytes: 3200 })
  const directory = await loadSpaceUsage(source, '/big/')
  expect([directory.entries.length, directory.rest.keyCount, directory.rest.bytes]).toEqual([
    300, 100, 1000,
  ])
})

test('a key that is named like its directory is a child of that directory', async () => {
  const { entries } = await loadSpaceUsage(sourceOf(['/a/b/', '/a/b/1', '/a/b/2']), '/a/')
  expect(entries).toMatchObject([{ name: '/a/b/', isDirectory: true, keyCount: 3, bytes: 30 }])
  expect(entries[0]?.children?.[0]).toMatchObject({ label: '/a/b/', isDirectory: false, bytes: 10 })
})

test('counts a key with a doubled separator once', async () => {
  const { entries, rest } = await loadSpaceUsage(sourceOf(['/app//dbl/a', '/app/b']), '')
  expect([entries.map(({ name }) => name), rest.keyCount]).toEqual([['/app/'], 0])
  expect(entries[0]?.children?.map(({ label }) => label)).toEqual(['/dbl/', 'b', ''])
})

test.each([
  { name: 'all current keys', measured: {}, parts: { keys: 10, old: 50, free: 40 } },
  { name: 'one prefix', measured: { prefix: '/a/' }, parts: { old: 60, free: 40 } },
  { name: 'a past revision', measured: { at: '3' }, parts: { old: 60, free: 40 } },
  { name: 'a copy', measured: { isFromCopy: true }, parts: { old: 60, free: 40 } },
])('beside $name, the database file has the parts $parts', async ({ measured, parts }) => {
  const file = { size: 100, inUse: 60, quota: undefined, copy: undefined }
  const usage = await loadSpaceUsage(sourceOf(['/a/b']), '')
  const current = { ...usage, prefix: '', at: undefined, isFromCopy: false }
  const divided = divideDatabaseFile(file, { ...current, ...measured })
  expect(Object.fromEntries(divided.map(({ kind, bytes }) => [kind, bytes]))).toEqual(parts)
})
