// Tests the rate of writes between two health samples.
import { expect, test } from 'vitest'
import { writesPerSecond } from '../../../../../src/cli/ui/model/cluster/write-rate.js'

test.each([
  { name: 'two seconds later', time: 12_000, revision: 30, rate: 10 },
  { name: 'without a response', time: 12_000, revision: null, rate: null },
  { name: 'after a restore', time: 12_000, revision: 5, rate: null },
  { name: 'after the clock was set back', time: 5000, revision: 30, rate: null },
])('a sample $name has the rate $rate', ({ time, revision, rate }) => {
  const before = { time: 10_000, revision: 10, members: {} }
  expect(writesPerSecond(before, { time, revision, members: {} })).toBe(rate)
})
