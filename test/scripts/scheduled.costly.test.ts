// Tests how the scheduled run handles its steps, and that its workflow runs all of them.
import { spawnSync } from 'node:child_process'
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs'
import path from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'
import { formatResults, runSteps } from '../../scripts/scheduled/run-steps.mjs'
import { etcdReleases } from '../../scripts/scheduled/servers.mjs'
import { defineSteps } from '../../scripts/scheduled/steps.mjs'
import { testDir } from '../support/disks/test-dirs.js'

const workflowFile = '.github/workflows/scheduled.yml'
const shell = (script: string) => ({ argv: ['sh', '-c', script] })

test('a failure ends neither its step nor the run, and the table says how to repeat it', async () => {
  const failing = { ...shell('exit $CODE'), env: { CODE: '3' }, programsDir: '/my servers' }
  const steps = [
    { name: 'first', prepare: () => [failing, shell('echo continued')] },
    {
      name: 'second',
      prepare() {
        throw new Error('the build failed')
      },
    },
    { name: 'third', prepare: () => [shell('echo "get   MISSED"')], notable: /MISSED/ },
  ]
  const printed: string[] = []
  const output = { write: (text: string) => printed.push(text) }
  const results = await runSteps(steps, { cwd: '.', output })
  expect(printed).toContain('continued\n')
  expect(formatResults(results.map((result) => ({ ...result, seconds: 1 }))).split('\n')).toEqual([
    'step          result      time',
    'first         FAILED       1 s',
    'second        FAILED       1 s',
    'third         passed       1 s',
    "first failed: PATH='/my servers':$PATH CODE=3 sh -c 'exit $CODE'",
    'second failed: the build failed',
    'third: get MISSED',
  ])
})

test('the table separates a long name from its result', () => {
  const result = { name: 'executable-bytecode', seconds: 1, failures: [], notes: [] }
  expect(formatResults([result]).split('\n')).toEqual([
    'step                 result      time',
    'executable-bytecode  passed       1 s',
  ])
})

test.each([
  [false, ['first         skipped      0 s', 'first skipped: no engine']],
  [true, ['first         FAILED       0 s', 'first failed: no engine']],
])('a step that cannot run gives its reason (required: %s)', async (isRequired, expected) => {
  const steps = [{ name: 'first', findSkipReason: () => 'no engine', prepare: () => [shell(':')] }]
  const results = await runSteps(steps, { cwd: '.', output: { write() {} }, isRequired })
  expect(formatResults(results).split('\n').slice(1)).toEqual(expected)
})

test.each([
  [['etcd-3.3'], /^Error: unknown step etcd-3.3; choose from: suite, etcd-3.5, /],
  [['--seed', 'x'], /^Error: --seed must be a number/],
])('the script refuses %j', (args, message) => {
  const argv = ['scripts/scheduled/main.mjs', ...args]
  const { status, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8' })
  expect([status, stderr]).toEqual([1, expect.stringMatching(message)])
})

test('the workflow has a job for each step', () => {
  const { step, containers } = parse(readFileSync(workflowFile, 'utf8')).jobs
  const steps = defineSteps({ seed: '1', isShort: false, serversDir: '' })
  const names = steps.map(({ name }) => name)
  expect(step.strategy.matrix.step).toEqual(names.filter((name) => name !== 'containers'))
  expect(containers.steps.at(-1)).toEqual({
    run: 'npm run test:scheduled -- containers',
    env: { INTEROP: 'required' },
  })
})

test('the steps with an etcd sample the long tables only in a short run', () => {
  const dir = testDir()
  mkdirSync(path.join(dir, etcdReleases['3.5']))
  const commandsOf = (isShort: boolean) =>
    defineSteps({ seed: '7', isShort, serversDir: dir })
      .find(({ name }) => name === 'etcd-3.5')
      ?.prepare()
  expect(commandsOf(true)?.[0]?.env).toEqual({ USING: 'etcd', SAMPLE: '1', SEED: '7' })
  expect(commandsOf(false)?.[0]?.env).toEqual({ USING: 'etcd' })
})

test('the step wine names what is missing, and uses a Node that is already downloaded', () => {
  const dir = testDir()
  onTestFinished(() => {
    vi.unstubAllEnvs()
  })
  vi.stubEnv('PATH', dir)
  const steps = defineSteps({ seed: '1', isShort: false, serversDir: dir })
  const step = steps.find(({ name }) => name === 'wine')
  for (const program of ['wine', 'wineserver', 'x86_64-w64-mingw32-ld']) {
    expect(step?.findSkipReason?.()).toBe(`${program} is not installed`)
    // Node stands in for the program, because it also accepts --version.
    symlinkSync(process.execPath, path.join(dir, program))
  }
  expect(step?.findSkipReason?.()).toBeUndefined()

  const nodeDir = path.join(dir, 'node-windows-20')
  expect(() => step?.prepare()).toThrow(`install it, or put Node for Windows into ${nodeDir}`)
  mkdirSync(nodeDir)
  expect(step?.prepare()).toEqual([
    { argv: ['npm', 'run', '--silent', 'check:wine', '--', nodeDir] },
  ])
})

test('without Go, the newest etcd is used if it is built, and otherwise reported as missing', () => {
  const dir = testDir()
  const findEtcd = () => {
    const argv = ['scripts/scheduled/newest-etcd.mjs', dir]
    return spawnSync(process.execPath, argv, { encoding: 'utf8', env: { PATH: dir } })
  }
  expect(findEtcd()).toMatchObject({ status: 3, stdout: '' })
  const built = path.join(dir, etcdReleases['3.7'])
  mkdirSync(built)
  expect(findEtcd()).toMatchObject({ status: 0, stdout: `${built}\n` })
})
