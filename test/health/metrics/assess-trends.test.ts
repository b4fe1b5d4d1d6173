// Tests the findings that depend on how figures move: leaks, stalled snapshots, growth and stalls.
import { expect, test } from 'vitest'
import { assessMetrics } from '../../../src/health/metrics/assess-metrics.js'
import {
  assessUnfreedGrowth,
  defragPrecaution,
} from '../../../src/health/metrics/assess-retention.js'
import { callsText, histogramText, periodsOf } from './sample-metrics.js'

const sixSeconds = (linesAt: (second: number) => readonly string[]) =>
  periodsOf([0, 1, 2, 3, 4, 5, 6].map((second) => linesAt(second).join('\n')))

const symptomsOf = (linesAt: (second: number) => readonly string[]) =>
  assessMetrics(sixSeconds(linesAt), 0).map(({ symptom }) => symptom)

type Series = (second: number) => number

test.each<[string, Series, Series, string[]]>([
  ['keep rising', (s) => 30_000 + 100 * s, (s) => 100 * s, ['watcherLeak']],
  ['keep rising quickly', (s) => 30_000 + 500 * s, (s) => 500 * s, ['watcherLeak']],
  ['are replaced', () => 30_000, (s) => 500 * s, ['manyWatchRequests']],
  ['are mostly replaced', (s) => 30_000 + 20 * s, (s) => 100 * s, []],
  ['are few', (s) => 1000 + 30 * s, (s) => 30 * s, []],
  ['are being opened by a starting client', (s) => 5000 * s, (s) => 5000 * s, []],
  ['have stopped rising', (s) => 30_000 + 100 * Math.min(s, 3), (s) => 100 * Math.min(s, 3), []],
])('watchers that %s', (_, watchersAt, requestsAt, symptoms) => {
  const linesAt = (second: number) => [
    `etcd_debugging_mvcc_watcher_total ${watchersAt(second)}`,
    callsText('Watch', requestsAt(second)),
  ]
  expect(symptomsOf(linesAt)).toEqual(symptoms)
})

test.each<[string, Series, string[]]>([
  ['recur', (s) => 2 * s, ['slowRequests']],
  ['come from one pause', (s) => (s < 3 ? 0 : 10 * Math.min(s, 4)), []],
  ['are rare', (s) => Math.floor(s / 2), []],
])('slow requests that %s', (_, countAt, symptoms) => {
  expect(symptomsOf((second) => [`etcd_server_slow_apply_total ${countAt(second)}`])).toEqual(
    symptoms,
  )
})

test('leaked streams are reported instead of their watchers, and leases too', () => {
  const linesAt = (second: number) => [
    `etcd_debugging_mvcc_watcher_total ${20_000 + 20 * second}`,
    `etcd_debugging_mvcc_watch_stream_total ${20_000 + 20 * second}`,
    `etcd_debugging_lease_granted_total ${20_000 + 30 * second}`,
    `etcd_debugging_lease_revoked_total ${second}`,
  ]
  expect(symptomsOf(linesAt)).toEqual(['watchStreamLeak', 'leaseLeak'])
})

test.each<[string, Series, number, string[]]>([
  ['is not read', () => 20, 1, ['stalledSnapshot']],
  ['has stalled since', (s) => Math.min(s, 3), 1, ['stalledSnapshot']],
  ['is read again', (s) => Math.max(s, 5), 1, []],
  ['is read', (s) => s, 1, []],
  ['has ended', () => 20, 2, []],
])('a snapshot that %s', (_, chunksAt, canceledCount, symptoms) => {
  const linesAt = (second: number) => [
    'go_goroutines 100',
    callsText('Snapshot', 3),
    'grpc_server_handled_total{grpc_code="OK",grpc_method="Snapshot"} 1',
    `grpc_server_handled_total{grpc_code="Canceled",grpc_method="Snapshot"} ${canceledCount}`,
    `grpc_server_msg_sent_total{grpc_method="Snapshot"} ${chunksAt(second)}`,
  ]
  expect(symptomsOf(linesAt)).toEqual(symptoms)
  expect('beforeDefrag' in defragPrecaution(sixSeconds(linesAt))).toBe(canceledCount === 1)
})

test.each<[string, Series, number]>([
  ['free nothing', (s) => s * 1e6, 1],
  ['free the history', (s) => (s % 4) * 1e6, 0],
])('compactions that %s', (_, inUseAt, count) => {
  const periods = sixSeconds((second) => [
    'etcd_server_quota_backend_bytes 1e8',
    `etcd_mvcc_db_total_size_in_use_in_bytes ${inUseAt(second)}`,
    `etcd_network_client_grpc_received_bytes_total ${second * 1e6}`,
    `etcd_debugging_mvcc_compact_revision ${second}`,
  ])
  expect(assessUnfreedGrowth(periods)).toHaveLength(count)
})

test('one long apply and one failed proposal are findings, unless they are in the past', () => {
  const name = 'etcd_server_apply_duration_seconds'
  const periodsWithStallAt = (stallSecond: number) =>
    sixSeconds((second) => {
      const count = Number(second >= stallSecond)
      return [
        histogramText(name, { 1: 1000 * second, 2048: count }, 'op="LeaseRevoke",success="true",'),
        histogramText(name, { 1: second }, 'op="LeaseRevoke",success="false",'),
        histogramText(name, { 512: second }, 'op="Put",success="true",'),
        `etcd_server_proposals_failed_total ${count}`,
      ]
    })
  expect(assessMetrics(periodsWithStallAt(3), 0)).toEqual([
    { symptom: 'longApply', facts: { member: 'a', method: 'LeaseRevoke', ms: '1024' } },
    { symptom: 'failedProposals', facts: { member: 'a', proposals: '1 proposal' } },
  ])
  expect(assessMetrics(periodsWithStallAt(0), 0)).toEqual([])
})
