// These tests check that the matrix of slow links excuses a repeated request only if the first
// member has lost the dial.
import { expect, test } from 'vitest'
import { measureLoad } from './load.js'

const dial = (member: number, respondedAtMs?: number) => ({
  member,
  method: 'MemberList',
  receivedAtMs: 0,
  ...(respondedAtMs !== undefined && { respondedAtMs }),
})
const read = (member: number, respondedAtMs: number) => ({
  ...dial(member, respondedAtMs),
  method: 'Range',
})

test.each([
  ['a second member is ready sooner', [dial(0, 700), dial(1, 500)], true],
  ['only the third member responds', [dial(0), dial(1), dial(2, 500)], true],
  ['two members tie', [dial(0, 500), dial(1, 510)], true],
  ['the first member is ready sooner', [dial(0, 300), dial(1, 500), dial(2, 700)], false],
  ['only the first member is dialed', [dial(0, 300)], false],
  ['no member is dialed', [read(0, 300)], false],
  ['only the read of the first member is slow', [dial(0, 300), read(0, 900), read(1, 200)], false],
])('decides whether the first member has lost the dial if %s', (_, calls, hasLostDial) => {
  expect(measureLoad(calls).hasLostDial).toBe(hasLostDial)
})
