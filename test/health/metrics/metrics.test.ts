// Tests the parsing of a member's metrics, the periods between samples, and the thresholds.
import { describe, expect, test } from 'vitest'
import { diagnose } from '../../../src/connection/diagnosis/diagnosis.js'
import { assessMetrics } from '../../../src/health/metrics/assess-metrics.js'
import { formatLatencyBounds, quantileBounds } from '../../../src/health/metrics/histogram.js'
import { parseMemberMetrics } from '../../../src/health/metrics/member-metrics.js'
import { parseMetrics } from '../../../src/health/metrics/text-format.js'
import { callsText, histogramText, periodsOf } from './sample-metrics.js'

describe('the text format', () => {
  test.each([
    ['m 2.147483648e+09', 2 ** 31, {}],
    ['m 1 1700000000000\r', 1, {}],
    ['  m{a="x",b="y",}\t+Inf', Number.POSITIVE_INFINITY, { a: 'x', b: 'y' }],
    ['m{a="q\\"} 5\\\\\\n"} -3', -3, { a: 'q"} 5\\\n' }],
  ])('parses %j', (line, value, labels) => {
    const samples = parseMetrics(`# HELP m 7\nm_total 9\n${line}\n`, new Set(['m'])).get('m')
    expect(samples).toEqual([{ value, labels: new Map(Object.entries(labels)) }])
  })

  test.each(['m', 'm NaN', 'm{a="x"', 'm{a="x"}', 'm one', '<html>m 1'])('skips %j', (line) => {
    expect(parseMetrics(line, new Set(['m'])).size).toBe(0)
  })

  test('of another program is not taken for a member', () => {
    expect(parseMemberMetrics('go_goroutines 12\n')).toBeUndefined()
  })
})

const fsync = 'etcd_disk_wal_fsync_duration_seconds'
const commit = 'etcd_disk_backend_commit_duration_seconds'

describe('a period', () => {
  test('has only the observations between its samples', () => {
    const [period] = periodsOf([
      histogramText(fsync, { 512: 1000 }),
      histogramText(fsync, { 8: 99, 512: 1001 }),
    ])
    const bounds = quantileBounds(period?.counts?.fsync ?? [], 0.99)
    expect(bounds && formatLatencyBounds(bounds)).toBe('< 8 ms')
  })

  const reads = (count: number, start = 100): string =>
    `${callsText('Range', count)}\nprocess_start_time_seconds ${start}`

  test.each([
    ['a counter that falls', [reads(50), reads(60), reads(5), reads(15)], true],
    ['a new start time', [reads(50), reads(60), reads(900, 200), reads(910, 200)], true],
    ['a missing sample', [reads(50), reads(60), undefined, reads(500), reads(510)], false],
  ])('leaves out the time around %s', (_, texts, hasRestarted) => {
    expect(periodsOf(texts)).toMatchObject([
      { counts: { calls: new Map([['Range', 20]]) }, measuredMs: 2000, hasRestarted, hasGap: true },
    ])
  })
})

describe('the thresholds', () => {
  const asEtcd = (texts: string[]): string[] => texts.map((text) => `${text}\ngo_goroutines 9`)
  const hourMs = 3_600_000
  const causes = (texts: string[], now = 0): string[] =>
    assessMetrics(periodsOf(texts), now).map((observation) => diagnose(observation).cause)

  test.each([
    [{ 4: 5000, 32: 400 }, undefined],
    [{ 4: 1000, 256: 9 }, undefined],
    [{ 4: 10, 256: 4 }, undefined],
    [
      { 4: 400, 256: 5 },
      'the 99th percentile of its fsync times is above 128 ms (warning threshold: 32 ms; 405 samples)',
    ],
    [
      { 2048: 1 },
      'the 99th percentile of its fsync times is above 1024 ms (warning threshold: 32 ms; 1 samples)',
    ],
    [
      { 4: 10, 32: 30 },
      'the median of its fsync times is above 16 ms (warning threshold: 16 ms; 40 samples)',
    ],
  ])('for syncs of %j ms', (counts, figure) => {
    const expected = figure === undefined ? [] : [`member a has a slow disk: ${figure}`]
    expect(causes(asEtcd([histogramText(fsync, {}), histogramText(fsync, counts)]))).toEqual(
      expected,
    )
  })

  test('for syncs allow the bundled server higher peaks', () => {
    const texts = [histogramText(fsync, {}), histogramText(fsync, { 4: 400, 128: 9 })]
    expect([causes(texts).length, causes(asEtcd(texts)).length]).toEqual([0, 1])
  })

  test('for commits apply to etcd, but not to the checkpoints of the bundled server', () => {
    const texts = [histogramText(commit, {}), histogramText(commit, { 512: 9 })]
    expect(causes(texts)).toEqual([])
    expect(causes(asEtcd(texts))).toEqual([
      expect.stringContaining(
        'of its commit times is above 256 ms (warning threshold: 128 ms; 9 samples)',
      ),
    ])
  })

  test.each([
    [4, 0.1, 0],
    [5, 0.1, 1],
    [50, 24, 0],
    [100, 24, 1],
  ])('for %i elections in %f hours', (count, hours, findingCount) => {
    const text = `etcd_server_leader_changes_seen_total ${count}\nprocess_start_time_seconds 0`
    expect(causes([text, text], hours * hourMs)).toHaveLength(findingCount)
  })

  test.each([
    ['negative', 'etcd_debugging_mvcc_slow_watcher_total -3'],
    ['infinite', 'etcd_debugging_mvcc_slow_watcher_total +Inf'],
    [
      'above that of all watchers',
      'etcd_debugging_mvcc_slow_watcher_total 9\netcd_debugging_mvcc_watcher_total 2',
    ],
  ])('ignore a number of slow watchers that is %s', (_, text) => {
    expect(causes([text, text])).toEqual([])
    expect(periodsOf([text, text])[0]?.sample?.metrics.impossibleGauges).toEqual([
      'etcd_debugging_mvcc_slow_watcher_total',
    ])
  })

  describe('for late heartbeats', () => {
    const late = (count: number): string =>
      `etcd_server_is_leader 1\netcd_server_heartbeat_send_failures_total ${count}`
    const observe = (count: number, isLearner = false) => {
      const leader = periodsOf([late(100), late(100 + count)]).map((period) => ({
        ...period,
        clientUrl: 'a:2379',
      }))
      const followers = ['b2', 'c3'].flatMap((id, index) => {
        const text = `etcd_debugging_mvcc_current_revision ${index}`
        return periodsOf([text, text]).map((period) => ({ ...period, id, isLearner }))
      })
      return assessMetrics([...leader, ...followers], 0)
    }

    test('count a stall once, however many followers there are', () => {
      expect(observe(4)).toEqual([])
    })

    test('propose the most advanced voter as the next leader', () => {
      expect([...observe(6), ...observe(6, true)]).toMatchObject([
        { symptom: 'lateHeartbeats', facts: { count: '3', id: 'c3', leaderUrl: 'a:2379' } },
        { symptom: 'leaderStalls' },
      ])
    })
  })

  test('ignore a watcher that catches up', () => {
    const slow = (...counts: number[]): string[] =>
      causes(counts.map((count) => `etcd_debugging_mvcc_slow_watcher_total ${count}`))
    expect([slow(3, 0, 3).length, slow(3, 2, 3).length]).toEqual([0, 1])
  })
})
