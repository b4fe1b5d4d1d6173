// `HistoryVerifier` determines whether the backup agent may continue a history after a reconnect. A
// restored cluster can pass every check in `history-checks.ts`, so the verifier compares the hash
// of all keys at the end of the backup with the cluster's hash of the same revision.
//
// The comparison transfers no keys from the cluster. It costs one HashKV request, and two reads of
// the newest snapshot and the changes since then.

import { GeneralError } from '../../../platform/operating-error.js'
import { pause } from '../../../platform/time/pause.js'
import { openEnd } from '../../../protocol/etcd/key-order.js'
import type { Change } from '../../../protocol/etcd/key-value-view.js'
import { encodeRevision } from '../../../storage/schema.js'
import { hashRecords } from '../../snapshot/checks/hashkv.js'
import { appendRecords } from '../../snapshot/keys/records.js'
import { type Chain, verifyFiles } from '../chain/chain.js'
import {
  type BackupConnection,
  type ClusterHash,
  fetchCompactRevision,
  fetchHash,
  fetchRevision,
  requestTimeoutMs,
} from '../cluster/cluster-queries.js'
import { describeLowerRevision } from '../cluster/history-checks.js'
import { compareSample, sampleSize } from '../cluster/key-comparison.js'
import { storedKeyValue } from '../format/records.js'
import { filesOf, type Moment, momentAt, openMomentRecords } from '../read/moment.js'
import { isDamageError, type Store } from '../store/store.js'
import { type ChangeFeedDeps, fetchChangesOf } from './change-feed.js'
import type { BackupPosition } from './journal.js'

export interface VerifierDeps extends ChangeFeedDeps {
  readonly connection: BackupConnection
  readonly store: Store
}

export type HistoryVerdict =
  /** The cluster and the backup have the same keys at `revision`, the end of the backup. */
  | { readonly kind: 'same'; readonly revision: number }
  /**
   * The cluster has compacted `revision`, the last one that the backup can restore (0 if there is
   * none), and a sample of its keys shows no difference. The history may continue from a new
   * snapshot, because no state would be built from both parts.
   */
  | { readonly kind: 'disjoint'; readonly revision: number }
  | Rejection

/** The cluster differs from the backup, or the backup is too damaged for a comparison. */
export interface Rejection {
  readonly kind: 'rejected'
  readonly reason: string
  readonly isAfterDamage?: boolean
}

/**
 * HashKV delays the writes of a member. After each request, the next one waits this many times as
 * long as the request took, so that an agent that reconnects repeatedly does not stall the member.
 */
const hashPauseFactor = 10
const maxHashPauseMs = 60_000

export class HistoryVerifier {
  /** The earliest time of the next HashKV request, on the monotonic clock. */
  #nextHashAt = 0
  /** The last comparison that matched. It saves reading the files again if nothing has changed. */
  #lastMatch: string | undefined

  /** `chain` must include everything that was written up to `position`. */
  async verify(
    deps: VerifierDeps,
    { chain, position }: { chain: Chain; position: BackupPosition },
  ): Promise<HistoryVerdict> {
    const revision = lastBasedRevision(chain, position)
    const end = { history: position.history, revision }
    const compactRevision = await fetchCompactRevision(deps)
    if (revision === 0 || compactRevision > revision)
      return compareAcrossGap(deps, { revision, moment: momentAt(chain, end) })
    if (revision < position.lastRevision || momentAt(chain, end) === undefined) {
      return notComparable(position.lastRevision)
    }
    const currentRevision = await fetchRevision(deps.connection, deps.signal)
    if (currentRevision < revision) {
      const reason = describeLowerRevision({ revision: currentRevision, lastRevision: revision })
      return { kind: 'rejected', reason }
    }
    const expected = await this.#fetchHash(deps, { revision, compactRevision, currentRevision })
    const comparison = [end.history, revision, expected.compactRevision, expected.hash].join()
    if (comparison === this.#lastMatch) return { kind: 'same', revision }
    const verdict = await compareWithBackup(deps.store, chain, { ...end, expected })
    if (verdict.kind === 'same') this.#lastMatch = comparison
    return verdict
  }

  /**
   * etcd does not hash the revision of its last compaction, unless that is the current revision.
   * The next revision is then hashed instead, which covers every state that is still to be written.
   */
  async #fetchHash(
    deps: VerifierDeps,
    { revision, compactRevision, currentRevision }: HashQuery,
  ): Promise<ExpectedHash> {
    const { connection, clock, signal } = deps
    if (clock.now() < this.#nextHashAt) {
      await pause(deps, this.#nextHashAt - clock.now(), { signal })
    }
    const isCompacted = compactRevision === revision
    const isCurrent = isCompacted && currentRevision === revision
    const usesNext = isCompacted && !isCurrent
    const laterChanges = usesNext ? await fetchChangesOf(deps, revision + 1) : []
    const hashedRevision = usesNext ? revision + 1 : revision
    const startedAt = clock.now()
    const hash = await fetchHash(connection, isCurrent ? 0 : hashedRevision, signal)
    const pauseMs = Math.min(hashPauseFactor * (clock.now() - startedAt), maxHashPauseMs)
    this.#nextHashAt = clock.now() + pauseMs
    if (hash.revision !== hashedRevision) {
      throw new GeneralError('the cluster changed during the comparison with the backup')
    }
    return { ...hash, laterChanges }
  }
}

interface HashQuery {
  /** The end of the backup. */
  readonly revision: number
  readonly compactRevision: number
  readonly currentRevision: number
}

interface ExpectedHash extends ClusterHash {
  /** The changes of the hashed revision, if that is the one after the end of the backup. */
  readonly laterChanges: readonly Change[]
}

/** A cluster that started empty may have passed the end of the backup, and compacted it. */
async function compareAcrossGap(
  { connection, store, signal }: VerifierDeps,
  { revision, moment }: { revision: number; moment: Moment | undefined },
): Promise<HistoryVerdict> {
  if (moment === undefined) return { kind: 'disjoint', revision }
  const request = { key: openEnd, range_end: openEnd, limit: String(sampleSize) }
  const { kvs } = await connection.kv.range(request, { signal, deadlineMs: requestTimeoutMs })
  const result = await compareSample(store, moment, kvs).catch((error: unknown) => {
    // Damaged files must not keep the agent from taking the snapshot that replaces them.
    if (!isDamageError(error)) throw error
  })
  return result === 'different' ? keysDiffer(revision) : { kind: 'disjoint', revision }
}

const keysDiffer = (revision: number): HistoryVerdict => ({
  kind: 'rejected',
  reason: `the cluster's keys at revision ${revision} differ from those of the backup`,
})

const notComparable = (revision: number): HistoryVerdict => ({
  kind: 'rejected',
  reason: `the backup cannot restore revision ${revision} to compare it with the cluster`,
  isAfterDamage: true,
})

/**
 * Returns the highest revision of the history that a snapshot leads to, or did lead to before a
 * file was lost. Returns 0 if no snapshot was ever finished.
 */
function lastBasedRevision({ runs }: Chain, position: BackupPosition): number {
  const revisions = runs
    .filter(({ history }) => history === position.history)
    .flatMap(({ segments, lastRevision }) =>
      segments.flatMap(({ header }) =>
        header.snapshot ? Math.max(header.snapshot.revision, lastRevision) : [],
      ),
    )
  return Math.max(position.snapshot ? position.lastRevision : 0, ...revisions)
}

/** Damage also changes the hash, so the comparison is repeated without the damaged files. */
async function compareWithBackup(
  store: Store,
  unverified: Chain,
  { expected, ...end }: { history: string; revision: number; expected: ExpectedHash },
): Promise<HistoryVerdict> {
  for (let chain = unverified; ; ) {
    const moment = momentAt(chain, end)
    if (moment === undefined) return notComparable(end.revision)
    const hashing = hashMoment(store, moment, expected)
    const hash = await hashing.catch(() => undefined)
    if (hash === expected.hash) return { kind: 'same', revision: end.revision }
    const knownProblems = chain.problems
    chain = await verifyFiles(store, chain, { names: filesOf(moment) })
    if (chain.problems.some((problem) => !knownProblems.includes(problem))) continue
    // The files are intact, so a failure to read them says nothing about the cluster.
    await hashing
    return keysDiffer(end.revision)
  }
}

async function hashMoment(store: Store, moment: Moment, expected: ExpectedHash): Promise<number> {
  const { revision, compactRevision, laterChanges } = expected
  await using stored = await openMomentRecords(store, moment, { isVerified: true })
  const items = laterChanges.map((change, sub) => ({
    key: encodeRevision(change.revision, sub, change.isDeletion),
    value: storedKeyValue(change),
  }))
  const records = appendRecords(stored, items, {
    compactRevision,
    lastRevision: revision,
    leaseTtls: stored.leaseTtls,
  })
  return (await hashRecords(records, { compactRevision, maxRevision: revision })).hash
}
