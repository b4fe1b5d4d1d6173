// Tests the lines in which `doctor` says what it could not measure.
import { expect, test } from 'vitest'
import { explainUnmeasured } from '../../../../src/cli/commands/doctor/report.js'

test('each reason is listed with the checks that it applies to', () => {
  const row = (step: string, incompleteReasons: string[]) =>
    ({ step, result: 'ok', seen: 'figures', incompleteReasons }) as const
  const [a, b, c] = ['member a: no fsync', 'member b: no fsync', 'member c: no metrics']
  const clock = { step: 'clock', result: 'ok', seen: 'not reported by this server' } as const
  expect(explainUnmeasured([row('disk', [a, b, c]), row('peers', [c]), clock])).toEqual([
    `not measured: disk (${a}; ${b})`,
    `not measured: disk, peers (${c})`,
    'not measured: clock (not reported by this server)',
  ])
})
