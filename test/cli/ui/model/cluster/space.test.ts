// This test checks the space usage of a directory that has more entries than can be displayed.
import { expect, test } from 'vitest'
import { loadSpaceUsage } from '../../../../../src/cli/ui/model/cluster/space.js'

test('omits small entries from the chart but includes them in the totals', async () => {
  const key = (at: number): string => `/big/${at + 1000}`
  const source = {
    async *usage() {
      yield Array.from({ length: 400 }, (_, at) => ({ key: Buffer.from(key(at)), sizeBytes: 10 }))
    },
  }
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
