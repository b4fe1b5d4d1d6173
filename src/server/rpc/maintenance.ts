// This module implements the Maintenance service: the status of a member, alarms, defragmentation,
// hashes, snapshots, leadership transfer and downgrades.
import { DowngradeInfoSetRequest } from '../../protocol/etcd/gen/membership.js'
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { clusterVersion, etcdVersion } from '../../protocol/etcd/version.js'
import { addToMinor, compareVersions, majorMinor } from '../../protocol/etcd/version-numbers.js'
import type { ServerCall } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { crc32c } from '../../storage/crc32c.js'
import { metaKey } from '../../storage/schema.js'
import { defaultQuotaBytes } from '../config.js'
import { hashStore } from '../corruption.js'
import { firstVersionWithDowngrade } from '../membership/cluster-version.js'
import { requestField } from '../proposer.js'
import { isMemoryFull } from '../quota.js'
import { expectOutcome, type MethodTable, service, streaming, unary } from './handlers.js'
import { executeLoggedRead } from './logged-read.js'
import type { ServiceDeps } from './service-deps.js'
import { sendSnapshot } from './snapshot.js'

export function maintenanceService(deps: ServiceDeps): MethodTable {
  return service('etcdserverpb.Maintenance', {
    Status: unary(() => status(deps)),
    Alarm: unary((data, call) => alarm(deps, data, call)),
    Defragment: unary(() => defragment(deps)),
    Hash: unary(() => hash(deps)),
    HashKV: unary((data) => hashKv(deps, rpc.HashKVRequest.decode(data))),
    Snapshot: streaming((stream) => sendSnapshot(deps, stream)),
    MoveLeader: unary((data) => moveLeader(deps, data)),
    Downgrade: unary((data, call) => downgrade(deps, data, call)),
  })
}

function status(deps: ServiceDeps): Uint8Array {
  const { node, headers, store, size, config, alarms, isLearner, membership } = deps
  const { leader, commit, term } = node.status()
  const errors = [
    ...(node.isFenced ? ['dataDirLost' as const] : []),
    ...(deps.isDiskFull() ? ['diskFull' as const] : []),
    ...(leader === 0n ? ['noLeader' as const] : []),
    ...(isMemoryFull(deps) ? ['memoryFull' as const] : []),
  ].map((code) => new EtcdError(code).message)
  const alarmTexts = alarms.list().map(({ memberId: id, alarm: type }) => {
    return `memberID:${id} alarm:${type === rpc.AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE'}`
  })
  return rpc.StatusResponse.encode({
    header: headers.message(store.revision),
    version: etcdVersion,
    dbSize: String(size.allocatedBytes),
    leader: leader.toString(),
    raftIndex: String(commit),
    raftTerm: String(term),
    raftAppliedIndex: String(node.appliedIndex),
    errors: [...errors, ...alarmTexts],
    dbSizeInUse: String(size.inUseBytes),
    isLearner: isLearner(),
    storageVersion: membership.storageVersion,
    dbSizeQuota: String(config.quotaBackendBytes || defaultQuotaBytes),
    downgradeInfo: membership.downgrade ?? { enabled: false, targetVersion: '' },
  }).finish()
}

/**
 * Lists, activates or deactivates alarms. Even a GET goes through the log, so that it returns the
 * alarms that all members agree on.
 */
async function alarm(deps: ServiceDeps, data: Buffer, call: ServerCall): Promise<Uint8Array> {
  const { proposer, headers, access } = deps
  const { action, alarm: alarmType } = rpc.AlarmRequest.decode(data)
  if (action !== rpc.AlarmRequest_AlarmAction.GET) await access.require('root', call)
  // etcd 3.4 would store an alarm of the type NONE, which later versions ignore.
  if (action === rpc.AlarmRequest_AlarmAction.ACTIVATE && alarmType === rpc.AlarmType.NONE) {
    const header = headers.message(deps.store.revision)
    return rpc.AlarmResponse.encode({ header, alarms: [] }).finish()
  }
  const options = { identity: await access.identify(call), caller: call }
  const outcome = await (action === rpc.AlarmRequest_AlarmAction.GET
    ? executeLoggedRead(deps, requestField.alarm, () => data, options)
    : proposer.propose(requestField.alarm, data, options))
  const { revision, alarms } = expectOutcome(outcome, 'alarm')
  return rpc.AlarmResponse.encode({
    header: headers.message(revision),
    alarms: alarms.map(({ memberId, alarm: type }) => ({
      memberID: memberId.toString(),
      alarm: type,
    })),
  }).finish()
}

/**
 * The in-memory state has no free pages, so a defragmentation changes only the size that is
 * reported and checked against the quota.
 */
function defragment({ size }: ServiceDeps): Uint8Array {
  size.defragment()
  return rpc.DefragmentResponse.encode({ header: undefined }).finish()
}

/**
 * The meta keys that are excluded from the hash, because their values differ between members or
 * versions.
 */
const unhashedMetaKeys = [metaKey.consistentIndex, metaKey.term, metaKey.storageVersion]

function hash({ headers, store, capture }: ServiceDeps): Uint8Array {
  let crc = 0
  for (const { name, items } of capture()) {
    crc = crc32c(Buffer.from(name), crc)
    for (const { key, value } of items) {
      if (name === 'meta' && unhashedMetaKeys.some((each) => each.equals(key))) continue
      crc = crc32c(value, crc32c(key, crc))
    }
  }
  return rpc.HashResponse.encode({ header: headers.message(store.revision), hash: crc }).finish()
}

async function hashKv(deps: ServiceDeps, request: rpc.HashKVRequest): Promise<Uint8Array> {
  const { headers, store, clock } = deps
  const result = await hashStore(store, clock, Number(request.revision))
  return rpc.HashKVResponse.encode({
    header: headers.message(result.revision),
    hash: result.hash,
    compact_revision: String(result.compactRevision),
    // A negative revision yields the hash of no data, and is returned unchanged.
    hash_revision: Number(request.revision) < 0 ? request.revision : String(result.hashRevision),
  }).finish()
}

async function moveLeader({ transferLeadership }: ServiceDeps, data: Buffer): Promise<Uint8Array> {
  await transferLeadership(BigInt(rpc.MoveLeaderRequest.decode(data).targetID))
  return rpc.MoveLeaderResponse.encode({ header: undefined }).finish()
}

/**
 * Validates, enables or cancels a downgrade of the cluster by one minor version. Enabling and
 * cancelling go through the log. Once a downgrade is enabled, `VersionMonitor` lowers the cluster
 * version, and etcd servers of that version can take over the data directories. The files need no
 * migration, because they are the same for all versions.
 */
async function downgrade(deps: ServiceDeps, data: Buffer, caller: ServerCall) {
  const { action, version } = rpc.DowngradeRequest.decode(data)
  /** The revision at which the log entry was applied, if one was proposed. */
  let revision: number | undefined
  // The response reports the cluster version as it was before this request took effect.
  let currentVersion: string
  if (action === rpc.DowngradeRequest_DowngradeAction.VALIDATE) {
    await checkDowngradeTarget(deps, parseTargetVersion(version))
    currentVersion = currentClusterVersion(deps)
  } else if (action === rpc.DowngradeRequest_DowngradeAction.ENABLE) {
    const target = parseTargetVersion(version)
    await checkDowngradeTarget(deps, target)
    checkDowngradeSupported(deps)
    currentVersion = currentClusterVersion(deps)
    revision = await proposeDowngradeInfo(deps, { enabled: true, ver: target }, caller)
  } else if (action === rpc.DowngradeRequest_DowngradeAction.CANCEL) {
    await deps.node.linearizable()
    currentVersion = currentClusterVersion(deps)
    // As in etcd since 3.6, cancelling succeeds even if no downgrade is enabled.
    if (isDowngradeEnabled(deps))
      revision = await proposeDowngradeInfo(deps, { enabled: false, ver: '' }, caller)
  } else {
    throw new RpcError(Status.unknown, 'etcdserver: unknown method')
  }
  const header = deps.headers.message(revision ?? deps.store.revision)
  return rpc.DowngradeResponse.encode({ header, version: majorMinor(currentVersion) }).finish()
}

/** Proposes a change of the downgrade state, and returns the revision at which it was applied. */
async function proposeDowngradeInfo(
  { proposer }: ServiceDeps,
  request: DowngradeInfoSetRequest,
  caller: ServerCall,
): Promise<number> {
  const message = DowngradeInfoSetRequest.encode(request).finish()
  const outcome = await proposer.propose(requestField.downgradeInfoSet, message, { caller })
  return expectOutcome(outcome, 'done').revision
}

const currentClusterVersion = ({ membership }: ServiceDeps): string =>
  membership.agreedVersion ?? clusterVersion

const isDowngradeEnabled = ({ membership }: ServiceDeps): boolean =>
  membership.downgrade?.enabled ?? false

/**
 * Matches versions such as 3.6, 3.6.1 and 3.6.1-rc.0. The patch number and any suffix are ignored.
 */
const versionPattern = /^(\d+)\.(\d+)(\.\d+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?)?$/

/**
 * Normalizes a version to `MAJOR.MINOR.0`.
 * @throws EtcdError wrongDowngradeVersionFormat
 */
function parseTargetVersion(version: string): string {
  const [, major, minorNumber] = versionPattern.exec(version) ?? []
  if (major === undefined) throw new EtcdError('wrongDowngradeVersionFormat')
  return `${Number(major)}.${Number(minorNumber)}.0`
}

/**
 * Checks that the cluster can be downgraded to `target`.
 * @throws EtcdError invalidDowngradeTargetVersion, downgradeInProcess
 */
async function checkDowngradeTarget(deps: ServiceDeps, target: string): Promise<void> {
  await deps.node.linearizable()
  if (target !== addToMinor(currentClusterVersion(deps), -1))
    throw new EtcdError('invalidDowngradeTargetVersion')
  if (isDowngradeEnabled(deps)) throw new EtcdError('downgradeInProcess')
}

function checkDowngradeSupported(deps: ServiceDeps): void {
  if (compareVersions(currentClusterVersion(deps), firstVersionWithDowngrade) >= 0) return
  const problem =
    'a cluster with members older than 3.6 cannot be downgraded: ' +
    'those versions do not support downgrades'
  throw new RpcError(Status.unimplemented, problem)
}
