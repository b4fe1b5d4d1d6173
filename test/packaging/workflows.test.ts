// Tests the GitHub workflows as far as that is possible without running them.
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { manifest } from '../../packaging/options.mjs'
import { allTargets } from '../../packaging/targets.mjs'
import { suiteSubjects } from '../../scripts/release/suite.mjs'

const files = ['ci', 'release', 'scheduled'].map((name) => `.github/workflows/${name}.yml`)
const [ci, release, scheduled] = files.map((file) => parse(readFileSync(file, 'utf8')))

test('actionlint accepts them', ({ skip }) => {
  const { error, status, stdout } = spawnSync('actionlint', files, { encoding: 'utf8' })
  skip(error?.code === 'ENOENT', 'actionlint is not installed')
  expect([status, stdout]).toEqual([0, ''])
})

test('the smoke test runs on the oldest Node that the package accepts', () => {
  const [oldest] = ci.jobs.systems.strategy.matrix.node
  expect(`>=${oldest.run}`).toBe(`${manifest.engines.node}.0`)
})

test('every job first sets up Node with the action that pins npm', () => {
  const jobs = [ci, release, scheduled].flatMap((workflow) => Object.values(workflow.jobs))
  const setups = jobs
    .filter(({ steps }) => steps !== undefined)
    .map(({ steps }) => steps.find(({ uses }) => uses?.includes('setup-node'))?.uses)
  expect(new Set(setups)).toEqual(new Set(['./.github/actions/setup-node']))
  const { runs } = parse(readFileSync('.github/actions/setup-node/action.yml', 'utf8'))
  expect(runs.steps.at(-1).run).toMatch(/^npm install --global npm@\d+\.\d+\.\d+$/)
})

test('a job that installs the programs of the tests has Go and micromamba for them', () => {
  const jobs = [ci, release, scheduled].flatMap((workflow) => Object.values(workflow.jobs))
  const installing = jobs.filter(({ steps = [] }) =>
    steps.some(({ run = '' }) => /\.ci\/(run|install-programs)\b/.test(run)),
  )
  expect(installing).toContain(release.jobs.suite)
  for (const { steps } of installing) {
    expect(steps.map(({ uses }) => uses?.split('@')[0])).toEqual(
      expect.arrayContaining(['actions/setup-go', 'mamba-org/setup-micromamba']),
    )
  }
})

test('a release needs no stored secret', () => {
  expect(JSON.stringify(release)).not.toContain('secrets.')
})

test('a release tests both packages and every executable', () => {
  const subjects = release.jobs.test.strategy.matrix.include.map(({ subject }) => subject)
  expect(subjects).toEqual(['package', 'executable-package', ...allTargets])
  expect(release.jobs.suite.strategy.matrix.subject).toEqual(Object.keys(suiteSubjects))
})

test('a release waits for CI and for every step of the scheduled run on its own commit', () => {
  // A local path calls the workflow of the same commit.
  const called = release.jobs.publish.needs.flatMap((job) => release.jobs[job].uses ?? [])
  expect(called).toEqual(['./.github/workflows/ci.yml', './.github/workflows/scheduled.yml'])
  for (const workflow of [ci, scheduled]) {
    expect(workflow.on).toHaveProperty('workflow_call')
    expect(JSON.stringify(workflow)).not.toContain('continue-on-error')
  }
  expect(release.jobs.publish.if).toBe("github.event_name == 'push'")
})

test('the package with the executable is published last, with provenance, and can fail the job', () => {
  const { steps } = release.jobs.publish
  const first = steps.find(({ run }) => run?.endsWith(' publish package'))
  expect(first.env).toEqual({ NPM_CONFIG_PROVENANCE: 'true' })
  expect(steps.at(-1)).toEqual({ ...first, run: first.run.replace(/package$/, 'executable-$&') })
})

test('only the last job may write, and it needs all others', () => {
  const { publish, ...others } = release.jobs
  expect(publish.needs).toEqual(Object.keys(others))
  expect(release.permissions).toEqual({ contents: 'read' })
  expect(Object.values(others).filter((job) => 'permissions' in job)).toEqual([])
})
