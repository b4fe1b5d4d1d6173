// Tests the summary of a test run, by running vitest on a small suite.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { formatSkipped } from './summary-reporter.js'

const moduleOf = (name: string): string => JSON.stringify(path.join(import.meta.dirname, name))

function runSmallSuite(...args: string[]) {
  const dir = mkdtempSync(path.join(tmpdir(), 'reporter-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  writeFileSync(
    path.join(dir, 'vitest.config.mjs'),
    `import { SummaryReporter } from ${moduleOf('summary-reporter.ts')}
    export default { test: { globals: true, reporters: [new SummaryReporter()] } }`,
  )
  writeFileSync(
    path.join(dir, 'a.test.mjs'),
    `import { skipWhen } from ${moduleOf('skipping.ts')}
    describe('group', skipWhen(true, 'no server'), () => {
      describe('inner', skipWhen(false, 'unused'), () => test.each([1, 2])('row %i', () => {}))
    })
    test('at run time', ({ skip }) => skip(true, 'no shell'))
    test.skip('unexplained', () => {})
    test('quiet', () => console.log('output of a passed test'))`,
  )
  writeFileSync(
    path.join(dir, 'b.test.mjs'),
    `test('wrong', () => { console.log('output of a ' + 'failed test'); expect(1).toBe(2) })`,
  )
  const vitest = path.join(import.meta.dirname, '../../../node_modules/vitest/vitest.mjs')
  return spawnSync(process.execPath, [vitest, 'run', ...args], {
    cwd: dir,
    env: { PATH: process.env.PATH, NO_COLOR: '1' },
    encoding: 'utf8',
  })
}

test('a run fails if -t selects no test', () => {
  const stderr = 'Error: no test with /queit/ in its name has run\n'
  expect(runSmallSuite('-t', 'queit')).toMatchObject({ status: 1, stderr })
  expect(runSmallSuite('-t', 'quiet')).toMatchObject({ status: 0, stderr: '' })
})

test('a run prints failures and the reasons of skipped tests, and nothing of passed ones', () => {
  const { status, stdout, stderr } = runSmallSuite()
  expect(stderr).toContain('expected 1 to be 2')
  expect(stdout).toMatch(/× wrong.*\n +expected 1 to be 2/)
  expect(stdout).toContain('output of a failed test')
  expect(stdout).not.toMatch(/quiet|output of a passed test/)
  expect(stdout.match(/^\d+ skipped: .*/gm)).toEqual([
    '1 skipped: NO REASON IS GIVEN',
    '2 skipped: no server',
    '1 skipped: no shell',
  ])
  expect(stdout).toContain('1 failed | 1 passed | 4 skipped (6)')
  expect(status).toBe(1)
})

test('a reason that applies to many files takes two lines', () => {
  const tests = [...'edcbaa'].map((file) => ({ file, reason: 'no etcd' }))
  expect(formatSkipped(tests)).toEqual(['6 skipped: no etcd', '    in a, b, c and 2 more'])
})
