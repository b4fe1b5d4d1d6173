// Tests how much the heap of a server may grow between two full garbage collections.
import { expect, test } from 'vitest'
import { heapGrowthPercent } from '../../../../src/cli/commands/server/garbage-collection.js'

test.each([
  [1, 700],
  [24, 400],
  [48, 200],
  [96, 0],
  [2_000, 0],
])('a heap of %i MiB gets a growth percentage of %i', (mebibytes, percent) => {
  expect(heapGrowthPercent(mebibytes * 2 ** 20)).toBe(percent)
})
