// What takes the space on a level with more names than anybody sees.
import { expect, test } from 'vitest'
import { loadSpaceUsage } from '../../../../src/cli/ui/model/space.js'

test('small names are left out of the picture, and not out of the sum', async () => {
  const key = (at: number): string => `/big/${at + 1000}`
  const source = {
    async *usage() {
      yield Array.from({ length: 400 }, (_, at) => ({ key: Buffer.from(key(at)), sizeBytes: 10 }))
    },
  }
  const all = await loadSpaceUsage(source, '')
  const [big] = all.names
  expect([big?.name, big?.keyCount, all.rest.keyCount]).toEqual(['/big/', 400, 0])
  // Eighty are drawn, each as large as it is.
  expect(big?.children?.length).toBe(81)
  expect(big?.children?.at(-1)).toMatchObject({ name: '', keyCount: 320, bytes: 3200 })
  const level = await loadSpaceUsage(source, '/big/')
  expect([level.names.length, level.rest.keyCount, level.rest.bytes]).toEqual([300, 100, 1000])
})
