// member.ts: the figures that a member can tell when it is asked: its place in the cluster,
// its log, its store, its process. What is counted as it happens stands where it happens.

import { readdirSync, readFileSync } from 'node:fs'
import { AlarmType } from '../../protocol/etcd/gen/rpc.js'
import { etcdVersion } from '../../protocol/etcd/version.js'
import { openFilesMax } from '../../protocol/grpc/server/connection-room.js'
import { memberHex } from '../../storage/schema.js'
import { defaultQuotaBytes } from '../config.js'
import type { ServiceParts } from '../rpc/parts.js'
import type { Metrics, Sample } from './registry.js'

export function registerMember(metrics: Metrics, parts: ServiceParts): void {
  registerServer(metrics, parts)
  registerTroubles(metrics, parts)
  registerStore(metrics, parts)
  registerProcess(metrics, parts)
  registerFigures(metrics, parts)
}

function registerServer(metrics: Metrics, parts: ServiceParts): void {
  const { node, proposer, membership, alarms, memberId, config } = parts
  metrics.read({
    etcd_server_has_leader: () => Number(node.leader !== 0n),
    etcd_server_is_leader: () => Number(node.isLeader),
    etcd_server_is_learner: () => Number(parts.isLearner()),
    etcd_server_leader_changes_seen_total: () => Math.max(node.leadersSeen - 1, 0),
    etcd_server_proposals_committed_total: () => node.status().commit,
    etcd_server_proposals_applied_total: () => node.applied,
    etcd_server_proposals_pending: () => proposer.pendingCount,
    etcd_server_proposals_failed_total: () => proposer.failedCount,
    etcd_server_quota_backend_bytes: () =>
      config.quotaBackendBytes === 0 ? defaultQuotaBytes : config.quotaBackendBytes,
    etcd_server_id: () => [[{ server_id: memberHex(memberId) }, 1]],
    etcd_server_version: () => [[{ server_version: etcdVersion }, 1]],
    etcd_cluster_version: () => [
      [{ cluster_version: minorVersion(membership.agreedVersion ?? etcdVersion) }, 1],
    ],
    etcd_server_feature_enabled: () =>
      Object.entries(features).map(([name, setting]): Sample => {
        return [{ name, stage: 'ALPHA' }, Number(config[setting])]
      }),
    etcd_debugging_server_alarms: () =>
      alarms.list().map(({ memberId: id, alarm }): Sample => {
        const type = alarm === AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE'
        return [{ server_id: memberHex(id), alarm_type: type }, 1]
      }),
  })
}

/** Gates of etcd that stand for something here. */
const features = {
  CompactHashCheck: 'compactHashCheck',
  InitialCorruptCheck: 'initialCorruptCheck',
  LeaseCheckpoint: 'leaseCheckpoint',
  LeaseCheckpointPersist: 'leaseCheckpointPersist',
} as const

/** 3.7.0 → 3.7 */
const minorVersion = (version: string): string => version.replace(/^(\d+\.\d+)\..*$/, '$1')

/** What goes wrong between members, and who they are. */
function registerTroubles(metrics: Metrics, parts: ServiceParts): void {
  const { node, membership, memberId, figures } = parts
  metrics.read({
    etcd_server_slow_read_indexes_total: () => node.readFigures.slow,
    etcd_server_read_indexes_failed_total: () => node.readFigures.failed,
    etcd_server_heartbeat_send_failures_total: () => figures.lateHeartbeats.count,
    etcd_network_known_peers: () => {
      return membership.list().map(({ id }): Sample => {
        return [{ Local: memberHex(memberId), Remote: memberHex(id) }, 1]
      })
    },
  })
}

function registerStore(metrics: Metrics, parts: ServiceParts): void {
  const { store, hub, size, auth } = parts
  metrics.read({
    etcd_mvcc_db_total_size_in_bytes: () => size.allocatedBytes,
    etcd_mvcc_db_total_size_in_use_in_bytes: () => size.inUseBytes,
    etcd_debugging_mvcc_keys_total: () => store.keyCount,
    etcd_debugging_mvcc_current_revision: () => store.revision,
    etcd_debugging_mvcc_compact_revision: () => store.compactRevision,
    etcd_debugging_mvcc_total_put_size_in_bytes: () => store.bytes,
    etcd_debugging_auth_revision: () => auth.revision,
    etcd_debugging_mvcc_watcher_total: () => hub.watcherCount,
    etcd_debugging_mvcc_slow_watcher_total: () => hub.unsyncedCount,
    etcd_debugging_mvcc_pending_events_total: () => hub.pendingEventCount,
  })
  const changes = { put: 0, delete: 0 }
  store.onChange((changed) => {
    for (const { tombstone } of changed) changes[tombstone ? 'delete' : 'put']++
  })
  metrics.read({
    etcd_mvcc_put_total: () => changes.put,
    etcd_mvcc_delete_total: () => changes.delete,
  })
}

function registerFigures(metrics: Metrics, { figures }: ServiceParts): void {
  metrics.read({
    etcd_server_snapshot_apply_in_progress_total: () => figures.snapshotsBeingApplied,
    etcd_debugging_mvcc_db_compaction_last: () => figures.lastCompactionSeconds,
    etcd_server_slow_apply_total: () => figures.slowApplies.value,
    etcd_debugging_lease_granted_total: () => figures.leasesGranted.value,
    etcd_debugging_lease_revoked_total: () => figures.leasesRevoked.value,
    etcd_debugging_server_lease_expired_total: () => figures.leasesExpired.value,
    etcd_debugging_lease_ttl_total: () => figures.leaseTtlSeconds,
    etcd_debugging_mvcc_events_total: () => figures.watchEvents.value,
    etcd_debugging_mvcc_db_compaction_keys_total: () => figures.compactedRecords.value,
    etcd_debugging_mvcc_db_compaction_total_duration_milliseconds: () => figures.compactionMs,
    etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds: () => figures.compactionSliceMs,
    etcd_disk_backend_commit_duration_seconds: () => figures.databaseSaves,
    etcd_debugging_snap_save_total_duration_seconds: () => figures.snapFileSaves,
    etcd_snap_db_save_total_duration_seconds: () => figures.databasesReceived,
    etcd_server_apply_duration_seconds: function* () {
      for (const [op, { success, failure }] of figures.applies) {
        yield [{ version: 'v3', op, success: 'true' }, success]
        if (failure.count > 0) yield [{ version: 'v3', op, success: 'false' }, failure]
      }
    },
  })
}

function registerProcess(metrics: Metrics, { clock }: ServiceParts): void {
  const startedSeconds = clock.wall() / 1000 - process.uptime()
  metrics.read({
    process_resident_memory_bytes: () => process.memoryUsage.rss(),
    process_start_time_seconds: () => startedSeconds,
    process_cpu_seconds_total: () => {
      const { user, system } = process.cpuUsage()
      return (user + system) / 1e6
    },
    process_virtual_memory_bytes: one(virtualBytes),
    process_virtual_memory_max_bytes: one(virtualBytesMax),
    process_open_fds: one(openFiles),
    process_max_fds: one(openFilesMax),
    os_fd_used: one(openFiles),
    os_fd_limit: one(openFilesMax),
    process_network_receive_bytes_total: one(octets('In')),
    process_network_transmit_bytes_total: one(octets('Out')),
  })
}

/** A system that cannot tell has no sample. */
function one(look: () => number | undefined): () => Iterable<Sample> {
  return () => {
    const value = look()
    return value === undefined ? [] : [[{}, value]]
  }
}

function openFiles(): number | undefined {
  try {
    return readdirSync('/proc/self/fd').length
  } catch {
    return undefined
  }
}

function virtualBytes(): number | undefined {
  const [, kib] = /^VmSize:\s+(\d+) kB/m.exec(procFile('status')) ?? []
  return kib === undefined ? undefined : Number(kib) * 1024
}

/** Of the network namespace: a line of names, and below it one of values. */
function octets(way: 'In' | 'Out'): () => number | undefined {
  return () => {
    const [names = [], values = []] = procFile('net/netstat')
      .split('\n')
      .filter((line) => line.startsWith('IpExt:'))
      .map((line) => line.split(' '))
    const value = values[names.indexOf(`${way}Octets`)]
    return value === undefined ? undefined : Number(value)
  }
}

/** As Go has it, a process without a limit has the largest that 64 bits can say. */
function virtualBytesMax(): number | undefined {
  const [, soft] = /^Max address space\s+(\S+)/m.exec(procFile('limits')) ?? []
  if (soft === undefined) return undefined
  return soft === 'unlimited' ? 2 ** 64 : Number(soft)
}

/** Of this process; empty where there is no such file. */
function procFile(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, 'utf8')
  } catch {
    return ''
  }
}
