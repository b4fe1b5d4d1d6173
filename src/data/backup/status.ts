// status.ts: how far a backup reaches, what it lacks, and what it takes, as its files tell it.
import type { Heard, SnapshotNote } from './begin.js'
import { type Chain, lastFile, readChain } from './chain.js'
import { type Coverage, coverageOf } from './moment.js'
import { type Proof, proofIn } from './proof.js'
import type { Store } from './store.js'

export interface BackupStatus {
  readonly cluster: string
  /** The last revision that it has. */
  readonly revision: number
  /** Up to here the backup has everything; undefined before the first second. */
  readonly reached: Heard | undefined
  /** Revisions that the cluster was ahead when it was asked last. */
  readonly behind: number
  readonly snapshots: readonly SnapshotNote[]
  /** Of the newest history, revisions that are lost. */
  readonly gaps: readonly Coverage[]
  readonly historyCount: number
  readonly fileCount: number
  readonly sizeBytes: number
  readonly proof: Proof | undefined
  readonly problems: readonly string[]
}

/** Undefined: there is no backup yet. */
export async function backupStatus(store: Store): Promise<BackupStatus | undefined> {
  const chain = await readChain(store)
  const file = lastFile(chain)
  if (file === undefined) return undefined
  const { history, cluster } = file.begin
  const { last: revision, tail } = file
  const histories = new Set(chain.runs.map((run) => run.files[0]?.begin.history))
  return {
    ...{ cluster, revision, reached: tail?.reached, gaps: gapsOf(chain, history) },
    behind: Math.max(0, (tail?.heard?.revision ?? 0) - revision),
    snapshots: chain.runs.flatMap(({ snapshots }) => snapshots),
    historyCount: histories.size,
    fileCount: chain.stored.length,
    sizeBytes: chain.stored.reduce((sum, { size }) => sum + size, 0),
    proof: await proofIn(store),
    problems: chain.problems,
  }
}

export function gapsOf(chain: Chain, history: string): Coverage[] {
  const covered = coverageOf(chain, history)
  return covered
    .slice(1)
    .map(({ from }, at) => ({ from: (covered[at]?.to ?? 0) + 1, to: from - 1 }))
}
