// These tests check the message that follows a write.
import { expect, test } from 'vitest'
import { formatWriteResult } from '../../../../../src/cli/ui/model/editing/write-message.js'

test.each([
  [['a'], [], 'a was skipped: another client changed it'],
  [['a', 'b'], [], 'a, b were skipped: another client changed them'],
  [[...'abcde'], [], 'a, b, c and 2 other keys were skipped: another client changed them'],
  [['a'], ['b'], 'a was skipped: another client changed it; b was skipped: its lease has ended'],
])('names the changed keys %j and the expired keys %j', (changed, expired, expected) => {
  const skippedKeys = [
    ...changed.map((key) => ({ key, reason: 'changed' as const })),
    ...expired.map((key) => ({ key, reason: 'leaseEnded' as const })),
  ]
  const result = { id: 1, title: '', writtenCount: 1, deletedCount: 0, revision: 2, skippedKeys }
  expect(formatWriteResult(result)).toBe(`1 key written; ${expected}. Press u to undo`)
})
