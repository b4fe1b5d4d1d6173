// Tests the estimate of the old generation's limit, with the heap limits that Node reports.
import { expect, test } from 'vitest'
import { estimateOldGenerationBytes } from '../../../src/platform/memory/heap-limit.js'

const mebibyte = 1024 * 1024

test.each([
  [11, 96, '--max-old-space-size=48', 48],
  [13, 240, '--max-old-space-size=48', 48],
  [14, 144, '--max-old-space-size=100 --max_old_space_size=48', 48],
  [11, 4144, '', 4096],
  [11, 4144, '--max-old-space-size=0', 4096],
  [13, 2240, '', 2048],
  [14, 264, '', 220],
])('V8 %d with a heap of %d MiB and the options %j has %d MiB', (v8Major, limit, options, old) => {
  const settings = { v8Major, limitBytes: limit * mebibyte, nodeOptions: options }
  expect(estimateOldGenerationBytes(settings)).toBe(old * mebibyte)
})
