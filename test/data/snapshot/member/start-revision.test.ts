// Tests the choice of the revision at which a restored cluster starts.
import { expect, test } from 'vitest'
import {
  parseInitialMembers,
  restoreDefaults,
} from '../../../../src/data/snapshot/member/restore.js'
import { startRevisionAt } from '../../../../src/data/snapshot/member/start-revision.js'

const nowMs = Date.parse('2026-12-23T14:00:00Z')

test.each([
  ['a correct clock', nowMs + 999, 117, 17_980_344_000_000],
  ['a restore one second ago', nowMs, (nowMs - 1000) * 10, nowMs * 10],
  ['a restore in the same second', nowMs, nowMs * 10, nowMs * 10 + 1e9],
  ['an earlier start at 16 digits', nowMs, nowMs * 1000, nowMs * 1000 + 1e9],
  ['a clock that began at 1970', 5000, 117, 1e9 + 117],
  ['a clock in the year 2300', Date.UTC(2300, 0), 117, 1e9 + 117],
])('the start revision with %s', (_, timeMs, highest, expected) => {
  expect(startRevisionAt(timeMs, highest)).toBe(expected)
})

test('members that start at different revisions are not of one cluster', () => {
  const idAt = (startRevision?: number) =>
    parseInitialMembers({ ...restoreDefaults, startRevision })[0]?.id
  expect(new Set([idAt(), idAt(1000), idAt(1000), idAt(1001)]).size).toBe(3)
})
