// These tests check which files each tier selects, and that options of `npm test` keep its tier.
import { expect, test } from 'vitest'
import { planTestRun } from '../support/runner/test-arguments.mjs'
import { listTestFiles, suffixes, suffixOf } from '../support/runner/tiers.js'

const modes = ['unit', 'core', 'costly', 'remaining', 'test', 'scheduled']
const filesByMode = new Map(modes.map((mode) => [mode, listTestFiles({ mode })]))

test.each([
  ['cli/output/tables/box.test.ts', 'unit core test scheduled'],
  ['storage/wal/crash.slow.test.ts', 'core test scheduled'],
  // These start a process directly, start a server through a support module, and read the build.
  ['scripts/scheduled.test.ts', 'core test scheduled'],
  ['server/rpc/kv.test.ts', 'core test scheduled'],
  ['cli/output/golden.test.ts', 'core test scheduled'],
  ['cli/ui/web/page.costly.test.ts', 'costly remaining test scheduled'],
  // These skip tests without GNU's `date` and without root.
  ['platform/time/time-zone.test.ts', 'core remaining test scheduled'],
  ['data/claim/claim.test.ts', 'core remaining test scheduled'],
  ['server/load.scheduled.test.ts', 'scheduled'],
])('%s runs in the modes: %s', (file, expected) => {
  expect(modes.filter((mode) => filesByMode.get(mode).includes(file)).join(' ')).toBe(expected)
})

test('no file has a misspelled suffix, with which only the scheduled tier would run it', () => {
  const files = filesByMode.get('scheduled')
  expect(files.filter((name) => !suffixes.includes(suffixOf(name)))).toEqual([])
})

test.each([
  ['etcd', 'conformance/cluster-failover.costly.test.ts'],
  ['kine', 'conformance/kine-commands.costly.test.ts'],
  ['program', 'cli/commands/watch/killed.costly.test.ts'],
])('USING=%s selects %s', (using, file) => {
  const files = listTestFiles({ mode: 'costly', using })
  expect(files).toContain(file)
  expect(files).not.toContain('cli/commands/doctor/recovery.costly.test.ts')
})

test('an unknown tier or program is refused', () => {
  expect(() => listTestFiles({ mode: 'full' })).toThrow('--mode must be one of unit, core, ')
  expect(() => listTestFiles({ mode: 'core', using: 'go' })).toThrow('USING must be one of etcd, ')
})

test.each([[[]], [['--reporter=verbose']], [['--reporter', 'verbose']], [['--bail', '1']]])(
  'npm test -- %j checks the source and runs the core tier',
  (args) => {
    const vitestArgs = ['run', '--mode=core', ...args]
    expect(planTestRun(args)).toEqual({ checksSource: true, vitestArgs })
  },
)

test.each([[['test/server']], [['--reporter=dot', 'test/server']], [['--mode', 'costly']]])(
  'npm test -- %j runs what it selects',
  (args) => {
    expect(planTestRun(args)).toEqual({ checksSource: false, vitestArgs: ['run', ...args] })
  },
)
