// Tests how the cause of a full database is chosen from its figures.
import { expect, test } from 'vitest'
import { estimateRecord, findSpaceCause } from '../../src/health/database-space.js'

const keys = (recordBytes: number, pageBytes = recordBytes, isComplete = true) => ({
  recordBytes,
  pageBytes,
  isComplete,
})

test.each([
  ['little is in use', 30, undefined, 'freePages'],
  ['the keys were not read', 99, undefined, undefined],
  ['the keys are large', 99, keys(90), 'keys'],
  ['the keys that were read in time are large', 99, keys(70, 70, false), 'keys'],
  ['the keys are small', 99, keys(10), 'history'],
  ['the keys that were read in time are small', 99, keys(10, 10, false), undefined],
  ['the keys fit their pages badly', 99, keys(50, 95), undefined],
  ['the keys are all that is in use, and leave space', 62, keys(57, 60), 'freePages'],
  ['the server does not report what is in use', 0, keys(10), undefined],
] as const)('with a quota of 100 bytes, if %s', (_, inUseBytes, keySpace, cause) => {
  const space = { sizeBytes: 100, inUseBytes, quotaBytes: 100 }
  expect(findSpaceCause(space, { keys: keySpace, hasHistory: true })).toBe(cause)
})

test.each([
  [{ leaseCount: 12_000, hasHistory: true }, 'leases'],
  [{ leaseCount: 100, hasHistory: true }, 'history'],
  [{ leaseCount: 100, hasHistory: false }, 'unexplained'],
  [{ hasHistory: true, hasOpenSnapshot: true }, 'snapshot'],
  [{}, undefined],
])('a full database without keys and with %j', (contents, cause) => {
  const space = { sizeBytes: 1e6, inUseBytes: 1e6, quotaBytes: 1e6 }
  expect(findSpaceCause(space, { keys: keys(0), ...contents })).toBe(cause)
})

test('a record takes its share of whole pages', () => {
  const pageBytes = [14, 2100, 100_000].map((size) => Math.round(estimateRecord(size).pageBytes))
  expect(pageBytes).toEqual([72, 4096, 100_352])
})
