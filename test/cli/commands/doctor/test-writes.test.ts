// Tests that `doctor` reports a single test write that stalls or fails.
import { expect, test } from 'vitest'
import { problemFinding } from '../../../../src/cli/commands/doctor/finding.js'
import { TestWrites } from '../../../../src/cli/commands/doctor/test-writes.js'
import { systemClock } from '../../../../src/platform/time/clock.js'

const timeout = problemFinding({ symptom: 'tooSlow', facts: {} })

test.each([
  [400, [], []],
  [900, [], [{ symptom: 'writeStalled', facts: { count: '2', ms: '900', limit: '500' } }]],
  [1, [timeout], []],
])('a first write of %i ms with the failures %j', async (firstMs, failures, stalls) => {
  let nowMs = 0
  const clock = { ...systemClock, now: () => nowMs }
  const writes = new TestWrites({ clock, signal: new AbortController().signal }, async () => {
    const isFirst = nowMs === 0
    nowMs += isFirst ? firstMs : 1
    return isFirst ? failures : []
  })
  await writes.repeat(firstMs + 1)
  expect([writes.failures, writes.assessStalls()]).toEqual([failures, stalls])
})

test('the round trip does not count as a stall', async () => {
  let nowMs = 0
  const clock = { ...systemClock, now: () => nowMs }
  const writes = new TestWrites({ clock, signal: new AbortController().signal }, async () => {
    nowMs += 910
    return []
  })
  await writes.repeat(1)
  expect(writes.assessStalls(900)).toEqual([])
  expect(writes.assessStalls(300)).toMatchObject([{ facts: { ms: '610' } }])
})
