// maintenance.ts: the Maintenance service: what a member says of itself, its alarms, its hashes,
// and its database as a stream.
import { DowngradeInfoSetRequest } from '../../protocol/etcd/gen/membership.js'
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import { clusterVersion, etcdVersion } from '../../protocol/etcd/version.js'
import type { ServerCall } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { crc32c } from '../../storage/crc32c.js'
import { metaKey } from '../../storage/schema.js'
import { defaultQuotaBytes } from '../config.js'
import { storeHash } from '../corruption.js'
import { compareVersions, oneMinorDown } from '../membership/cluster-version.js'
import { requestField } from '../proposer.js'
import { isMemoryFull } from '../quota.js'
import { expected, type MethodTable, service, streaming, unary } from './handlers.js'
import type { ServiceParts } from './parts.js'
import { sendSnapshot } from './snapshot.js'

export function maintenanceService(parts: ServiceParts): MethodTable {
  return service('etcdserverpb.Maintenance', {
    Status: unary(() => status(parts)),
    Alarm: unary((data, call) => alarm(parts, data, call)),
    Defragment: unary(() => defragment(parts)),
    Hash: unary(() => hash(parts)),
    HashKV: unary((data) => hashKv(parts, rpc.HashKVRequest.decode(data))),
    Snapshot: streaming((stream) => sendSnapshot(parts, stream)),
    MoveLeader: unary((data) => moveLeader(parts, data)),
    Downgrade: unary((data, call) => downgrade(parts, data, call)),
  })
}

function status(parts: ServiceParts): Uint8Array {
  const { node, headers, store, size, config, alarms, isLearner, membership } = parts
  const { leader, commit, term } = node.status()
  const errors = [
    ...(leader === 0n ? ['noLeader' as const] : []),
    ...(node.isDiskFull ? ['diskFull' as const] : []),
    ...(isMemoryFull(parts) ? ['memoryFull' as const] : []),
  ].map((code) => new EtcdError(code).message)
  const raised = alarms.list().map(({ memberId: id, alarm: type }) => {
    return `memberID:${id} alarm:${type === rpc.AlarmType.CORRUPT ? 'CORRUPT' : 'NOSPACE'}`
  })
  return rpc.StatusResponse.encode({
    header: headers.message(store.revision),
    version: etcdVersion,
    dbSize: String(size.allocatedBytes),
    leader: leader.toString(),
    raftIndex: String(commit),
    raftTerm: String(term),
    raftAppliedIndex: String(node.applied),
    errors: [...errors, ...raised],
    dbSizeInUse: String(size.inUseBytes),
    isLearner: isLearner(),
    storageVersion: membership.storageVersion,
    dbSizeQuota: String(config.quotaBackendBytes || defaultQuotaBytes),
    downgradeInfo: membership.downgrade ?? { enabled: false, targetVersion: '' },
  }).finish()
}

/** Even a GET goes through the log, so that it answers what all members know. */
async function alarm(parts: ServiceParts, data: Buffer, call: ServerCall): Promise<Uint8Array> {
  const { proposer, headers, access } = parts
  const { action } = rpc.AlarmRequest.decode(data)
  if (action !== rpc.AlarmRequest_AlarmAction.GET) await access.require('root', call)
  const who = await access.identify(call)
  const outcome = await proposer.propose(requestField.alarm, data, { who, caller: call })
  const { revision, alarms } = expected(outcome, 'alarm')
  return rpc.AlarmResponse.encode({
    header: headers.message(revision),
    alarms: alarms.map(({ memberId, alarm: type }) => ({
      memberID: memberId.toString(),
      alarm: type,
    })),
  }).finish()
}

/** The state in memory has no holes; what a defragmentation changes is the size counted. */
function defragment({ size }: ServiceParts): Uint8Array {
  size.defragment()
  return rpc.DefragmentResponse.encode({ header: undefined }).finish()
}

/** Items whose bytes differ from member to member, or from version to version. */
const unhashedMeta = [metaKey.consistentIndex, metaKey.term, metaKey.storageVersion]

function hash({ headers, store, capture }: ServiceParts): Uint8Array {
  let crc = 0
  for (const { name, items } of capture()) {
    crc = crc32c(Buffer.from(name), crc)
    for (const { key, value } of items) {
      if (name === 'meta' && unhashedMeta.some((each) => each.equals(key))) continue
      crc = crc32c(value, crc32c(key, crc))
    }
  }
  return rpc.HashResponse.encode({ header: headers.message(store.revision), hash: crc }).finish()
}

async function hashKv(parts: ServiceParts, request: rpc.HashKVRequest): Promise<Uint8Array> {
  const { headers, store, clock } = parts
  const result = await storeHash(store, clock, Number(request.revision))
  return rpc.HashKVResponse.encode({
    header: headers.message(result.revision),
    hash: result.hash,
    compact_revision: String(result.compactRevision),
    // A negative one, of which there is the hash of nothing, is given back as it came.
    hash_revision: Number(request.revision) < 0 ? request.revision : String(result.hashRevision),
  }).finish()
}

async function moveLeader({ handOver }: ServiceParts, data: Buffer): Promise<Uint8Array> {
  await handOver(BigInt(rpc.MoveLeaderRequest.decode(data).targetID))
  return rpc.MoveLeaderResponse.encode({ header: undefined }).finish()
}

/**
 * A cluster that is to go back by one minor version. It is enabled and cancelled through the log;
 * from then on the members agree on the older version (membership/cluster-version.ts), and etcd of
 * that version may go on with their directories. Files need no preparation: they are the same for
 * all versions.
 */
async function downgrade(parts: ServiceParts, data: Buffer, caller: ServerCall) {
  const { action, version } = rpc.DowngradeRequest.decode(data)
  /** Of the entry in the log, if there is one. */
  let revision: number | undefined
  // The version as it is before the members agree on another one.
  let current: string
  if (action === rpc.DowngradeRequest_DowngradeAction.VALIDATE) {
    await checkTarget(parts, targetOf(version))
    current = agreed(parts)
  } else if (action === rpc.DowngradeRequest_DowngradeAction.ENABLE) {
    const target = targetOf(version)
    await checkTarget(parts, target)
    checkReaders(parts)
    current = agreed(parts)
    revision = await set(parts, { enabled: true, ver: target }, caller)
  } else if (action === rpc.DowngradeRequest_DowngradeAction.CANCEL) {
    await parts.node.linearizable()
    current = agreed(parts)
    // As etcd from 3.6 on: there may be none.
    if (isEnabled(parts)) revision = await set(parts, { enabled: false, ver: '' }, caller)
  } else {
    throw new RpcError(Status.unknown, 'etcdserver: unknown method')
  }
  const header = parts.headers.message(revision ?? parts.store.revision)
  return rpc.DowngradeResponse.encode({ header, version: minor(current) }).finish()
}

/** The revision at which it was applied. */
async function set(
  { proposer }: ServiceParts,
  request: DowngradeInfoSetRequest,
  caller: ServerCall,
): Promise<number> {
  const message = DowngradeInfoSetRequest.encode(request).finish()
  const outcome = await proposer.propose(requestField.downgradeInfoSet, message, { caller })
  return expected(outcome, 'done').revision
}

const agreed = ({ membership }: ServiceParts): string => membership.agreedVersion ?? clusterVersion

const isEnabled = ({ membership }: ServiceParts): boolean => membership.downgrade?.enabled ?? false

/** 3.6, 3.6.1, 3.6.1-rc.0: the patch and what is behind it do not matter. */
const versionPattern = /^(\d+)\.(\d+)(\.\d+(-[0-9A-Za-z.-]+)?(\+[0-9A-Za-z.-]+)?)?$/

/** Major, minor and a zero. @throws EtcdError wrongDowngradeVersionFormat */
function targetOf(version: string): string {
  const [, major, minorNumber] = versionPattern.exec(version) ?? []
  if (major === undefined) throw new EtcdError('wrongDowngradeVersionFormat')
  return `${Number(major)}.${Number(minorNumber)}.0`
}

/** @throws EtcdError invalidDowngradeTargetVersion, downgradeInProcess */
async function checkTarget(parts: ServiceParts, target: string): Promise<void> {
  await parts.node.linearizable()
  if (target !== oneMinorDown(agreed(parts))) throw new EtcdError('invalidDowngradeTargetVersion')
  if (isEnabled(parts)) throw new EtcdError('downgradeInProcess')
}

/** From here on members know the entry that enables a downgrade; older ones would end at it. */
const firstReader = '3.5.0'

function checkReaders(parts: ServiceParts): void {
  if (compareVersions(agreed(parts), firstReader) >= 0) return
  const problem = 'a cluster with members before 3.5 cannot be downgraded: they do not know how'
  throw new RpcError(Status.unimplemented, problem)
}

/** 3.7.1 → 3.7 */
const minor = (version: string): string => version.split('.').slice(0, 2).join('.')
