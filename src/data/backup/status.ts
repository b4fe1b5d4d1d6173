// This module derives the status of a backup from its files: how current it is, which revisions it
// lacks, and how much space it uses.

import { type Chain, lastSegment, readChain } from './chain.js'
import { coveredRevisionRanges, type RevisionRange } from './moment.js'
import type { RevisionSample, SnapshotInfo } from './segment-header.js'
import type { Store } from './store.js'
import { readVerification, type Verification } from './verification-record.js'

export interface BackupStatus {
  readonly cluster: string
  /** The last revision in the backup. */
  readonly revision: number
  /**
   * The time and revision of the newest poll of the cluster that the backup has caught up with, or
   * undefined if there is none.
   */
  readonly reachedSample: RevisionSample | undefined
  /** The number of revisions by which the cluster was ahead when it was last polled. */
  readonly lagRevisions: number
  readonly snapshots: readonly SnapshotInfo[]
  /**
   * The revision ranges that are lost. Only the newest history is considered. A history is one
   * unbroken sequence of revisions, and a new one starts whenever the cluster is restored or
   * replaced.
   */
  readonly gaps: readonly RevisionRange[]
  readonly historyCount: number
  readonly fileCount: number
  readonly sizeBytes: number
  /**
   * The last successful comparison of the backup with its cluster, or undefined if there has been
   * none.
   */
  readonly verification: Verification | undefined
  readonly problems: readonly string[]
}

/** Returns the status, or undefined if the store contains no backup yet. */
export async function readBackupStatus(store: Store): Promise<BackupStatus | undefined> {
  const chain = await readChain(store)
  const segment = lastSegment(chain)
  if (segment === undefined) return undefined
  const { history, clusterId } = segment.header
  const { lastRevision: revision, scan } = segment
  const histories = new Set(chain.runs.map((run) => run.segments[0]?.header.history))
  return {
    cluster: clusterId,
    revision,
    reachedSample: scan?.reachedSample,
    gaps: findRevisionGaps(chain, history),
    lagRevisions: Math.max(0, (scan?.sample?.revision ?? 0) - revision),
    snapshots: chain.runs.flatMap(({ snapshots }) => snapshots),
    historyCount: histories.size,
    fileCount: chain.storedFiles.length,
    sizeBytes: chain.storedFiles.reduce((sum, { size }) => sum + size, 0),
    verification: await readVerification(store),
    problems: chain.problems,
  }
}

/**
 * Returns the revision ranges of a history that are missing between the ranges that the backup
 * contains.
 */
export function findRevisionGaps(chain: Chain, history: string): RevisionRange[] {
  const covered = coveredRevisionRanges(chain, history)
  return covered
    .slice(1)
    .map(({ from }, index) => ({ from: (covered[index]?.to ?? 0) + 1, to: from - 1 }))
}
