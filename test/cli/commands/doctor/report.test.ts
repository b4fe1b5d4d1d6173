// Tests the lines in which `doctor` says what has passed, and what it could not measure.
import { expect, test } from 'vitest'
import { condenseFindings } from '../../../../src/cli/commands/doctor/brief-report.js'
import { explainUnmeasured } from '../../../../src/cli/commands/doctor/report.js'
import { diagnose } from '../../../../src/connection/diagnosis/diagnosis.js'

test('passed checks share a line, which leaves out a check with a problem on any member', () => {
  const ok = (step: string, seen = 'figures') => ({ step, result: 'ok', seen }) as const
  const warning = { step: 'quota', result: 'warning', seen: 'nearly full' } as const
  const rows = [
    ...[ok('tcp'), ok('tcp'), ok('tls'), ok('version', 'etcd 3.7.5'), ok('version', 'etcd 3.7.5')],
    ...[ok('consistency', 'same hash'), ok('quota'), warning, ok('alarms')],
  ]
  expect(condenseFindings(rows)).toEqual([
    ok('connection', 'tcp, tls'),
    ok('version', 'etcd 3.7.5'),
    ok('consistency', 'same hash'),
    ok('maintenance', 'alarms'),
    warning,
  ])
})

test.each(['memberDown', 'separateCluster', 'otherClusterAtUrl'] as const)(
  '%s has a whole command',
  (symptom) => {
    const { remedy } = diagnose({ symptom, facts: { tsctl: 'tsctl --context a', id: 'a3' } })
    expect(remedy).toContain('tsctl --context a member replace a3 --data-dir')
  },
)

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
