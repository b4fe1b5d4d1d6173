// Tests the findings of `tsctl top` on made-up metrics and writes.
import { describe, expect, test } from 'vitest'
import type { CommandContext } from '../../../../src/cli/command.js'
import { resolveSettings } from '../../../../src/cli/command-line/flags/settings.js'
import { activityCoverage } from '../../../../src/cli/commands/top/coverage.js'
import { activityFindings } from '../../../../src/cli/commands/top/findings.js'
import { type Activity, sumActivities } from '../../../../src/cli/commands/top/monitor.js'
import { WriteCounter } from '../../../../src/data/keyspace/writes/write-counter.js'
import { WriteTally } from '../../../../src/data/keyspace/writes/write-tally.js'
import { assessCluster } from '../../../../src/health/cluster-health.js'
import { systemClock } from '../../../../src/platform/time/clock.js'
import type { Change } from '../../../../src/protocol/etcd/key-value-view.js'
import { change, grouping } from '../../../data/keyspace/writes/sample-changes.js'
import { periodsOf } from '../../../health/metrics/sample-metrics.js'
import { memberViews } from '../../../support/health/member-reports.js'

// The findings need only the clock, and the settings that a suggested command repeats.
const parsed = { explicitFlags: new Set(['endpoints']), values: { endpoints: ['a:1'] } }
const settings = resolveSettings({ parsed, env: {} })
const ctx = { clock: systemClock, settings, env: {} } as unknown as CommandContext

/** Returns the writes of five seconds, which are counted one by one as in `top`. */
function writesOf(changesIn: (second: number) => Change[], prefix = ''): Activity['writes'] {
  const counter = new WriteCounter(grouping(prefix))
  const tally = new WriteTally()
  for (let second = 0; second < 5; second++) {
    for (const each of changesIn(second)) counter.add(each)
    tally.addAll(counter.take())
  }
  const state = { delayMs: 0, hasSkipped: false, isInterrupted: false, error: undefined }
  return { tally, durationMs: 5000, ...state }
}

const idle: Activity = {
  members: [],
  alarms: [],
  grouping: grouping(),
  writes: writesOf(() => []),
  readableRanges: undefined,
}

const findingsOf = (activity: Partial<Activity>) => activityFindings(ctx, { ...idle, ...activity })
const messagesOf = (activity: Partial<Activity>) => findingsOf(activity).map((it) => it.message)

const tenOf = (changeAt: (index: number) => Change): Change[] =>
  Array.from({ length: 10 }, (_, index) => changeAt(index))

test.each([
  [{ delayMs: 2500 }, 'top is at least 2.5 s behind the writes'],
  [{ hasSkipped: true }, 'top fell behind and skipped writes'],
])('incomplete counts are reported: %j', (fields, start) => {
  expect(messagesOf({ writes: { ...idle.writes, ...fields } })).toEqual([
    `${start}, so some or all writes were not counted`,
  ])
})

describe('a database that grows by 100 kB per second', () => {
  const membersOf = (
    compactRevisionAt: (second: number) => number,
    quotaBytes = 2e8,
    extraAt = (_second: number) => ({}),
  ) =>
    periodsOf(
      [0, 1, 2, 3, 4, 5].map((second) =>
        Object.entries({
          etcd_server_quota_backend_bytes: quotaBytes,
          etcd_mvcc_db_total_size_in_use_in_bytes: second * 1e5,
          etcd_mvcc_put_total: second * 10,
          etcd_mvcc_delete_total: 0,
          etcd_debugging_mvcc_current_revision: 100_000 + second * 10,
          etcd_debugging_mvcc_compact_revision: compactRevisionAt(second),
          ...extraAt(second),
        })
          .map((entry) => entry.join(' '))
          .join('\n'),
      ),
    )
  const compactions = {
    never: () => -1,
    'three hours ago': () => 1,
    'five minutes ago': () => 97_000,
    'every second': (second: number) => 100_000 + second * 10,
  }
  const valueAt = (second: number): string => `${second}`.padEnd(9940)
  const rewrites = writesOf((second) =>
    tenOf((n) => change(`/a/${n}`, valueAt(second), second + 2)),
  )
  const newKeys = writesOf((second) => tenOf((n) => change(`/jobs/${second}${n}/k`, valueAt(0))))
  const history =
    'the history of the keys in /a/ grows; without a compaction, the quota will be reached in ' +
    'about 33 minutes'

  test.each([
    ['never', [history]],
    ['three hours ago', [history]],
    ['five minutes ago', []],
    ['every second', [expect.stringMatching(/^old revisions of .* \/a\/ .* despite compactions/)]],
  ] as const)('and was compacted %s', (when, expected) => {
    const members = membersOf(compactions[when])
    expect(messagesOf({ members, writes: rewrites })).toEqual(expected)
    expect(findingsOf({ members, writes: newKeys })).toEqual([
      {
        kind: 'warning',
        problem: 'quotaForecast',
        message:
          'current keys in /jobs/ grow by 100 kB per second, and the quota will be reached in about ' +
          '33 minutes',
        remedy: expect.stringMatching(/: tsctl --endpoints a:1 du \/jobs\/$/),
      },
    ])
  })

  test('is no finding if the compactions free its history', () => {
    const members = membersOf(compactions['every second'], 2e8, (second) => ({
      etcd_mvcc_db_total_size_in_use_in_bytes: (second % 2) * 1e5,
    }))
    expect(messagesOf({ members, writes: rewrites })).toEqual([])
  })

  test.each([
    [1200, /^the number of leases grows by 1,200 per second/],
    [0, /^the database grows by 100 kB per second, more than the writes explain/],
  ])('without writes, and with %i new leases a second', (rate, message) => {
    const members = membersOf(compactions.never, 2e8, (second) => ({
      etcd_mvcc_put_total: 0,
      etcd_debugging_lease_granted_total: second * rate,
      etcd_debugging_lease_revoked_total: 0,
    }))
    expect(messagesOf({ members })).toEqual([expect.stringMatching(message)])
  })

  test('is not expected to be compacted again within its last minute', () => {
    const members = membersOf(() => 100_000, 5e6)
    expect(findingsOf({ members, writes: rewrites })).toMatchObject([
      { remedy: expect.stringMatching(/ compaction --keep 10$/) },
    ])
  })

  test.each([
    ['never', 'quotaForecast'],
    ['five minutes ago', 'growthNotWatched'],
  ] as const)('outside the watched prefix, and was compacted %s', (when, problem) => {
    const members = membersOf(compactions[when])
    expect(findingsOf({ members, grouping: grouping('/other') })).toMatchObject([
      { problem, remedy: expect.stringMatching(/a:1 top$/) },
    ])
  })
})

describe('a dominant key', () => {
  const managedFields = [
    { manager: 'helm', time: '2026-01-01T00:00:00Z' },
    { manager: 'my operator', time: '2026-01-02T00:00:00Z' },
  ]
  const object = (name: string, text: string, version: number): Change => {
    const metadata = { name, namespace: 'shop', managedFields }
    const value = JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { text } })
    return change(`/registry/configmaps/shop/${name}`, value, version)
  }
  const named = '/registry/configmaps/shop/a (ConfigMap shop/a, field manager my operator)'

  test('with large values is named although a small one is written more often', () => {
    const writes = writesOf((second) => [
      object('a', `${second}`.padEnd(200_000), second + 2),
      ...tenOf((n) => object('small', `${n}`, 10 * second + n + 2)),
    ])
    expect(messagesOf({ writes })).toEqual([`${named} gets large values (200 kB on average)`])
  })

  test('that is written often is a finding only if it is a Kubernetes object', () => {
    const writes = writesOf(() => [
      ...tenOf((n) => object('a', `${n}`, n + 2)),
      ...tenOf((n) => change('/app/counter', `${n}`, n + 2)),
      ...tenOf((n) => change('/registry/pods/shop/damaged', `k8s\0\xff${n}`, n + 2)),
    ])
    expect(messagesOf({ writes })).toEqual([`${named} is rewritten 10 times per second`])
  })
})

test.each([
  [['NOSPACE'], 99, ['noSpace']],
  [['NOSPACE'], 10, ['alarmLeft']],
  [['NOSPACE', 'memoryFull'], 10, ['memoryFull']],
  [['CORRUPT'], 85, ['corrupt', 'quotaNearlyFull']],
])('the alarms %j at %i percent of the quota', (alarms, percent, problems) => {
  const text = `etcd_server_quota_backend_bytes 100\netcd_mvcc_db_total_size_in_bytes ${percent}`
  const findings = findingsOf({ alarms, members: periodsOf([text, text]) })
  expect(findings.map(({ problem }) => problem)).toEqual(problems)
})

test('a mass deletion is named if it happens in one revision', () => {
  const messagesFor = (revisionOf: (index: number) => number) => {
    const deletions = Array.from({ length: 10_000 }, (_, index) => ({
      ...change(`/events/${index % 7}/${index}`),
      revision: revisionOf(index),
    }))
    return messagesOf({ writes: writesOf((second) => (second === 2 ? deletions : [])) })
  }
  expect(messagesFor(() => 7)).toEqual([
    expect.stringContaining('removed 10,000 keys with the prefix /events/ in revision 7'),
  ])
  expect(messagesFor((index) => Math.floor(index / 1000))).toEqual([])
})

test('the remedy for a full database first ends an open snapshot', () => {
  const text = 'go_goroutines 1\ngrpc_server_started_total{grpc_method="Snapshot"} 1'
  expect(findingsOf({ alarms: ['NOSPACE'], members: periodsOf([text, text]) })).toMatchObject([
    {
      remedy: expect.stringMatching(
        /^first stop the snapshot download from member a, .* defrag --cluster/s,
      ),
    },
  ])
})

test('a remedy is for root if the user lacks that role', () => {
  const user = { flag: { key: 'user', name: 'user' }, value: 'app', origin: 'flag' }
  const asUser = { ...ctx, settings: { ...settings, all: [user] } } as unknown as CommandContext
  const [finding] = activityFindings(asUser, { ...idle, alarms: ['CORRUPT'], lacksRoot: true })
  expect(finding?.remedy).toMatch(/ --user root alarm disarm$/)
})

test('an impossible gauge and unreadable alarms are no findings, but are not examined', () => {
  const text = 'etcd_debugging_mvcc_slow_watcher_total -2'
  const activity = { ...idle, alarms: undefined, members: periodsOf([text, text]) }
  expect(findingsOf(activity)).toEqual([])
  expect(activityCoverage(activity)).toEqual({
    examined: ['writes to all keys'],
    notMeasured: expect.arrayContaining([
      'alarms (the request failed)',
      'watchers (impossible value of etcd_debugging_mvcc_slow_watcher_total)',
    ]),
  })
})

test('an interrupted watch is a warning, and the time that it missed is not examined', () => {
  const interrupted = { ...idle, writes: { ...idle.writes, isInterrupted: true } }
  expect(findingsOf(interrupted)).toMatchObject([
    {
      kind: 'missing',
      problem: 'watchInterrupted',
      message: expect.stringMatching(/^top cannot watch writes/),
    },
    { kind: 'warning', problem: 'unavailable', remedy: expect.stringMatching(/a:1 doctor$/) },
  ])
  const missed = { ...interrupted, unwatchedMs: 5000 }
  const health = assessCluster({ members: memberViews({}) })
  const coverageOf = (...periods: Activity[]) =>
    activityCoverage({ ...(sumActivities(periods) ?? idle), health })
  expect(coverageOf(missed, missed)).toEqual({
    examined: ['health', 'alarms'],
    notMeasured: ['writes to all keys (top could not watch any member)'],
  })
  expect(coverageOf(idle, missed, missed).notMeasured).toEqual([
    'writes of the last 10 s (top could not watch any member)',
  ])
  expect(coverageOf(missed, idle).notMeasured).toEqual([])
})

test('the general remedy for a full database points to doctor', () => {
  expect(findingsOf({ alarms: ['NOSPACE'] })[0]?.remedy).toContain('`doctor` shows their size')
})
