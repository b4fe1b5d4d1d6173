// This module starts a session of the backup agent: it decides where the backup continues, and
// opens the watch there.
//
//     the cluster                                    the backup continues with
//     has the same keys at the end of the backup     the next revision
//     has compacted changes that the backup lacks    a new run and a snapshot, after a gap
//     has another ID, position or keys               a new history and a snapshot
//     cannot be compared with a damaged backup       a new history and a snapshot
//
// Every new watch goes through this check, because a watch that resumed by itself would mix two
// histories after a restore. The watch is opened before the hashes are compared, so that a later
// restore ends it.
import type { Log } from '../../../platform/log.js'
import { GeneralError } from '../../../platform/operating-error.js'
import { type Chain, readChain } from '../chain/chain.js'
import { findWipe, wipeMessage } from '../chain/wiped-histories.js'
import { fetchCompactRevision, fetchRevision } from '../cluster/cluster-queries.js'
import { fetchClusterPosition, findHistoryMismatch } from '../cluster/history-checks.js'
import { type ChangeFeed, openChangeFeed } from './change-feed.js'
import type { HistoryVerifier, Rejection, VerifierDeps } from './history-verifier.js'
import type { BackupPosition, Journal } from './journal.js'

export interface ResumeDeps extends VerifierDeps {
  readonly journal: Journal
  readonly verifier: HistoryVerifier
  readonly log: Log
}

export interface Resumption {
  /** The changes after the journal's position. */
  readonly feed: ChangeFeed
  readonly compactRevision: number
  /** A snapshot must have at least this revision, or it would be combined with unusable changes. */
  readonly minSnapshotRevision: number
  /** The files before the session, or undefined if the session starts a new history. */
  readonly chain: Chain | undefined
}

export async function resumeBackup(deps: ResumeDeps): Promise<Resumption> {
  const { position } = deps.journal
  const outcome = position && (await continueHistory(deps, position))
  return outcome !== undefined && 'feed' in outcome ? outcome : startHistory(deps, outcome)
}

async function continueHistory(
  deps: ResumeDeps,
  position: BackupPosition,
): Promise<Resumption | Rejection> {
  const { connection, journal, verifier, store, signal, log } = deps
  const { lastRevision, sample } = position
  const recorded = { ...position, lastRevision: Math.max(lastRevision, sample?.revision ?? 0) }
  const revision = await fetchRevision(connection, signal)
  const cluster = await fetchClusterPosition(deps, { revision, recorded }, signal)
  const reason = findHistoryMismatch(recorded, cluster)
  if (reason !== undefined) return { kind: 'rejected', reason }
  const compactRevision = await fetchCompactRevision(deps)
  const hasAllRevisions = compactRevision <= lastRevision
  // The feed is opened before the comparison, so that a restore after the comparison ends the feed.
  const feedAfter = hasAllRevisions ? lastRevision : cluster.revision
  const feed = await openChangeFeed(deps, feedAfter + 1)
  await journal.publish()
  const chain = await readChain(store)
  const verdict = await verifier.verify(deps, { chain, position })
  if (verdict.kind === 'rejected') {
    feed.close()
    return verdict
  }
  // If the compaction came after `feedAfter` was chosen, the feed's changes would directly follow a
  // state that was not compared with the cluster.
  if (verdict.kind === 'disjoint' && feedAfter <= verdict.revision) {
    throw new GeneralError('the cluster compacted some revisions before they were backed up')
  }
  if (hasAllRevisions) log.info('backup resumed', { 'after-revision': lastRevision })
  else {
    log.error('the backup has a gap because the cluster compacted changes; taking a snapshot', {
      'from-revision': lastRevision + 1,
      'to-revision': compactRevision,
    })
  }
  const verifiedRevision = verdict.revision
  await journal.resume(cluster, { isSameHistory: true, hasAllRevisions, verifiedRevision })
  const isVerifiedRun = verdict.kind === 'same' && hasAllRevisions
  const minSnapshotRevision = isVerifiedRun ? position.runAfterRevision : cluster.revision
  return { feed, compactRevision, minSnapshotRevision, chain }
}

/** `rejection` is undefined for the first history of a backup. */
async function startHistory(
  deps: ResumeDeps,
  rejection: Rejection | undefined,
): Promise<Resumption> {
  const { reason, isAfterDamage } = rejection ?? {}
  const { connection, journal, store, signal, log } = deps
  const revision = await fetchRevision(connection, signal)
  const cluster = await fetchClusterPosition(deps, { revision, recorded: undefined }, signal)
  const compactRevision = await fetchCompactRevision(deps)
  const feed = await openChangeFeed(deps, cluster.revision + 1)
  const fields = { revision: cluster.revision, reason }
  if (reason === undefined) log.info('backup started', fields)
  else log.warn('starting a new history in the backup; earlier data is kept separately', fields)
  await journal.resume(cluster, { isSameHistory: false, isAfterDamage })
  if (reason !== undefined && !isAfterDamage) {
    await journal.publish()
    const wipe = findWipe(await readChain(store), { path: store.name })
    if (wipe !== undefined) log.error(wipeMessage, { 'earlier-data': wipe.source })
  }
  return { feed, compactRevision, minSnapshotRevision: cluster.revision, chain: undefined }
}
