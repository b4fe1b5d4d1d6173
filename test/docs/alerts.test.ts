// Tests the alert rules of the manual with Prometheus's own `promtool test rules`.
import { spawnSync } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { testDir } from '../support/disks/test-dirs.js'
import { repetitions } from '../support/runner/repetitions.js'

const guides = path.join(import.meta.dirname, '../../docs/guides')
const rules: { alert: string }[] = readdirSync(guides)
  .flatMap((name) => readFileSync(path.join(guides, name), 'utf8').split('```'))
  .filter((block) => block.startsWith('yaml\n') && block.includes('- alert:'))
  .flatMap((block) => parse(block.slice('yaml\n'.length)))

interface Scenario {
  readonly name: string
  readonly scrapeSeconds?: number
  readonly uploadSeconds?: number
  /** The values of the metrics in a scrape at `time`, in seconds. */
  reached(time: number): number | 'stale'
  problems?(time: number): number
  mirrorReached?(time: number): number | 'stale'
  /** The alert that fires from this minute on. No other alert may fire. */
  readonly firing?: { alert: string; fromMinute: number; hasLabels?: false }
}

const behind = (fromMinute: number) => ({ alert: 'EtcdBackupBehind', fromMinute })
const upToDate = (time: number): number => time - 1

const phases = [1, 29, 59]
const selectPhases = (index: number): number[] =>
  repetitions({ always: phases.filter((_, at) => at === index % phases.length), all: phases })

/** Each upload starts `phase` seconds into its interval, and takes two seconds. */
const healthyScenarios: Scenario[] = [15, 60, 120].flatMap((scrapeSeconds, row) =>
  [0, 5, 60, 600].flatMap((uploadSeconds, column) =>
    selectPhases(row + column).map((phase) => ({
      name: `scrapes every ${scrapeSeconds} s, uploads every ${uploadSeconds} s at ${phase} s`,
      scrapeSeconds,
      uploadSeconds,
      reached: (time: number) => time - 3 - ((time + 600 - phase) % (uploadSeconds || 1)),
    })),
  ),
)

const scenarios: readonly Scenario[] = [
  ...healthyScenarios,
  { name: 'each evaluation sees an old scrape', scrapeSeconds: 61, reached: (time) => time - 30 },
  { name: 'a folder stops', reached: (time) => Math.min(time, 600), firing: behind(17) },
  {
    name: 'uploads stop',
    uploadSeconds: 60,
    reached: (time) => Math.min(time, 600),
    firing: behind(20),
  },
  { name: 'nothing is restorable', reached: (time) => (time < 600 ? time : 0), firing: behind(15) },
  { name: 'the clock is ahead', reached: (time) => time + 3600, firing: behind(5) },
  {
    name: 'the agent exits',
    reached: (time) => (time < 600 ? time : 'stale'),
    firing: { ...behind(15), hasLabels: false },
  },
  { name: 'the agent restarts', reached: (time) => (time >= 600 && time < 780 ? 'stale' : time) },
  {
    name: 'damage stays',
    reached: upToDate,
    problems: (time) => Number(time >= 300),
    firing: { alert: 'EtcdBackupDamaged', fromMinute: 20 },
  },
  { name: 'damage is repaired', reached: upToDate, problems: (time) => Number(time < 600) },
  {
    name: 'a mirror stalls',
    reached: upToDate,
    mirrorReached: (time) => Math.min(time, 600),
    firing: { alert: 'EtcdMirrorBehind', fromMinute: 17 },
  },
  {
    name: 'a mirror stops',
    reached: upToDate,
    mirrorReached: (time) => (time < 600 ? time : 'stale'),
    firing: { alert: 'EtcdMirrorBehind', fromMinute: 15, hasLabels: false },
  },
]

const minutes = 25

function toPromtoolTest(scenario: Scenario) {
  const { name, scrapeSeconds = 60, uploadSeconds = 0, reached, problems, firing } = scenario
  const length = Math.ceil((minutes * 60) / scrapeSeconds) + 1
  const times = Array.from({ length }, (_, index) => index * scrapeSeconds)
  const series = (metric: string, valueAt: (time: number) => number | string) => ({
    series: `tsctl_${metric}{job="prod"}`,
    values: times.map(valueAt).join(' '),
  })
  const expectation = (alert: string, minute: number) => ({
    alertname: alert,
    eval_time: `${minute}m`,
    exp_alerts:
      firing?.alert === alert && minute >= firing.fromMinute
        ? [{ exp_labels: firing.hasLabels === false ? {} : { job: 'prod' } }]
        : [],
  })
  return {
    name,
    interval: `${scrapeSeconds}s`,
    input_series: [
      series('backup_reached_timestamp_seconds', reached),
      series('backup_upload_interval_seconds', () => uploadSeconds),
      series('backup_problems', problems ?? (() => 0)),
      series('mirror_reached_timestamp_seconds', scenario.mirrorReached ?? ((time) => time - 15)),
    ],
    alert_rule_test: rules.flatMap(({ alert }) =>
      Array.from({ length: minutes }, (_, minute) => expectation(alert, minute)),
    ),
  }
}

test('each alert of the manual has a scenario in which it fires', () => {
  const tested = new Set(scenarios.flatMap(({ firing }) => firing?.alert ?? []))
  expect(rules.map(({ alert }) => alert)).toEqual([...tested])
})

test('the alerts fire for failing backups and mirrors, and never for healthy ones', ({ skip }) => {
  const cwd = testDir()
  const write = (name: string, content: unknown): void =>
    writeFileSync(path.join(cwd, name), JSON.stringify(content))
  write('rules.yaml', { groups: [{ name: 'backup', rules }] })
  write('tests.yaml', { rule_files: ['rules.yaml'], tests: scenarios.map(toPromtoolTest) })
  const { error, status, stderr } = spawnSync('promtool', ['test', 'rules', 'tests.yaml'], { cwd })
  skip(
    error !== undefined && 'code' in error && error.code === 'ENOENT',
    'promtool is not installed',
  )
  expect([status, stderr.toString()]).toEqual([0, ''])
})
