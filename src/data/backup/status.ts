// This module derives the status of a backup from its files: how current it is, which revisions it
// lacks, and how much space it uses.

import { type Chain, lastSegment, readChain } from './chain.js'
import { coverageOf, type RevisionRange } from './moment.js'
import type { RevisionSample, SnapshotInfo } from './segment-header.js'
import type { Store } from './store.js'
import { readVerification, type Verification } from './verification-record.js'

export interface BackupStatus {
  readonly cluster: string
  /** The last revision in the backup. */
  readonly revision: number
  /**
   * The newest revision sample up to which the backup is complete, or undefined before the first
   * sample.
   */
  readonly reached: RevisionSample | undefined
  /** The number of revisions by which the cluster was ahead when it was last polled. */
  readonly behind: number
  readonly snapshots: readonly SnapshotInfo[]
  /** The revision ranges of the newest history that are lost. */
  readonly gaps: readonly RevisionRange[]
  readonly historyCount: number
  readonly fileCount: number
  readonly sizeBytes: number
  readonly verification: Verification | undefined
  readonly problems: readonly string[]
}

/** Returns the status, or undefined if the store contains no backup yet. */
export async function backupStatus(store: Store): Promise<BackupStatus | undefined> {
  const chain = await readChain(store)
  const segment = lastSegment(chain)
  if (segment === undefined) return undefined
  const { history, cluster } = segment.header
  const { last: revision, scan } = segment
  const histories = new Set(chain.runs.map((run) => run.segments[0]?.header.history))
  return {
    cluster,
    revision,
    reached: scan?.reached,
    gaps: gapsOf(chain, history),
    behind: Math.max(0, (scan?.sample?.revision ?? 0) - revision),
    snapshots: chain.runs.flatMap(({ snapshots }) => snapshots),
    historyCount: histories.size,
    fileCount: chain.stored.length,
    sizeBytes: chain.stored.reduce((sum, { size }) => sum + size, 0),
    verification: await readVerification(store),
    problems: chain.problems,
  }
}

/**
 * Returns the revision ranges of a history that are missing between the ranges that the backup
 * contains.
 */
export function gapsOf(chain: Chain, history: string): RevisionRange[] {
  const covered = coverageOf(chain, history)
  return covered
    .slice(1)
    .map(({ from }, index) => ({ from: (covered[index]?.to ?? 0) + 1, to: from - 1 }))
}
