// Tests as a table whether the end of `watch --timeout` is a failure.
import { expect, test } from 'vitest'
import { timeoutError } from '../../../../src/cli/commands/watch/limits.js'

test.each([
  ['an accepted watch', {}, undefined, undefined],
  ['a watch without a response', { hasResponse: false }, undefined, 'noConnection'],
  ['too few events', {}, 3, 'conditionNotMet'],
  ['too few events and no leader', { noLeaderError: new Error('no leader') }, 3, 'interrupted'],
])('the timeout of %s', (_name, fields, eventCount, code) => {
  const progress = { remainingCount: 1, hasResponse: true, noLeaderError: undefined, ...fields }
  expect(timeoutError(progress, { eventCount, only: undefined }, undefined)?.code).toBe(code)
})
