// background.ts: what a member does by itself, by the clock.

import type { Clock, Timer } from '../platform/clock.js'
import type { Log } from '../platform/log.js'
import { LeaseCheckpointRequest } from '../protocol/etcd/gen/raft_internal.js'
import * as rpc from '../protocol/etcd/gen/rpc.js'
import type { LeaseCheckpoint, Lessor } from '../storage/lease/lessor.js'
import type { WatchHub } from '../storage/mvcc/watch-hub.js'
import type { Outcome } from './apply.js'
import { startAutoCompaction } from './compactor.js'
import { CompactionCheck, corruptionCheckDeps, runPeriodicCorruptionCheck } from './corruption.js'
import { type Proposer, requestField } from './proposer.js'
import type { ServiceDeps } from './rpc/service-deps.js'
import type { RequestWait } from './wait.js'

export interface Cancellable {
  cancel(): void
}

interface BackgroundDeps extends ServiceDeps {
  wait: RequestWait<Outcome>
  /** Why a request with this deadline was not answered. */
  timeoutReason(deadlineMs: number): Error
  versions: Cancellable
}

/** How often requests that nobody answered are given up. */
const expireIntervalMs = 500
/** As etcd: how often watchers that are behind are told of what they missed. */
const watcherSyncIntervalMs = 100
/** As etcd: how often the leader looks after leases. */
const leaseCheckIntervalMs = 500

export function startBackground(deps: BackgroundDeps): readonly Cancellable[] {
  const { clock, wait, config, node, store, hub, leaderless, versions } = deps
  const timers = [
    clock.every(expireIntervalMs, () => wait.expire(clock.now(), deps.timeoutReason)),
    clock.every(config.electionTimeoutMs, () => leaderless.check(node.leader !== 0n)),
    startWatcherSync(hub, clock),
    versions,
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

/** The leader compares data, each way as often as it was told to. */
function startCorruptionChecks(deps: BackgroundDeps): (Timer | undefined)[] {
  const { config, node, store } = deps
  const checkDeps = {
    ...corruptionCheckDeps(deps),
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

/** One after the other, and only while this member leads; 0 is never. */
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

/** Goes on while watchers are behind, with a turn for others after each round. */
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

/** As etcd: how many leases the leader takes on at a time. */
const leasesPerCheck = 500
const concurrentRevocationsMax = 16

/**
 * Ends leases whose time is over. Only the leader's clock counts, and even the leader only
 * proposes: a lease is gone when its revocation comes out of the log.
 */
function startLeaseExpiry(deps: ServiceDeps): Timer {
  const { lessor, auth, proposer, node, clock, log, stats } = deps
  /** Proposed and not yet gone, so that a slow log is not asked twice. */
  const pending = new Set<bigint>()
  const revoke = async (id: bigint) => {
    pending.add(id)
    try {
      const revocation = rpc.LeaseRevokeRequest.encode({ ID: id.toString() })
      // Not as one that was a leader: the next one has given the lease more time.
      await proposer.propose(requestField.leaseRevoke, revocation.finish(), {
        identity: auth.rootIdentity,
        asLeader: true,
      })
      stats.leasesExpired.add()
    } catch (error) {
      log.warn('failed to revoke lease', { 'lease-id': id.toString(16), error: String(error) })
    } finally {
      pending.delete(id)
    }
  }
  return clock.every(leaseCheckIntervalMs, () => {
    // Each proposal would be refused, and logged.
    if (node.isDiskFull) return
    const freeSlots = concurrentRevocationsMax - pending.size
    const expiredIds = lessor.takeExpired(leasesPerCheck).filter((id) => !pending.has(id))
    const queue = expiredIds.values()
    for (let worker = 0; worker < freeSlots; worker++) void runRevocationWorker(queue, revoke)
  })
}

/** Takes one id after the other from a queue shared with its fellows; revoke() never throws. */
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
 * Has the log say how much time long leases have left, so that a new leader, or a member that comes
 * back, goes on from there instead of giving them all of it again. As in etcd this is done only
 * where it is asked for: it costs an entry of the log now and then.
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

/** Resolves when they are applied here. @throws EtcdError as Proposer.propose() */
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
  // Not as one that was a leader: the next one keeps its own time.
  await proposer.propose(requestField.leaseCheckpoint, request.finish(), { asLeader: true })
}
