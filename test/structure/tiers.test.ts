// These tests check which files each command selects, and that options of `npm test` keep its tier.
import path from 'node:path'
import { expect, test } from 'vitest'
import { planTestRun } from '../support/runner/test-arguments.mjs'
import { listTestFiles, tierOf } from '../support/runner/tiers.mjs'
import { selectUsing } from '../support/runner/using.js'

const modes = ['quick', 'all', 'scheduled']
const filesByMode = new Map(modes.map((mode) => [mode, listTestFiles(mode)]))

test.each([
  ['test/cli/output/tables/box.test.ts', 'quick all scheduled'],
  ['test/cli/ui/web/page.costly.test.ts', 'all scheduled'],
  ['test/server/load.scheduled.test.ts', 'scheduled'],
])('%s runs in the modes: %s', (file, expected) => {
  expect(modes.filter((mode) => filesByMode.get(mode).includes(file)).join(' ')).toBe(expected)
})

test('no file has a misspelled suffix, with which it would slow down the quick tier', () => {
  const suffixed = filesByMode.get('scheduled').filter((file) => /\.\w+\.test\.ts$/.test(file))
  expect(suffixed.filter((file) => tierOf(file) === 'quick')).toEqual([])
})

test.each([
  ['etcd', 'conformance/cluster-failover.costly.test.ts'],
  ['kine', 'conformance/kine-commands.costly.test.ts'],
  ['program', 'cli/commands/watch/killed.costly.test.ts'],
])('USING=%s selects %s', (using, file) => {
  const files = [`test/${file}`, 'test/cli/commands/doctor/recovery.costly.test.ts']
  expect(selectUsing(files, using).include).toEqual([`test/${file}`])
})

test('USING=nothing omits a file that starts a process or a server, or reads the build', () => {
  const names = [
    'cli/output/tables/box',
    'packaging/workflows',
    'server/rpc/kv',
    'cli/output/golden',
  ]
  const files = names.map((name) => `test/${name}.test.ts`)
  expect(selectUsing(files, 'nothing').include).toEqual(files.slice(0, 1))
})

test('an unknown tier or program is refused', () => {
  expect(() => listTestFiles('full')).toThrow('--mode must be one of quick, all, ')
  expect(() => selectUsing([], 'go')).toThrow('USING must be one of etcd, ')
})

test.each([[[]], [['--reporter=verbose']], [['--reporter', 'verbose']], [['--bail', '1']]])(
  'npm test -- %j checks the source and runs the quick tier',
  (args) => {
    const vitestArgs = ['run', '--mode=quick', ...args]
    expect(planTestRun(args)).toEqual({ isDefaultRun: true, vitestArgs })
  },
)

test.each([
  [['test/server']],
  [['--reporter=dot', 'test/server']],
  [['--mode', 'all']],
  [['./test/server/', 'web/Page.costly', 'tables/box.test.ts:12']],
  [['--mode=scheduled', 'server/load.']],
])('npm test -- %j runs what it selects', (args) => {
  expect(planTestRun(args)).toEqual({ isDefaultRun: false, vitestArgs: ['run', ...args] })
})

test('npm test accepts an absolute path', () => {
  expect(planTestRun([path.resolve('test/server')]).isDefaultRun).toBe(false)
})

test.each([
  [['test/server', 'test/sever'], /^no test file has test\/sever in its path$/],
  [['src/server/node.ts'], /^no .*; try: npm test -- test\/server\/node$/],
  [['server/load.'], /^only .*: npm test -- --mode scheduled server\/load\.$/],
])('npm test -- %j says in one line that nothing matches', (args, message) => {
  expect(() => planTestRun(args)).toThrow(message)
})
