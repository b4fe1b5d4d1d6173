// Tests which two texts count as spellings of one word.
import { expect, test } from 'vitest'
import { isMistyped } from '../../../../src/cli/output/selection/other-spelling.js'

test.each([
  ...[
    'state stat',
    'state satte',
    'running runnung',
    'lastError last_error',
    'Größe größe',
    '1 1.0',
  ],
  'caf\u00e9 cafe\u0301',
])('%s are one word', (pair) => {
  const [first, second] = pair.split(' ')
  expect([isMistyped(first, second), isMistyped(second, first)]).toEqual([true, true])
})

test.each([
  ...[
    'node mode',
    'id uid',
    'port port2',
    'workerA workerB',
    'active inactive',
    '1 -1',
    'locked blocked',
    '1.1 1.10',
  ],
  '任务完成 任务未完成',
])('%s are two words', (pair) => {
  const [first, second] = pair.split(' ')
  expect([isMistyped(first, second), isMistyped(second, first)]).toEqual([false, false])
})
