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
import { type MemberRecord, memberHex } from '../storage/schema.js'
import { peerHashKv } from './peer/client.js'
import type { PeerHashKv } from './peer/transport.js'
import type { ServiceParts } from './rpc/parts.js'

interface CorruptionParts {
  memberId: bigint
  log: Log
  members(): readonly MemberRecord[]
  /** 0: the newest. */
  hashKv(revision: number): Promise<PeerHashKv>
  /** @throws EtcdError compacted, futureRevision, and what asking throws */
  ask(url: string, revision: number): Promise<PeerHashKv>
}

/** What the leader may do beside. */
export interface LeaderCheckParts extends CorruptionParts {
  /** Resolves when everything acknowledged before is applied here. */
  linearizable(): Promise<void>
  /** Raises the alarm for a member; 0n: for nobody knows whom. */
  alarm(id: bigint): Promise<unknown>
}

export function corruptionParts(parts: ServiceParts): CorruptionParts {
  const { memberId, log, membership, store, clock, peerAsk } = parts
  return {
    memberId,
    log,
    members: () => membership.list(),
    hashKv: (revision) => storeHash(store, clock, revision),
    ask: (url, revision) => peerHashKv(url, revision, peerAsk),
  }
}

/** What another member has at a revision; no hash when it does not tell. */
interface PeerAnswer {
  readonly id: bigint
  readonly hash?: PeerHashKv
  readonly error?: Error
}

/** All others are asked at once, each at its URLs one after the other. */
function answersOfOthers(parts: CorruptionParts, revision: number): Promise<PeerAnswer[]> {
  const others = parts.members().filter(({ id }) => id !== parts.memberId)
  return Promise.all(others.map((member) => answerOf(parts, member, revision)))
}

async function answerOf(
  { memberId, log, ask }: CorruptionParts,
  { id, peerUrls }: MemberRecord,
  revision: number,
): Promise<PeerAnswer> {
  let last = new Error('no URL is known')
  for (const url of peerUrls) {
    try {
      return { id, hash: await ask(url, revision) }
    } catch (error) {
      last = error as Error
      log.warn('failed hash kv request', {
        'local-member-id': memberHex(memberId),
        'requested-revision': revision,
        'remote-peer-endpoint': url,
        error: last.message,
      })
    }
  }
  return { id, error: last }
}

/**
 * A member must not serve data that differ from others'. Those that are away, behind or compacted
 * further have nothing to compare.
 * @throws Error
 */
export async function checkInitially(parts: CorruptionParts): Promise<void> {
  const { memberId, log } = parts
  const own = await parts.hashKv(0)
  const id = { 'local-member-id': memberHex(memberId) }
  log.info('starting initial corruption check', id)
  let mismatches = 0
  for (const { id: peer, hash, error } of await answersOfOthers(parts, own.hashRevision)) {
    const fields = { ...id, ...compared(own, hash), 'remote-peer-id': memberHex(peer) }
    if (hash === undefined) {
      const isSlow = error instanceof EtcdError && error.code === 'futureRevision'
      if (isSlow) log.warn('cannot fetch hash from slow remote peer', fields)
    } else if (hash.hash !== own.hash && hash.compactRevision === own.compactRevision) {
      log.warn('found different hash values from remote peer', fields)
      mismatches++
    } else if (hash.hash !== own.hash) {
      log.warn('found different compact revision values from remote peer', fields)
    }
  }
  if (mismatches > 0) throw new Error(`${memberHex(memberId)} found data inconsistency with peers`)
  log.info('initial corruption checking passed; no corruption', id)
}

function compared(own: PeerHashKv, theirs: PeerHashKv | undefined): LogFields {
  return {
    'local-member-revision': own.hashRevision,
    'local-member-compact-revision': own.compactRevision,
    'local-member-hash': own.hash,
    'remote-peer-revision': theirs?.revision,
    'remote-peer-compact-revision': theirs?.compactRevision,
    'remote-peer-hash': theirs?.hash,
  }
}

/** The first that is found wrong gets the alarm, which holds for the whole cluster. */
export async function checkPeriodically(parts: LeaderCheckParts): Promise<void> {
  const { memberId, log } = parts
  const before = await parts.hashKv(0)
  const answers = await answersOfOthers(parts, before.hashRevision)
  await parts.linearizable()
  const after = await parts.hashKv(0)
  const wrong: bigint[] = []
  const isSame =
    after.hashRevision === before.hashRevision && after.compactRevision === before.compactRevision
  if (isSame && after.hash !== before.hash) {
    const hashes = { 'hash-1': before.hash, 'hash-2': after.hash }
    log.warn('found hash mismatch', { revision: after.hashRevision, ...hashes })
    wrong.push(memberId)
  }
  for (const { id, hash } of answers) {
    const problem = hash && problemOf(hash, before, after)
    if (problem === undefined) continue
    log.warn(problem, { ...compared(before, hash), 'follower-peer-id': memberHex(id) })
    wrong.push(id)
  }
  const checked = answers.filter(({ hash }) => hash !== undefined).length
  log.info('finished peer corruption check', { 'number-of-peers-checked': checked })
  const [first] = wrong
  if (first !== undefined) await parts.alarm(first)
}

/** The leader was asked before its followers and after them, and none may be ahead of it. */
function problemOf(theirs: PeerHashKv, before: PeerHashKv, after: PeerHashKv): string | undefined {
  if (theirs.revision > after.revision) {
    return "revision from follower must be less than or equal to leader's"
  }
  if (theirs.compactRevision > after.compactRevision) {
    return "compact revision from follower must be less than or equal to leader's"
  }
  const isComparable = theirs.compactRevision === before.compactRevision
  if (isComparable && theirs.hash !== before.hash) {
    return 'same compact revision then hashes must match'
  }
  return undefined
}

interface CompactionCheckParts extends LeaderCheckParts {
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
  readonly #parts: CompactionCheckParts
  #checkedRevision = 0

  constructor(parts: CompactionCheckParts) {
    this.#parts = parts
  }

  async run(): Promise<void> {
    const { log, memberId, compactionHashes } = this.#parts
    log.info('starting compact hash check', { 'local-member-id': memberHex(memberId) })
    const hashes = compactionHashes()
      .filter(({ hashRevision }) => hashRevision > this.#checkedRevision)
      .reverse()
    let count = 0
    for (const own of hashes) {
      count++
      const answers = await answersOfOthers(this.#parts, own.hashRevision)
      if (answers.length > 0 && (await this.#compare(own, answers))) break
    }
    log.info('finished compaction hash check', { 'number-of-hashes-checked': count })
  }

  /** False: some could not be compared, and none of the others differed. */
  async #compare(own: RevisionHash, answers: readonly PeerAnswer[]): Promise<boolean> {
    const { memberId, log } = this.#parts
    const members = new Map([[own.hash, [memberId]]])
    let checked = 0
    for (const { id, hash } of answers) {
      if (hash === undefined || hash.compactRevision !== own.compactRevision) {
        const reason = hash === undefined ? 'no response' : 'another compact revision'
        log.warn("Skipped peer's hash", { 'peer-id': memberHex(id), reason })
        continue
      }
      checked++
      members.set(hash.hash, [...(members.get(hash.hash) ?? []), id])
    }
    const fields = { revision: own.hashRevision, 'number-of-peers-checked': checked }
    if (members.size > 1) {
      await this.#raise(own, members, answers.length + 1)
      return true
    }
    if (checked < answers.length) {
      const problem = 'was not able to check all peers'
      log.warn(`skipped revision in compaction hash check; ${problem}`, fields)
      return false
    }
    log.info('successfully checked hash on whole cluster', fields)
    this.#checkedRevision = own.hashRevision
    return true
  }

  /** A majority is right, so that the others are wrong; without one nobody knows who is. */
  async #raise(
    own: RevisionHash,
    members: ReadonlyMap<number, readonly bigint[]>,
    memberCount: number,
  ): Promise<void> {
    const { log, alarm } = this.#parts
    const quorum = Math.floor(memberCount / 2) + 1
    const groups = [...members]
    const isRightKnown = groups.some(([, ids]) => ids.length >= quorum)
    const wrong = groups.filter(([, ids]) => ids.length < quorum)
    for (const [hash, ids] of wrong) {
      log.error('Detected compaction hash mismatch', {
        'leader-revision': own.hashRevision,
        'leader-compact-revision': own.compactRevision,
        'leader-hash': own.hash,
        'peer-hash': hash,
        'peer-ids': ids.map(memberHex),
        'quorum-exist': isRightKnown,
      })
    }
    const alarmed = isRightKnown ? wrong.flatMap(([, ids]) => ids) : [0n]
    for (const id of alarmed) await alarm(id)
  }
}

/** In steps, as a large store takes seconds. @throws EtcdError compacted, futureRevision */
export async function storeHash(
  store: Store,
  clock: Pick<Clock, 'after'>,
  revision: number,
): Promise<PeerHashKv> {
  const newest = store.revision
  const steps = store.hashKvSteps(revision)
  for (;;) {
    const step = steps.next()
    if (step.done) return { revision: newest, ...step.value }
    await new Promise<void>((resolve) => clock.after(0, resolve))
  }
}
