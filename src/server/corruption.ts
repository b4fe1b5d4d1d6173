// This module detects members whose data has diverged. Members compare hashes of their key-value
// stores by calling GET /members/hashkv on each other's peer port. There are three checks:
//
//     initial      run by a member before it serves; it does not start if a peer differs
//     periodic     run by the leader, over all revisions up to its latest one
//     compaction   run by the leader, with the hashes that compactions computed anyway
//
// If one of the leader's checks finds a mismatch, the leader raises the CORRUPT alarm, which stops
// writes so that the difference cannot grow. The rules are the same as in etcd.

import type { Log, LogFields } from '../platform/log.js'
import { GeneralError } from '../platform/operating-error.js'
import type { Clock } from '../platform/time/clock.js'
import { hexId } from '../protocol/etcd/ids.js'
import { quorumSize } from '../protocol/etcd/quorum-size.js'
import { isEtcdError } from '../protocol/etcd/rpc-errors.js'
import type { RevisionHash } from '../storage/mvcc/hash.js'
import type { Store } from '../storage/mvcc/store.js'
import type { MemberRecord } from '../storage/schema.js'
import { fetchPeerHashKv } from './peer/client.js'
import type { PeerHashKv } from './peer/transport.js'
import type { ServiceDeps } from './rpc/service-deps.js'

interface CorruptionCheckDeps {
  memberId: bigint
  log: Log
  members(): readonly MemberRecord[]
  /** Hashes the local store up to `revision`, where 0 means the latest revision. */
  hashKv(revision: number): Promise<PeerHashKv>
  /**
   * Requests the hash at `revision` from a peer.
   * @throws EtcdError compacted, futureRevision; any error of the peer request
   */
  fetchPeerHash(url: string, revision: number): Promise<PeerHashKv>
}

/** The additional dependencies of the checks that the leader runs. */
export interface LeaderCheckDeps extends CorruptionCheckDeps {
  /** Resolves when this member has applied every write that was acknowledged before the call. */
  linearizable(): Promise<void>
  /**
   * Raises the CORRUPT alarm for a member. An `id` of 0n means that the corrupt member is unknown.
   */
  alarm(id: bigint): Promise<unknown>
}

/** Builds the dependencies of the corruption checks from those of a member's services. */
export function createCorruptionCheckDeps(deps: ServiceDeps): CorruptionCheckDeps {
  const { memberId, log, membership, store, clock, peerRequestOptions } = deps
  return {
    memberId,
    log,
    members: () => membership.list(),
    hashKv: (revision) => hashStore(store, clock, revision),
    fetchPeerHash: (url, revision) => fetchPeerHashKv(url, revision, peerRequestOptions),
  }
}

/** The hash of a peer at a revision, or the error if the peer did not return one. */
interface PeerHashResult {
  readonly id: bigint
  readonly hash?: PeerHashKv
  readonly error?: Error
}

/** Queries all peers concurrently, trying the URLs of each peer in order. */
function queryPeerHashes(deps: CorruptionCheckDeps, revision: number): Promise<PeerHashResult[]> {
  const peers = deps.members().filter(({ id }) => id !== deps.memberId)
  return Promise.all(peers.map((member) => queryPeerHash(deps, member, revision)))
}

async function queryPeerHash(
  { memberId, log, fetchPeerHash }: CorruptionCheckDeps,
  { id, peerUrls }: MemberRecord,
  revision: number,
): Promise<PeerHashResult> {
  let lastError: Error = new GeneralError('the member has no peer URL')
  for (const url of peerUrls) {
    try {
      return { id, hash: await fetchPeerHash(url, revision) }
    } catch (error) {
      lastError = error as Error
      log.warn('failed hash kv request', {
        'local-member-id': hexId(memberId),
        'requested-revision': revision,
        'remote-peer-endpoint': url,
        error: lastError.message,
      })
    }
  }
  return { id, error: lastError }
}

/**
 * Runs the initial check, because a member must not serve data that differs from that of its peers.
 * Peers that are unreachable, behind or compacted to another revision cannot be compared and are
 * skipped.
 * @throws Error on a mismatch
 */
export async function runInitialCorruptionCheck(deps: CorruptionCheckDeps): Promise<void> {
  const { memberId, log } = deps
  const localHash = await deps.hashKv(0)
  const localIdField = { 'local-member-id': hexId(memberId) }
  log.info('starting initial corruption check', localIdField)
  let mismatches = 0
  for (const { id: peerId, hash, error } of await queryPeerHashes(deps, localHash.hashRevision)) {
    const fields = {
      ...localIdField,
      ...comparisonLogFields(localHash, hash),
      'remote-peer-id': hexId(peerId),
    }
    if (hash === undefined) {
      const isSlow = isEtcdError(error, 'futureRevision')
      if (isSlow) log.warn('cannot fetch hash from slow remote peer', fields)
    } else if (hash.hash !== localHash.hash && hash.compactRevision === localHash.compactRevision) {
      log.warn('found different hash values from remote peer', fields)
      mismatches++
    } else if (hash.hash !== localHash.hash) {
      log.warn('found different compact revision values from remote peer', fields)
    }
  }
  if (mismatches > 0)
    throw new GeneralError(`${hexId(memberId)} found data inconsistency with peers`)
  log.info('initial corruption checking passed; no corruption', localIdField)
}

function comparisonLogFields(localHash: PeerHashKv, peerHash: PeerHashKv | undefined): LogFields {
  return {
    'local-member-revision': localHash.hashRevision,
    'local-member-compact-revision': localHash.compactRevision,
    'local-member-hash': localHash.hash,
    'remote-peer-revision': peerHash?.revision,
    'remote-peer-compact-revision': peerHash?.compactRevision,
    'remote-peer-hash': peerHash?.hash,
  }
}

/**
 * Runs the periodic check. The alarm is raised for the first member with a mismatch, and it affects
 * the whole cluster.
 */
export async function runPeriodicCorruptionCheck(deps: LeaderCheckDeps): Promise<void> {
  const { memberId, log } = deps
  const before = await deps.hashKv(0)
  const results = await queryPeerHashes(deps, before.hashRevision)
  await deps.linearizable()
  const after = await deps.hashKv(0)
  const corruptIds: bigint[] = []
  const isSameRevision =
    after.hashRevision === before.hashRevision && after.compactRevision === before.compactRevision
  if (isSameRevision && after.hash !== before.hash) {
    const hashes = { 'hash-1': before.hash, 'hash-2': after.hash }
    log.warn('found hash mismatch', { revision: after.hashRevision, ...hashes })
    corruptIds.push(memberId)
  }
  for (const { id, hash } of results) {
    const problem = hash && findInconsistency(hash, before, after)
    if (problem === undefined) continue
    log.warn(problem, {
      ...comparisonLogFields(before, hash),
      'follower-peer-id': hexId(id),
    })
    corruptIds.push(id)
  }
  const checkedCount = results.filter(({ hash }) => hash !== undefined).length
  log.info('finished peer corruption check', { 'number-of-peers-checked': checkedCount })
  const [first] = corruptIds
  if (first !== undefined) await deps.alarm(first)
}

/**
 * Returns the log message for a follower that is inconsistent with the leader, or undefined.
 * `before` and `after` are the leader's own hashes from before and after it queried the followers,
 * so no follower may be ahead of `after`.
 */
function findInconsistency(
  peerHash: PeerHashKv,
  before: PeerHashKv,
  after: PeerHashKv,
): string | undefined {
  if (peerHash.revision > after.revision) {
    return "revision from follower must be less than or equal to leader's"
  }
  if (peerHash.compactRevision > after.compactRevision) {
    return "compact revision from follower must be less than or equal to leader's"
  }
  const isComparable = peerHash.compactRevision === before.compactRevision
  if (isComparable && peerHash.hash !== before.hash) {
    return 'same compact revision then hashes must match'
  }
  return undefined
}

interface CompactionCheckDeps extends LeaderCheckDeps {
  /** Returns the hashes of recent compactions, oldest first. */
  compactionHashes(): readonly RevisionHash[]
}

/**
 * Compares the hashes that compactions computed. All members compact at the same revisions and
 * remember the hash of the data that they scanned, so no member has to read its data again.
 *
 * A revision counts as checked once all members have reported the same hash for it. If a member is
 * still compacting or is unreachable, that revision is left for the next run and an older one is
 * tried.
 */
export class CompactionCheck {
  readonly #deps: CompactionCheckDeps
  #checkedRevision = 0

  constructor(deps: CompactionCheckDeps) {
    this.#deps = deps
  }

  async run(): Promise<void> {
    const { log, memberId, compactionHashes } = this.#deps
    log.info('starting compact hash check', { 'local-member-id': hexId(memberId) })
    const hashes = compactionHashes()
      .filter(({ hashRevision }) => hashRevision > this.#checkedRevision)
      .reverse()
    let count = 0
    for (const localHash of hashes) {
      count++
      const results = await queryPeerHashes(this.#deps, localHash.hashRevision)
      if (results.length > 0 && (await this.#compare(localHash, results))) break
    }
    log.info('finished compaction hash check', { 'number-of-hashes-checked': count })
  }

  /**
   * Compares the peers' hashes with the local one, and raises alarms on a mismatch. Returns false
   * if the result is inconclusive: some peers could not be compared, and none of the others
   * differed.
   */
  async #compare(localHash: RevisionHash, results: readonly PeerHashResult[]): Promise<boolean> {
    const { memberId, log } = this.#deps
    const membersByHash = new Map([[localHash.hash, [memberId]]])
    let checkedCount = 0
    for (const { id, hash } of results) {
      if (hash === undefined || hash.compactRevision !== localHash.compactRevision) {
        const reason = hash === undefined ? 'no response' : 'different compact revision'
        log.warn("Skipped peer's hash", { 'peer-id': hexId(id), reason })
        continue
      }
      checkedCount++
      membersByHash.set(hash.hash, [...(membersByHash.get(hash.hash) ?? []), id])
    }
    const fields = { revision: localHash.hashRevision, 'number-of-peers-checked': checkedCount }
    if (membersByHash.size > 1) {
      await this.#raiseAlarms(localHash, membersByHash, results.length + 1)
      return true
    }
    if (checkedCount < results.length) {
      const problem = 'was not able to check all peers'
      log.warn(`skipped revision in compaction hash check; ${problem}`, fields)
      return false
    }
    log.info('successfully checked hash on whole cluster', fields)
    this.#checkedRevision = localHash.hashRevision
    return true
  }

  /**
   * Raises the alarm for each member that disagrees with the majority. Without a majority, the
   * corrupt member is unknown and the alarm is raised for ID 0.
   */
  async #raiseAlarms(
    localHash: RevisionHash,
    membersByHash: ReadonlyMap<number, readonly bigint[]>,
    memberCount: number,
  ): Promise<void> {
    const { log, alarm } = this.#deps
    const quorum = quorumSize(memberCount)
    const groups = [...membersByHash]
    const hasQuorum = groups.some(([, ids]) => ids.length >= quorum)
    const minorityGroups = groups.filter(([, ids]) => ids.length < quorum)
    for (const [hash, ids] of minorityGroups) {
      log.error('Detected compaction hash mismatch', {
        'leader-revision': localHash.hashRevision,
        'leader-compact-revision': localHash.compactRevision,
        'leader-hash': localHash.hash,
        'peer-hash': hash,
        'peer-ids': ids.map(hexId),
        'quorum-exist': hasQuorum,
      })
    }
    const alarmIds = hasQuorum ? minorityGroups.flatMap(([, ids]) => ids) : [0n]
    for (const id of alarmIds) await alarm(id)
  }
}

/**
 * Hashes the store in steps and yields between them, because a large store takes seconds.
 * @throws EtcdError compacted, futureRevision
 */
export async function hashStore(
  store: Store,
  clock: Pick<Clock, 'after'>,
  revision: number,
): Promise<PeerHashKv> {
  const currentRevision = store.revision
  const steps = store.hashKvSteps(revision)
  for (;;) {
    const step = steps.next()
    if (step.done) return { revision: currentRevision, ...step.value }
    await new Promise<void>((resolve) => clock.after(0, resolve))
  }
}
