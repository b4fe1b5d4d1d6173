// corruption.ts: finds out that members disagree although they should not be able to. They compare
// hashes of what they hold, by asking each other's peer port for GET /members/hashkv:
//
//     initially      a member before it serves: it does not start when another one differs from it
//     periodically   the leader, of all revisions up to its newest one
//     compaction     the leader, of what compactions left behind, which costs nothing
//
// The leader raises the alarm CORRUPT, which stops all writes instead of letting the difference
// grow. The rules are those of etcd.

import type { Clock } from '../platform/clock.js'
import type { Log, LogFields } from '../platform/log.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import type { RevisionHash } from '../storage/mvcc/hash.js'
import type { Store } from '../storage/mvcc/store.js'
import { formatMemberHex, type MemberRecord } from '../storage/schema.js'
import { peerHashKv } from './peer/client.js'
import type { PeerHashKv } from './peer/transport.js'
import type { ServiceDeps } from './rpc/service-deps.js'

interface CorruptionCheckDeps {
  memberId: bigint
  log: Log
  members(): readonly MemberRecord[]
  /** 0: the newest. */
  hashKv(revision: number): Promise<PeerHashKv>
  /** @throws EtcdError compacted, futureRevision, and what asking throws */
  fetchPeerHash(url: string, revision: number): Promise<PeerHashKv>
}

/** What the leader may do beside. */
export interface LeaderCheckDeps extends CorruptionCheckDeps {
  /** Resolves when everything acknowledged before is applied here. */
  linearizable(): Promise<void>
  /** Raises the alarm for a member; 0n: for nobody knows whom. */
  alarm(id: bigint): Promise<unknown>
}

export function corruptionCheckDeps(deps: ServiceDeps): CorruptionCheckDeps {
  const { memberId, log, membership, store, clock, peerRequestOptions } = deps
  return {
    memberId,
    log,
    members: () => membership.list(),
    hashKv: (revision) => hashStore(store, clock, revision),
    fetchPeerHash: (url, revision) => peerHashKv(url, revision, peerRequestOptions),
  }
}

/** What another member has at a revision; no hash when it does not tell. */
interface PeerHashResult {
  readonly id: bigint
  readonly hash?: PeerHashKv
  readonly error?: Error
}

/** All others are asked at once, each at its URLs one after the other. */
function queryPeerHashes(deps: CorruptionCheckDeps, revision: number): Promise<PeerHashResult[]> {
  const peers = deps.members().filter(({ id }) => id !== deps.memberId)
  return Promise.all(peers.map((member) => queryPeerHash(deps, member, revision)))
}

async function queryPeerHash(
  { memberId, log, fetchPeerHash }: CorruptionCheckDeps,
  { id, peerUrls }: MemberRecord,
  revision: number,
): Promise<PeerHashResult> {
  let lastError = new Error('no URL is known')
  for (const url of peerUrls) {
    try {
      return { id, hash: await fetchPeerHash(url, revision) }
    } catch (error) {
      lastError = error as Error
      log.warn('failed hash kv request', {
        'local-member-id': formatMemberHex(memberId),
        'requested-revision': revision,
        'remote-peer-endpoint': url,
        error: lastError.message,
      })
    }
  }
  return { id, error: lastError }
}

/**
 * A member must not serve data that differ from others'. Those that are away, behind or compacted
 * further have nothing to compare.
 * @throws Error
 */
export async function runInitialCorruptionCheck(deps: CorruptionCheckDeps): Promise<void> {
  const { memberId, log } = deps
  const localHash = await deps.hashKv(0)
  const localIdField = { 'local-member-id': formatMemberHex(memberId) }
  log.info('starting initial corruption check', localIdField)
  let mismatches = 0
  for (const { id: peerId, hash, error } of await queryPeerHashes(deps, localHash.hashRevision)) {
    const fields = {
      ...localIdField,
      ...comparisonLogFields(localHash, hash),
      'remote-peer-id': formatMemberHex(peerId),
    }
    if (hash === undefined) {
      const isSlow = error instanceof EtcdError && error.code === 'futureRevision'
      if (isSlow) log.warn('cannot fetch hash from slow remote peer', fields)
    } else if (hash.hash !== localHash.hash && hash.compactRevision === localHash.compactRevision) {
      log.warn('found different hash values from remote peer', fields)
      mismatches++
    } else if (hash.hash !== localHash.hash) {
      log.warn('found different compact revision values from remote peer', fields)
    }
  }
  if (mismatches > 0)
    throw new Error(`${formatMemberHex(memberId)} found data inconsistency with peers`)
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

/** The first that is found wrong gets the alarm, which holds for the whole cluster. */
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
      'follower-peer-id': formatMemberHex(id),
    })
    corruptIds.push(id)
  }
  const checkedCount = results.filter(({ hash }) => hash !== undefined).length
  log.info('finished peer corruption check', { 'number-of-peers-checked': checkedCount })
  const [first] = corruptIds
  if (first !== undefined) await deps.alarm(first)
}

/** The leader was asked before its followers and after them, and none may be ahead of it. */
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
  /** Oldest first. */
  compactionHashes(): readonly RevisionHash[]
}

/**
 * Compares what compactions left behind. All members compact at the same revisions, and each
 * remembers the hash of what it went through then: no member has to look at its data again.
 *
 * A revision counts as checked when all members had the same hash for it. One that is still
 * compacting, or away, leaves the revision for the next time; an older one is looked at instead.
 */
export class CompactionCheck {
  readonly #deps: CompactionCheckDeps
  #checkedRevision = 0

  constructor(deps: CompactionCheckDeps) {
    this.#deps = deps
  }

  async run(): Promise<void> {
    const { log, memberId, compactionHashes } = this.#deps
    log.info('starting compact hash check', { 'local-member-id': formatMemberHex(memberId) })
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

  /** False: some could not be compared, and none of the others differed. */
  async #compare(localHash: RevisionHash, results: readonly PeerHashResult[]): Promise<boolean> {
    const { memberId, log } = this.#deps
    const membersByHash = new Map([[localHash.hash, [memberId]]])
    let checkedCount = 0
    for (const { id, hash } of results) {
      if (hash === undefined || hash.compactRevision !== localHash.compactRevision) {
        const reason = hash === undefined ? 'no response' : 'another compact revision'
        log.warn("Skipped peer's hash", { 'peer-id': formatMemberHex(id), reason })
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

  /** A majority is right, so that the others are wrong; without one nobody knows who is. */
  async #raiseAlarms(
    localHash: RevisionHash,
    membersByHash: ReadonlyMap<number, readonly bigint[]>,
    memberCount: number,
  ): Promise<void> {
    const { log, alarm } = this.#deps
    const quorum = Math.floor(memberCount / 2) + 1
    const groups = [...membersByHash]
    const hasQuorum = groups.some(([, ids]) => ids.length >= quorum)
    const minorityGroups = groups.filter(([, ids]) => ids.length < quorum)
    for (const [hash, ids] of minorityGroups) {
      log.error('Detected compaction hash mismatch', {
        'leader-revision': localHash.hashRevision,
        'leader-compact-revision': localHash.compactRevision,
        'leader-hash': localHash.hash,
        'peer-hash': hash,
        'peer-ids': ids.map(formatMemberHex),
        'quorum-exist': hasQuorum,
      })
    }
    const alarmIds = hasQuorum ? minorityGroups.flatMap(([, ids]) => ids) : [0n]
    for (const id of alarmIds) await alarm(id)
  }
}

/** In steps, as a large store takes seconds. @throws EtcdError compacted, futureRevision */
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
