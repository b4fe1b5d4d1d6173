// This module registers the Prometheus metrics for a member's cluster role, log, store and process.
// Each value is read when the metrics are scraped; event counters are updated where the events
// occur.

import { readdirSync, readFileSync } from 'node:fs'
import { readOpenFileLimit } from '../../platform/process/open-file-limit.js'
import { AlarmType } from '../../protocol/etcd/gen/rpc.js'
import { hexId } from '../../protocol/etcd/ids.js'
import { etcdVersion } from '../../protocol/etcd/version.js'
import { majorMinor } from '../../protocol/etcd/version-numbers.js'
import { defaultQuotaBytes } from '../config.js'
import type { ServiceDeps } from '../rpc/service-deps.js'
import type { MetricsRegistry, Sample } from './registry.js'

export function registerMemberMetrics(metrics: MetricsRegistry, deps: ServiceDeps): void {
  registerServer(metrics, deps)
  registerClusterHealth(metrics, deps)
  registerStore(metrics, deps)
  registerProcess(metrics, deps)
  registerStats(metrics, deps)
}

function registerServer(metrics: MetricsRegistry, deps: ServiceDeps): void {
  const { node, proposer, membership, alarms, memberId, config } = deps
  metrics.register({
    etcd_server_has_leader: () => Number(node.leader !== 0n),
    etcd_server_is_leader: () => Number(node.isLeader),
    etcd_server_is_learner: () => Number(deps.isLearner()),
    etcd_server_leader_changes_seen_total: () => Math.max(node.leaderChangeCount - 1, 0),
    etcd_server_proposals_committed_total: () => node.status().commit,
    etcd_server_proposals_applied_total: () => node.appliedIndex,
    etcd_server_proposals_pending: () => proposer.pendingCount,
    etcd_server_proposals_failed_total: () => proposer.timedOutCount,
    etcd_server_quota_backend_bytes: () =>
      config.quotaBackendBytes === 0 ? defaultQuotaBytes : config.quotaBackendBytes,
    etcd_server_id: () => [[{ server_id: hexId(memberId) }, 1]],
    etcd_server_version: () => [[{ server_version: etcdVersion }, 1]],
    etcd_cluster_version: () => [
      [{ cluster_version: majorMinor(membership.agreedVersion ?? etcdVersion) }, 1],
    ],
    etcd_server_feature_enabled: () =>
      Object.entries(featureGates).map(([name, setting]): Sample => {
        return [{ name, stage: 'ALPHA' }, Number(config[setting])]
      }),
    etcd_debugging_server_alarms: () =>
      alarms.list().map(({ memberId: id, alarm }): Sample => {
        const type = alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE'
        return [{ server_id: hexId(id), alarm_type: type }, 1]
      }),
  })
}

/** The etcd feature gates that have an equivalent here, mapped to their `ServerConfig` settings. */
const featureGates = {
  CompactHashCheck: 'compactHashCheck',
  InitialCorruptCheck: 'initialCorruptCheck',
  LeaseCheckpoint: 'leaseCheckpoint',
  LeaseCheckpointPersist: 'leaseCheckpointPersist',
} as const

/** Registers the metrics for failed or slow read indexes, late heartbeats and known peers. */
function registerClusterHealth(metrics: MetricsRegistry, deps: ServiceDeps): void {
  const { node, membership, memberId, stats } = deps
  metrics.register({
    etcd_server_slow_read_indexes_total: () => node.readStats.slow,
    etcd_server_read_indexes_failed_total: () => node.readStats.failed,
    etcd_server_heartbeat_send_failures_total: () => stats.lateHeartbeats.count,
    etcd_network_known_peers: () => {
      return membership.list().map(({ id }): Sample => {
        return [{ Local: hexId(memberId), Remote: hexId(id) }, 1]
      })
    },
  })
}

function registerStore(metrics: MetricsRegistry, deps: ServiceDeps): void {
  const { store, hub, size, auth } = deps
  metrics.register({
    etcd_mvcc_db_total_size_in_bytes: () => size.allocatedBytes,
    etcd_mvcc_db_total_size_in_use_in_bytes: () => size.inUseBytes,
    etcd_debugging_mvcc_keys_total: () => store.keyCount,
    etcd_debugging_mvcc_current_revision: () => store.revision,
    etcd_debugging_mvcc_compact_revision: () => store.compactRevision,
    etcd_debugging_mvcc_total_put_size_in_bytes: () => store.sizeBytes,
    etcd_debugging_auth_revision: () => auth.revision,
    etcd_debugging_mvcc_watcher_total: () => hub.watcherCount,
    etcd_debugging_mvcc_slow_watcher_total: () => hub.unsyncedCount,
    etcd_debugging_mvcc_pending_events_total: () => hub.pendingEventCount,
  })
  const changeCounts = { put: 0, delete: 0 }
  store.onChange((changedRecords) => {
    for (const { tombstone } of changedRecords) changeCounts[tombstone ? 'delete' : 'put']++
  })
  metrics.register({
    etcd_mvcc_put_total: () => changeCounts.put,
    etcd_mvcc_delete_total: () => changeCounts.delete,
  })
}

function registerStats(metrics: MetricsRegistry, { stats }: ServiceDeps): void {
  metrics.register({
    etcd_server_snapshot_apply_in_progress_total: () => stats.snapshotsBeingApplied,
    etcd_debugging_mvcc_db_compaction_last: () => stats.lastCompactionSeconds,
    etcd_server_slow_apply_total: () => stats.slowApplies.value,
    etcd_debugging_lease_granted_total: () => stats.leasesGranted.value,
    etcd_debugging_lease_revoked_total: () => stats.leasesRevoked.value,
    etcd_debugging_server_lease_expired_total: () => stats.leasesExpired.value,
    etcd_debugging_lease_ttl_total: () => stats.leaseTtlSeconds,
    etcd_debugging_mvcc_events_total: () => stats.watchEvents.value,
    etcd_debugging_mvcc_db_compaction_keys_total: () => stats.compactedRecords.value,
    etcd_debugging_mvcc_db_compaction_total_duration_milliseconds: () => stats.compactionMs,
    etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds: () => stats.compactionSliceMs,
    etcd_disk_backend_commit_duration_seconds: () => stats.databaseSaves,
    etcd_debugging_snap_save_total_duration_seconds: () => stats.snapFileSaves,
    etcd_snap_db_save_total_duration_seconds: () => stats.databasesReceived,
    etcd_server_apply_duration_seconds: function* () {
      for (const [op, { success, failure }] of stats.applyDurations) {
        yield [{ version: 'v3', op, success: 'true' }, success]
        if (failure.count > 0) yield [{ version: 'v3', op, success: 'false' }, failure]
      }
    },
  })
}

function registerProcess(metrics: MetricsRegistry, { clock }: ServiceDeps): void {
  const startedSeconds = clock.wall() / 1000 - process.uptime()
  metrics.register({
    process_resident_memory_bytes: () => process.memoryUsage.rss(),
    process_start_time_seconds: () => startedSeconds,
    process_cpu_seconds_total: () => {
      const { user, system } = process.cpuUsage()
      return (user + system) / 1e6
    },
    process_virtual_memory_bytes: optionalSample(virtualBytes),
    process_virtual_memory_max_bytes: optionalSample(virtualBytesMax),
    process_open_fds: optionalSample(openFileCount),
    process_max_fds: optionalSample(readOpenFileLimit),
    os_fd_used: optionalSample(openFileCount),
    os_fd_limit: optionalSample(readOpenFileLimit),
    process_network_receive_bytes_total: optionalSample(networkBytesReader('In')),
    process_network_transmit_bytes_total: optionalSample(networkBytesReader('Out')),
  })
}

/**
 * Turns `readValue` into a collector that yields no sample if the value is unavailable on this
 * system.
 */
function optionalSample(readValue: () => number | undefined): () => Iterable<Sample> {
  return () => {
    const value = readValue()
    return value === undefined ? [] : [[{}, value]]
  }
}

function openFileCount(): number | undefined {
  try {
    return readdirSync('/proc/self/fd').length
  } catch {
    return undefined
  }
}

function virtualBytes(): number | undefined {
  const [, kib] = /^VmSize:\s+(\d+) kB/m.exec(readProcFile('status')) ?? []
  return kib === undefined ? undefined : Number(kib) * 1024
}

/**
 * Returns a reader for the bytes received or sent in this network namespace. In
 * /proc/self/net/netstat, the `IpExt:` section has a line of names followed by a line of values.
 */
function networkBytesReader(direction: 'In' | 'Out'): () => number | undefined {
  return () => {
    const [names = [], values = []] = readProcFile('net/netstat')
      .split('\n')
      .filter((line) => line.startsWith('IpExt:'))
      .map((line) => line.split(' '))
    const value = values[names.indexOf(`${direction}Octets`)]
    return value === undefined ? undefined : Number(value)
  }
}

/**
 * Returns the address space limit. As in Go, "unlimited" is reported as the largest 64-bit value.
 */
function virtualBytesMax(): number | undefined {
  const [, softLimit] = /^Max address space\s+(\S+)/m.exec(readProcFile('limits')) ?? []
  if (softLimit === undefined) return undefined
  return softLimit === 'unlimited' ? 2 ** 64 : Number(softLimit)
}

/** Reads a file in /proc/self. Returns '' if it cannot be read. */
function readProcFile(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, 'utf8')
  } catch {
    return ''
  }
}
