// Tests the limits for load that changes no key.
import { expect, test } from 'vitest'
import { assessLoad, looksLoaded } from '../../../src/health/metrics/assess-load.js'
import { callsText, periodsOf } from './sample-metrics.js'

interface Second {
  readonly calls?: Readonly<Record<string, number>>
  readonly watchRequests?: number
  readonly sentMb?: number
  readonly receivedMb?: number
  readonly writes?: number
  readonly entries?: number
  readonly events?: number
  readonly snapshotChunks?: number
}

const metricsText = ({ calls = {}, writes = 0, ...second }: Second): string =>
  [
    callsText('Status', 0),
    ...Object.entries(calls).map(([method, count]) => callsText(method, count)),
    'grpc_server_msg_received_total{grpc_method="Watch",grpc_type="bidi_stream"} ' +
      (second.watchRequests ?? 0),
    `grpc_server_msg_sent_total{grpc_method="Snapshot"} ${second.snapshotChunks ?? 0}`,
    `etcd_network_client_grpc_sent_bytes_total ${(second.sentMb ?? 0) * 1e6}`,
    `etcd_network_client_grpc_received_bytes_total ${(second.receivedMb ?? 0) * 1e6}`,
    `etcd_debugging_mvcc_events_total ${second.events ?? 0}`,
    `etcd_debugging_mvcc_current_revision ${writes}`,
    `etcd_server_proposals_applied_total ${second.entries ?? writes}`,
    `etcd_mvcc_put_total ${writes}`,
    'etcd_mvcc_delete_total 0',
  ].join('\n')

const periodOf = (second: Second) => periodsOf([metricsText({}), metricsText(second)])

test.each<[Second, string[]]>([
  [{ calls: { Authenticate: 12 } }, ['manyLogins']],
  [{ calls: { Authenticate: 6 } }, []],
  [{ calls: { LeaseGrant: 200, Put: 200 }, writes: 200 }, ['manyLeaseGrants']],
  [{ calls: { LeaseGrant: 40, Range: 3000, Txn: 9000 }, writes: 9000 }, []],
  [{ calls: { Range: 20_000 } }, ['manyReads']],
  [{ calls: { MemberList: 300 } }, ['manyCalls']],
  [{ calls: { HashKV: 10 } }, ['manyMaintenanceCalls']],
  [{ watchRequests: 500 }, ['manyWatchRequests']],
  [{ calls: { Txn: 3000 }, writes: 100 }, ['ineffectiveWrites']],
  [{ calls: { Range: 4 }, sentMb: 4 }, ['largeReads']],
  [{ calls: { Txn: 4 }, sentMb: 4 }, ['largeReads']],
  [{ calls: { Range: 4, Txn: 20 }, entries: 20, sentMb: 4 }, ['largeReads']],
  [{ calls: { Range: 900 }, sentMb: 4 }, []],
  [{ calls: { Range: 900 }, sentMb: 40 }, ['largeReads']],
  [{ calls: { Range: 4 }, sentMb: 40, snapshotChunks: 1200 }, []],
  [{ calls: { Range: 4 }, sentMb: 30, receivedMb: 15, writes: 50, events: 100 }, []],
  [{ calls: { Range: 4 }, sentMb: 50, receivedMb: 1, writes: 10, events: 500 }, ['watchFanOut']],
])('a second with %j gives %j', (second, symptoms) => {
  expect(assessLoad(periodOf(second)).map(({ symptom }) => symptom)).toEqual(symptoms)
})

test('the limit is for all members together, and the busiest one is named', () => {
  const periods = Object.entries({ a: 20, b: 40 }).flatMap(([name, count]) =>
    periodOf({ calls: { LeaseGrant: count } }).map((period) => ({ ...period, name })),
  )
  expect(assessLoad(periods)).toMatchObject([{ facts: { rate: '60', member: 'b' } }])
})

test('a moment gives no finding, but can be a reason to measure', () => {
  const verdicts = [{ Authenticate: 12 }, { Range: 2, Txn: 1 }].flatMap((calls) =>
    periodOf({ calls }).map((period) => {
      const moment = { ...period, measuredMs: 20 }
      return [assessLoad([moment]), looksLoaded(moment, 3_600_000)]
    }),
  )
  expect(verdicts).toEqual([
    [[], true],
    [[], false],
  ])
})
