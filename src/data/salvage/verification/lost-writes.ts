// A member can lose a write although its database stays well formed. The later revisions are then
// those that its clients have seen, so a salvage keeps them. This module finds such a write in a
// recovery from a commit, in order to report it.
import type { Commit } from '../database/commits.js'
import type { Evidence } from '../evidence.js'
import type { CommitRecovery } from '../from-commit.js'
import { findFirstLogged } from './anchors.js'
import { verifyWrites } from './verify-writes.js'

/** Returns the first revision that differs from the log, unless an earlier loss explains that. */
export async function findLostWrite(
  { commit, recovery }: { commit: Commit; recovery: CommitRecovery },
  evidence: Evidence,
): Promise<number | undefined> {
  const { leaves, losses } = recovery
  const firstLost = losses.revisions[0]?.from ?? Number.POSITIVE_INFINITY
  const loggedFrom = await findFirstLogged(leaves, recovery.loggedFrom, evidence)
  if (firstLost <= Math.max(loggedFrom ?? 0, 2)) return undefined
  // The entries after the commit have just been replayed, so they need no verification.
  const { divergence } = await verifyWrites(
    { commit, tree: { leaves, gaps: [] } },
    { ...evidence, endIndex: Math.min(commit.consistentIndex, evidence.endIndex) },
    { loggedFrom, lastRevision: recovery.revision, hasLaterRecords: true },
  )
  return divergence && divergence.revision < firstLost ? divergence.revision : undefined
}
