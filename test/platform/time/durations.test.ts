// Tests how durations and counts appear in sentences.
import { expect, test } from 'vitest'
import { formatCount } from '../../../src/platform/plural.js'
import { dayMs, formatDuration, formatRoughDuration } from '../../../src/platform/time/durations.js'

test.each([
  [formatDuration(119), '119 s'],
  [formatDuration(125), '2 min 05 s'],
  [formatDuration(7500), '2 h 05 min'],
  [formatRoughDuration(200), '1 second'],
  [formatRoughDuration(119_000), '119 seconds'],
  [formatRoughDuration(1.5 * dayMs), '36 hours'],
  [formatCount(0, 'key'), '0 keys'],
  [formatCount(1, 'key is', 'keys are'), '1 key is'],
  [formatCount(1200, 'key is', 'keys are'), '1,200 keys are'],
])('%s is %s', (text, expected) => {
  expect(text).toBe(expected)
})
