// background.ts: what a member does by itself, by the clock.

import type { Clock, Timer } from '../platform/clock.js'
import type { Log } from '../platform/log.js'
import { LeaseCheckpointRequest } from '../protocol/etcd/gen/raft_internal.js'
import * as rpc from '../protocol/etcd/gen/rpc.js'
import type { LeaseCheckpoint, Lessor } from '../storage/lease/lessor.js'
import type { WatchHub } from '../storage/mvcc/watch-hub.js'
import type { Outcome } from './apply.js'
import { autoCompact } from './compactor.js'
import { CompactionCheck, checkPeriodically, corruptionParts } from './corruption.js'
import { type Proposer, requestField } from './proposer.js'
import type { ServiceParts } from './rpc/parts.js'
import type { Wait } from './wait.js'

export interface Cancellable {
  cancel(): void
}

interface BackgroundParts extends ServiceParts {
  wait: Wait<Outcome>
  /** Why a request with this deadline was not answered. */
  timeoutReason(deadlineMs: number): Error
  versions: Cancellable
}

/** How often requests that nobody answered are given up. */
const expireIntervalMs = 500
/** As etcd: how often watchers that are behind are told of what they missed. */
const watcherSyncMs = 100
/** As etcd: how often the leader looks after leases. */
const leaseCheckMs = 500

export function startBackground(parts: BackgroundParts): readonly Cancellable[] {
  const { clock, wait, config, node, store, hub, leaderless, versions } = parts
  const timers = [
    clock.every(expireIntervalMs, () => wait.expire(clock.now(), parts.timeoutReason)),
    clock.every(config.electionTimeoutMs, () => leaderless.look(node.leader !== 0n)),
    syncRegularly(hub, clock),
    versions,
    revokeExpired(parts),
    config.leaseCheckpoint ? checkpointLeases(parts) : undefined,
    autoCompact(config, {
      ...parts,
      revision: () => store.revision,
      isLeader: () => node.isLeader,
      compact: (revision) => compact(parts, revision),
    }),
    ...startChecks(parts),
  ]
  return timers.filter((timer) => timer !== undefined)
}

/** The leader compares data, each way as often as it was told to. */
function startChecks(parts: BackgroundParts): (Timer | undefined)[] {
  const { config, node, store } = parts
  const check = {
    ...corruptionParts(parts),
    linearizable: () => node.linearizable(),
    alarm: (id: bigint) => raiseCorrupt(parts, id),
  }
  const compactions = new CompactionCheck({
    ...check,
    compactionHashes: () => store.compactionHashes(),
  })
  const compactionMs = config.compactHashCheck ? config.compactHashCheckTimeMs : 0
  return [
    leadRegularly(parts, config.corruptCheckTimeMs, () => checkPeriodically(check)),
    leadRegularly(parts, compactionMs, () => compactions.run()),
  ]
}

/** One after the other, and only while this member leads; 0 is never. */
function leadRegularly(
  { clock, node, log }: BackgroundParts,
  intervalMs: number,
  work: () => Promise<void>,
): Timer | undefined {
  if (intervalMs <= 0) return undefined
  let isWorking = false
  return clock.every(intervalMs, () => {
    if (isWorking || !node.isLeader) return
    isWorking = true
    work()
      .catch((error: Error) => log.warn('failed to check hash KV', { error: error.message }))
      .finally(() => {
        isWorking = false
      })
  })
}

/** Goes on while watchers are behind, with a turn for others after each round. */
function syncRegularly(hub: WatchHub, clock: Clock): Cancellable {
  let next: Timer | undefined
  let isCancelled = false
  const soon = () => {
    if (isCancelled) return
    next ??= clock.after(0, () => {
      next = undefined
      if (hub.sync()) soon()
    })
  }
  hub.onBehind(soon)
  const ticker = clock.every(watcherSyncMs, soon)
  return {
    cancel() {
      isCancelled = true
      ticker.cancel()
      next?.cancel()
    },
  }
}

function compact({ proposer }: BackgroundParts, revision: number): Promise<unknown> {
  const request = rpc.CompactionRequest.encode({ revision: String(revision), physical: false })
  return proposer.propose(requestField.compaction, request.finish())
}

function raiseCorrupt({ proposer }: BackgroundParts, id: bigint): Promise<unknown> {
  const request = rpc.AlarmRequest.encode({
    action: rpc.AlarmRequest_AlarmAction.ACTIVATE,
    memberID: id.toString(),
    alarm: rpc.AlarmType.CORRUPT,
  })
  return proposer.propose(requestField.alarm, request.finish())
}

/** As etcd: how many leases the leader takes on at a time. */
const leasesPerCheck = 500
const revocationsAtOnce = 16

/**
 * Ends leases whose time is over. Only the leader's clock counts, and even the leader only
 * proposes: a lease is gone when its revocation comes out of the log.
 */
function revokeExpired(parts: ServiceParts): Timer {
  const { lessor, auth, proposer, node, clock, log, figures } = parts
  /** Proposed and not yet gone, so that a slow log is not asked twice. */
  const pending = new Set<bigint>()
  const revoke = async (id: bigint) => {
    pending.add(id)
    try {
      const revocation = rpc.LeaseRevokeRequest.encode({ ID: id.toString() })
      // Not as one that was a leader: the next one has given the lease more time.
      const terms = { who: auth.rootIdentity, asLeader: true }
      await proposer.propose(requestField.leaseRevoke, revocation.finish(), terms)
      figures.leasesExpired.add()
    } catch (error) {
      log.warn('failed to revoke lease', { 'lease-id': id.toString(16), error: String(error) })
    } finally {
      pending.delete(id)
    }
  }
  return clock.every(leaseCheckMs, () => {
    // Each proposal would be refused, and logged.
    if (node.isDiskFull) return
    const room = revocationsAtOnce - pending.size
    const due = lessor.expired(leasesPerCheck).filter((id) => !pending.has(id))
    const queue = due.values()
    for (let worker = 0; worker < room; worker++) void work(queue, revoke)
  })
}

/** Takes one id after the other from a queue shared with its fellows; revoke() never throws. */
async function work(queue: Iterator<bigint>, revoke: (id: bigint) => Promise<void>): Promise<void> {
  for (let next = queue.next(); !next.done; next = queue.next()) await revoke(next.value)
}

interface CheckpointParts {
  lessor: Pick<Lessor, 'dueCheckpoints'>
  proposer: Pick<Proposer, 'propose'>
  clock: Pick<Clock, 'every'>
  log: Log
}

/**
 * Has the log say how much time long leases have left, so that a new leader, or a member that comes
 * back, goes on from there instead of giving them all of it again. As in etcd this is done only
 * where it is asked for: it costs an entry of the log now and then.
 */
export function checkpointLeases(parts: CheckpointParts): Timer {
  let isUnderWay = false
  const writeDue = async () => {
    if (isUnderWay) return
    isUnderWay = true
    try {
      for (;;) {
        const due = parts.lessor.dueCheckpoints()
        if (due.length === 0) return
        await writeCheckpoints(parts, due)
      }
    } catch (error) {
      parts.log.warn('failed to checkpoint leases', { error: String(error) })
    } finally {
      isUnderWay = false
    }
  }
  return parts.clock.every(leaseCheckMs, () => void writeDue())
}

/** Resolves when they are applied here. @throws EtcdError as Proposer.propose() */
export async function writeCheckpoints(
  { proposer }: Pick<CheckpointParts, 'proposer'>,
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
