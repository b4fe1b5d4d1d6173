// This module starts the periodic tasks of a member: request timeouts, detection of a missing
// leader, watcher synchronization, lease expiry, lease checkpoints, auto-compaction, corruption
// checks, and the check of the data directory.

import type { Log } from '../platform/log.js'
import type { Clock, Timer } from '../platform/time/clock.js'
import { LeaseCheckpointRequest } from '../protocol/etcd/gen/raft_internal.js'
import * as rpc from '../protocol/etcd/gen/rpc.js'
import { hexId } from '../protocol/etcd/ids.js'
import { revokerIdentity } from '../storage/apply/permission.js'
import type { DirGuard } from '../storage/dir-guard.js'
import type { LeaseCheckpoint, Lessor } from '../storage/lease/lessor.js'
import type { WatchHub } from '../storage/mvcc/watch-hub.js'
import type { Outcome } from './apply.js'
import { startAutoCompaction } from './compactor.js'
import {
  CompactionCheck,
  createCorruptionCheckDeps,
  runPeriodicCorruptionCheck,
} from './corruption.js'
import { type Proposer, requestField } from './proposer.js'
import type { ServiceDeps } from './rpc/service-deps.js'
import type { RequestWait } from './wait.js'

export interface Cancellable {
  cancel(): void
}

interface BackgroundDeps extends ServiceDeps {
  wait: RequestWait<Outcome>
  /** Returns the error that explains why a request with this deadline timed out. */
  timeoutReason(deadlineMs: number): Error
  /**
   * The `VersionMonitor`, which is already running and is cancelled together with the other tasks.
   */
  versions: Cancellable
  guard: DirGuard | undefined
}

/** How often pending requests are checked for an expired deadline. */
const expireIntervalMs = 500
/** How often unsynced watchers are sent the events that they missed, as in etcd. */
const watcherSyncIntervalMs = 100
/** How often the leader checks for expired leases and due lease checkpoints, as in etcd. */
const leaseCheckIntervalMs = 500
/** How often the member checks that its data directory is still its own. */
const dataDirCheckIntervalMs = 1_000

/** Starts all periodic tasks, and returns the handles that cancel them. */
export function startBackgroundTasks(deps: BackgroundDeps): readonly Cancellable[] {
  const { clock, wait, config, node, store, hub, leaderless, versions, guard } = deps
  const timers = [
    clock.every(expireIntervalMs, () => wait.expire(clock.now(), deps.timeoutReason)),
    clock.every(config.electionTimeoutMs, () => leaderless.check(node.hasLeader)),
    startWatcherSync(hub, clock),
    versions,
    guard && clock.every(dataDirCheckIntervalMs, () => void guard.poll()),
    startLeaseExpiry(deps),
    config.leaseCheckpoint ? startLeaseCheckpoints(deps) : undefined,
    startAutoCompaction(config, {
      ...deps,
      revision: () => store.revision,
      isLeader: () => node.isLeader,
      compact: (revision) => compact(deps, revision),
    }),
    ...startCorruptionChecks(deps),
  ]
  return timers.filter((timer) => timer !== undefined)
}

/**
 * Starts the periodic corruption check and the compaction hash check, each at its configured
 * interval. Only the leader runs them.
 */
function startCorruptionChecks(deps: BackgroundDeps): (Timer | undefined)[] {
  const { config, node, store } = deps
  const checkDeps = {
    ...createCorruptionCheckDeps(deps),
    linearizable: () => node.linearizable(),
    alarm: (id: bigint) => raiseCorruptAlarm(deps, id),
  }
  const compactionCheck = new CompactionCheck({
    ...checkDeps,
    compactionHashes: () => store.compactionHashes(),
  })
  const compactionCheckIntervalMs = config.compactHashCheck ? config.compactHashCheckTimeMs : 0
  return [
    runPeriodicallyAsLeader(deps, config.corruptCheckTimeMs, () =>
      runPeriodicCorruptionCheck(checkDeps),
    ),
    runPeriodicallyAsLeader(deps, compactionCheckIntervalMs, () => compactionCheck.run()),
  ]
}

/**
 * Runs `task` at every interval while this member is the leader. Runs never overlap. An interval of
 * 0 disables the task.
 */
function runPeriodicallyAsLeader(
  { clock, node, log }: BackgroundDeps,
  intervalMs: number,
  task: () => Promise<void>,
): Timer | undefined {
  if (intervalMs <= 0) return undefined
  let isRunning = false
  return clock.every(intervalMs, () => {
    if (isRunning || !node.isLeader) return
    isRunning = true
    task()
      .catch((error: Error) => log.warn('failed to check hash KV', { error: error.message }))
      .finally(() => {
        isRunning = false
      })
  })
}

/**
 * Syncs watchers periodically and whenever one falls behind. It repeats while any watcher is
 * behind, yielding to the event loop after each round.
 */
function startWatcherSync(hub: WatchHub, clock: Clock): Cancellable {
  let syncTimer: Timer | undefined
  let isCancelled = false
  const scheduleSync = () => {
    if (isCancelled) return
    syncTimer ??= clock.after(0, () => {
      syncTimer = undefined
      if (hub.sync()) scheduleSync()
    })
  }
  hub.onSyncNeeded(scheduleSync)
  const ticker = clock.every(watcherSyncIntervalMs, scheduleSync)
  return {
    cancel() {
      isCancelled = true
      ticker.cancel()
      syncTimer?.cancel()
    },
  }
}

function compact({ proposer }: BackgroundDeps, revision: number): Promise<unknown> {
  const request = rpc.CompactionRequest.encode({ revision: String(revision), physical: false })
  return proposer.propose(requestField.compaction, request.finish())
}

function raiseCorruptAlarm({ proposer }: BackgroundDeps, id: bigint): Promise<unknown> {
  const request = rpc.AlarmRequest.encode({
    action: rpc.AlarmRequest_AlarmAction.ACTIVATE,
    memberID: id.toString(),
    alarm: rpc.AlarmType.CORRUPT,
  })
  return proposer.propose(requestField.alarm, request.finish())
}

/** The maximum number of expired leases that the leader handles in one check, as in etcd. */
const leasesPerCheckMax = 500
const concurrentRevocationsMax = 16

/**
 * Periodically revokes expired leases. Only the leader's clock decides when a lease expires. The
 * leader then proposes the revocation, and the lease is gone once that entry is applied.
 */
function startLeaseExpiry(deps: ServiceDeps): Timer {
  const { lessor, auth, proposer, node, clock, log, stats } = deps
  /**
   * The leases whose revocation is in flight, so that it is not proposed twice when the log is
   * slow.
   */
  const pending = new Set<bigint>()
  const revoke = async (id: bigint) => {
    pending.add(id)
    try {
      const revocation = rpc.LeaseRevokeRequest.encode({ ID: id.toString() })
      // `asLeader` keeps a former leader from forwarding this proposal. A new leader extends all
      // leases when it is elected, so the lease no longer counts as expired.
      await proposer.propose(requestField.leaseRevoke, revocation.finish(), {
        identity: revokerIdentity(auth, auth.rootIdentity),
        asLeader: true,
      })
      stats.leasesExpired.add()
    } catch (error) {
      log.warn('failed to revoke lease', { 'lease-id': hexId(id), error: String(error) })
    } finally {
      pending.delete(id)
    }
  }
  return clock.every(leaseCheckIntervalMs, () => {
    // While the disk is full, every proposal would be rejected and would log a warning.
    if (node.isDiskFull) return
    const freeSlots = concurrentRevocationsMax - pending.size
    const expiredIds = lessor.takeExpired(leasesPerCheckMax).filter((id) => !pending.has(id))
    const queue = expiredIds.values()
    for (let worker = 0; worker < freeSlots; worker++) void runRevocationWorker(queue, revoke)
  })
}

/**
 * Revokes leases one at a time from a queue that is shared with the other workers. `revoke` never
 * throws.
 */
async function runRevocationWorker(
  queue: Iterator<bigint>,
  revoke: (id: bigint) => Promise<void>,
): Promise<void> {
  for (let next = queue.next(); !next.done; next = queue.next()) await revoke(next.value)
}

interface LeaseCheckpointDeps {
  lessor: Pick<Lessor, 'takeDueCheckpoints'>
  proposer: Pick<Proposer, 'propose'>
  clock: Pick<Clock, 'every'>
  log: Log
}

/**
 * Periodically writes the remaining TTL of long leases to the Raft log, so that a new leader or a
 * restarted member resumes from that value instead of the full TTL. As in etcd, the feature must be
 * enabled explicitly, because it costs an occasional log entry.
 */
export function startLeaseCheckpoints(deps: LeaseCheckpointDeps): Timer {
  let isRunning = false
  const writeDueCheckpoints = async () => {
    if (isRunning) return
    isRunning = true
    try {
      for (;;) {
        const dueCheckpoints = deps.lessor.takeDueCheckpoints()
        if (dueCheckpoints.length === 0) return
        await writeLeaseCheckpoints(deps, dueCheckpoints)
      }
    } catch (error) {
      deps.log.warn('failed to checkpoint leases', { error: String(error) })
    } finally {
      isRunning = false
    }
  }
  return deps.clock.every(leaseCheckIntervalMs, () => void writeDueCheckpoints())
}

/**
 * Proposes lease checkpoints and resolves when this member has applied them.
 * @throws EtcdError as `Proposer.propose` does
 */
export async function writeLeaseCheckpoints(
  { proposer }: Pick<LeaseCheckpointDeps, 'proposer'>,
  checkpoints: readonly LeaseCheckpoint[],
): Promise<void> {
  const request = LeaseCheckpointRequest.encode({
    checkpoints: checkpoints.map(({ id, remainingTtlSeconds }) => ({
      ID: id.toString(),
      remaining_TTL: remainingTtlSeconds.toString(),
    })),
  })
  // `asLeader` keeps a former leader from forwarding this proposal, because the new leader tracks
  // lease expiry itself.
  await proposer.propose(requestField.leaseCheckpoint, request.finish(), { asLeader: true })
}
