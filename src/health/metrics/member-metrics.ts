// This module reads the figures that `top` and `doctor` need from a member's /metrics, and computes
// what the member did between two such samples. It does no I/O.
import { type CallCounts, combineCalls, toCallCounts } from './call-counts.js'
import {
  addHistograms,
  type Histogram,
  observationCount,
  subtractHistogram,
  toHistogram,
  toHistogramsBy,
} from './histogram.js'
import { parseMetrics } from './text-format.js'

/** Totals since the member's start, or their increase in a period. */
export interface MemberCounts {
  readonly calls: CallCounts | undefined
  /** The bytes of the responses to clients, including watch events. */
  readonly sentBytes: number | undefined
  /** The bytes of the requests of clients. */
  readonly receivedBytes: number | undefined
  /** An event counts once for each watcher that it is sent to. */
  readonly watchEvents: number | undefined
  readonly snapshotChunks: number | undefined
  readonly revisions: number | undefined
  /** The entries of the Raft log that were applied. */
  readonly entries: number | undefined
  /** Puts and deletions. */
  readonly writes: number | undefined
  readonly leaderChanges: number | undefined
  readonly failedProposals: number | undefined
  /** A late heartbeat counts once for each follower. */
  readonly lateHeartbeats: number | undefined
  /** The requests that took longer than --warning-apply-duration to execute. */
  readonly slowRequests: number | undefined
  /** The leases that were revoked or have expired. */
  readonly endedLeases: number | undefined
  /** The time to apply an entry of the log, by its operation. etcd reports it from 3.5 on. */
  readonly applies: ReadonlyMap<string, Histogram>
  readonly fsync: Histogram
  readonly commit: Histogram
}

/**
 * One sample of a member's metrics. A figure is undefined if the member does not report it, or
 * reports an impossible value.
 */
export interface MemberMetrics {
  /** The member's ID in hexadecimal. */
  readonly id: string
  /** Whether the process is etcd itself, and not tsctl's server. */
  readonly isEtcd: boolean
  readonly isLeader: boolean
  /** When the process started, in milliseconds since the Unix epoch by the member's clock. */
  readonly startTime: number | undefined
  readonly revision: number | undefined
  readonly compactRevision: number | undefined
  readonly watchers: number | undefined
  readonly slowWatchers: number | undefined
  readonly watchStreams: number | undefined
  /**
   * The leases that were granted since the member's start, less those that have ended. It is a
   * lower bound of their number, and negative if older leases have ended.
   */
  readonly leases: number | undefined
  /** The snapshots that the member is sending to clients. */
  readonly openSnapshots: number
  readonly sizeBytes: number | undefined
  readonly inUseBytes: number | undefined
  readonly quotaBytes: number | undefined
  /** The names of the gauges that were ignored because their values are impossible. */
  readonly impossibleGauges: readonly string[]
  readonly counts: MemberCounts
  /** The round trips to each peer since the member's start, by the peer's ID in hexadecimal. */
  readonly roundTrips: ReadonlyMap<string, Histogram>
}

const metricNames = {
  id: 'etcd_server_id',
  goroutines: 'go_goroutines',
  isLeader: 'etcd_server_is_leader',
  startSeconds: 'process_start_time_seconds',
  revision: 'etcd_debugging_mvcc_current_revision',
  compactRevision: 'etcd_debugging_mvcc_compact_revision',
  watchers: 'etcd_debugging_mvcc_watcher_total',
  slowWatchers: 'etcd_debugging_mvcc_slow_watcher_total',
  watchStreams: 'etcd_debugging_mvcc_watch_stream_total',
  grantedLeases: 'etcd_debugging_lease_granted_total',
  endedLeases: 'etcd_debugging_lease_revoked_total',
  sizeBytes: 'etcd_mvcc_db_total_size_in_bytes',
  inUseBytes: 'etcd_mvcc_db_total_size_in_use_in_bytes',
  quotaBytes: 'etcd_server_quota_backend_bytes',
  startedCalls: 'grpc_server_started_total',
  handledCalls: 'grpc_server_handled_total',
  receivedMessages: 'grpc_server_msg_received_total',
  sentMessages: 'grpc_server_msg_sent_total',
  sentBytes: 'etcd_network_client_grpc_sent_bytes_total',
  receivedBytes: 'etcd_network_client_grpc_received_bytes_total',
  appliedIndex: 'etcd_server_proposals_applied_total',
  watchEvents: 'etcd_debugging_mvcc_events_total',
  lateHeartbeats: 'etcd_server_heartbeat_send_failures_total',
  slowRequests: 'etcd_server_slow_apply_total',
  puts: 'etcd_mvcc_put_total',
  deletions: 'etcd_mvcc_delete_total',
  leaderChanges: 'etcd_server_leader_changes_seen_total',
  failedProposals: 'etcd_server_proposals_failed_total',
  applies: 'etcd_server_apply_duration_seconds_bucket',
  fsync: 'etcd_disk_wal_fsync_duration_seconds_bucket',
  commit: 'etcd_disk_backend_commit_duration_seconds_bucket',
  roundTrips: 'etcd_network_peer_round_trip_time_seconds_bucket',
} as const

const wantedNames: ReadonlySet<string> = new Set(Object.values(metricNames))

/** Returns undefined if `text` does not have the metrics of an etcd member, as on kine. */
export function parseMemberMetrics(text: string): MemberMetrics | undefined {
  const parsed = parseMetrics(text, wantedNames)
  const samples = (name: keyof typeof metricNames) => parsed.get(metricNames[name]) ?? []
  const value = (name: keyof typeof metricNames): number | undefined => samples(name)[0]?.value
  const id = samples('id')[0]?.labels.get('server_id')
  if (id === undefined) return undefined
  const [startSeconds, quotaBytes] = [value('startSeconds'), value('quotaBytes')]
  const impossibleGauges: string[] = []
  // etcd keeps some gauges by adding and subtracting, and some versions subtract twice.
  const gauge = (name: keyof typeof metricNames, max = Number.MAX_SAFE_INTEGER) => {
    const reported = value(name)
    if (reported === undefined || (reported >= 0 && reported <= max)) return reported
    impossibleGauges.push(metricNames[name])
    return undefined
  }
  const countSnapshots = (name: keyof typeof metricNames): number =>
    samples(name)
      .filter(({ labels }) => labels.get('grpc_method') === 'Snapshot')
      .reduce((sum, sample) => sum + sample.value, 0)
  const watchers = gauge('watchers')
  const revision = gauge('revision')
  return {
    id,
    isEtcd: value('goroutines') !== undefined,
    isLeader: value('isLeader') === 1,
    startTime: startSeconds === undefined ? undefined : startSeconds * 1000,
    revision,
    compactRevision: value('compactRevision'),
    watchers,
    slowWatchers: gauge('slowWatchers', watchers),
    watchStreams: gauge('watchStreams'),
    leases: subtract(value('grantedLeases'), value('endedLeases')),
    openSnapshots: Math.max(0, countSnapshots('startedCalls') - countSnapshots('handledCalls')),
    sizeBytes: gauge('sizeBytes'),
    inUseBytes: gauge('inUseBytes'),
    // A negative quota means that there is none.
    quotaBytes: quotaBytes !== undefined && quotaBytes > 0 ? quotaBytes : undefined,
    impossibleGauges,
    counts: {
      calls: toCallCounts({
        started: samples('startedCalls'),
        received: samples('receivedMessages'),
      }),
      sentBytes: value('sentBytes'),
      receivedBytes: value('receivedBytes'),
      watchEvents: value('watchEvents'),
      snapshotChunks: countSnapshots('sentMessages'),
      revisions: revision,
      entries: value('appliedIndex'),
      lateHeartbeats: value('lateHeartbeats'),
      slowRequests: value('slowRequests'),
      writes: add(value('puts'), value('deletions')),
      leaderChanges: value('leaderChanges'),
      failedProposals: value('failedProposals'),
      endedLeases: value('endedLeases'),
      applies: toHistogramsBy('op', samples('applies')),
      fsync: toHistogram(samples('fsync')),
      commit: toHistogram(samples('commit')),
    },
    roundTrips: toHistogramsBy('To', samples('roundTrips')),
  }
}

/** The start time that Linux reports can move by a second while the process runs. */
const startTimeJitterMs = 1500

/**
 * Returns what a member did between two samples, or undefined if it was restarted in between. A
 * restart resets the counters, and a starting member counts the writes that it replays.
 */
export function countsBetween(
  earlier: MemberMetrics,
  later: MemberMetrics,
): MemberCounts | undefined {
  if (Math.abs(subtract(later.startTime, earlier.startTime) ?? 0) > startTimeJitterMs) {
    return undefined
  }
  const counts = combineCounts(later.counts, earlier.counts, subtract, subtractHistogram)
  const { fsync, commit, applies, calls, ...counters } = counts
  const increases = [
    ...Object.values(counters),
    ...(calls?.values() ?? []),
    observationCount(fsync),
    observationCount(commit),
  ]
  return increases.some((increase) => increase !== undefined && increase < 0) ? undefined : counts
}

export const addCounts = (a: MemberCounts, b: MemberCounts): MemberCounts =>
  combineCounts(a, b, add, addHistograms)

type Operation = (a: number | undefined, b: number | undefined) => number | undefined

const add: Operation = (a, b) => (a === undefined || b === undefined ? undefined : a + b)
const subtract: Operation = (a, b) => (a === undefined || b === undefined ? undefined : a - b)

const combineCounts = (
  a: MemberCounts,
  b: MemberCounts,
  combine: Operation,
  combineHistograms: (a: Histogram, b: Histogram) => Histogram,
): MemberCounts => ({
  calls: combineCalls(a.calls, b.calls, combine),
  sentBytes: combine(a.sentBytes, b.sentBytes),
  receivedBytes: combine(a.receivedBytes, b.receivedBytes),
  watchEvents: combine(a.watchEvents, b.watchEvents),
  snapshotChunks: combine(a.snapshotChunks, b.snapshotChunks),
  entries: combine(a.entries, b.entries),
  revisions: combine(a.revisions, b.revisions),
  lateHeartbeats: combine(a.lateHeartbeats, b.lateHeartbeats),
  slowRequests: combine(a.slowRequests, b.slowRequests),
  writes: combine(a.writes, b.writes),
  leaderChanges: combine(a.leaderChanges, b.leaderChanges),
  failedProposals: combine(a.failedProposals, b.failedProposals),
  endedLeases: combine(a.endedLeases, b.endedLeases),
  applies: new Map(
    [...new Set([...a.applies.keys(), ...b.applies.keys()])].map((operation) => [
      operation,
      combineHistograms(a.applies.get(operation) ?? [], b.applies.get(operation) ?? []),
    ]),
  ),
  fsync: combineHistograms(a.fsync, b.fsync),
  commit: combineHistograms(a.commit, b.commit),
})
