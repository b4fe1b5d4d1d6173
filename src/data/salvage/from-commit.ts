// This module recovers a member from one commit of its database. It fills the commit's gaps from
// other pages, aligns the records with the log, and lets `Assembly` replay what is still missing.
import { Assembly } from './assembly.js'
import type { Commit } from './database/commits.js'
import { fillGaps, type KeyHistory } from './database/fill-gaps.js'
import { findRevisionEnds, type KeyTree } from './database/key-tree.js'
import { findObsoleteRecords, noObsoleteRecords } from './database/obsolete-records.js'
import type { Evidence, Recovery } from './evidence.js'
import { alignWithLog, type Section } from './replay/alignment.js'
import { createCandidates } from './replay/key-candidates.js'
import { LiveKeys } from './replay/live-keys.js'
import { repairValues } from './replay/repair-values.js'
import {
  clipRanges,
  containsRevision,
  mergeRanges,
  overlapsRanges,
  type RevisionRange,
} from './report.js'
import { readSettings } from './settings/stored-settings.js'

/** A recovery, with what the log has shown about the records of its commit. */
export interface CommitRecovery extends Recovery {
  /** The revision from which on the log has the puts, or undefined if it has none of them. */
  readonly loggedFrom: number | undefined
  /** The revisions whose records contradict the log, and were not repaired. */
  readonly contradicted: readonly RevisionRange[]
  /** The first revision whose record contradicts the earlier records. */
  readonly misfit: number | undefined
}

export async function recoverFromCommit(
  { commit, tree }: { commit: Commit; tree: KeyTree },
  evidence: Evidence,
): Promise<CommitRecovery> {
  const { store, survey, endIndex } = evidence
  const { consistentIndex, compactRevision } = commit
  const deps = { ...evidence, consistentIndex, compactRevision }
  const filled = await fillFromOtherPages(tree, deps)
  const alignment = await alignWithLog(filled, deps)
  const history = await repairValues(filled, [alignment.head, ...alignment.sections], deps)
  const stored = await readSettings(commit, evidence)
  const isLogged = ({ start, end }: Section): boolean =>
    survey.log.covers({ after: start.index, through: end?.index ?? consistentIndex })
  // The state before a compacted revision is unknown, so no replay can start there.
  const sections = alignment.sections.filter(
    (section) => section.start.revision >= compactRevision && isLogged(section),
  )
  const candidates = await createCandidates(survey.log, [
    ...sections.map(({ start, end }) => ({
      after: start.index,
      through: end?.index ?? consistentIndex,
    })),
    { after: Math.min(alignment.newest?.index ?? 0, consistentIndex), through: endIndex },
  ])
  const keys = new LiveKeys({
    store,
    candidates,
    compactRevision,
    isKnownLease: stored.leases.isKnown,
  })
  const assembly = new Assembly({ evidence, commit, history, stored, keys })
  for (const { start, end } of sections) if (end !== undefined) await assembly.repair(start, end)
  const lastStart = sections.find(({ end }) => end === undefined)?.start
  const recovery =
    (lastStart && (await assembly.finishFrom(lastStart))) ??
    (await assembly.finishAfterRecords(alignment))
  const { repairedCount, damaged } = history
  const repairs =
    repairedCount > 0 ? [`damaged values that were repaired from the WAL: ${repairedCount}`] : []
  return {
    ...recovery,
    loggedFrom: (alignment.sections.findLast((it) => !isLogged(it)) ?? alignment.head).end
      ?.revision,
    contradicted: history.contradicted,
    misfit: keys.firstContradiction,
    damagedValues: damaged.filter((it) => containsRevision(recovery.losses.revisions, it.revision)),
    notices: [...recovery.notices, ...repairs],
  }
}

async function fillFromOtherPages(
  tree: KeyTree,
  deps: Evidence & { compactRevision: number },
): Promise<KeyHistory> {
  if (tree.gaps.length === 0) return { leaves: tree.leaves, gaps: [] }
  const { scan, survey, compactRevision } = deps
  const fillDeps = { ...deps, revisionEnds: await findRevisionEnds(scan, compactRevision) }
  // The search for obsolete records reads most of the file, so it is skipped if it cannot matter.
  const compactedGaps = clipRanges(gapRanges(tree), { from: 0, to: compactRevision })
  const referenced = new Set(tree.leaves)
  const hasCandidates = deps.allLeaves.some(
    (leaf) =>
      overlapsRanges(compactedGaps, { from: leaf.firstMain, to: leaf.lastMain }) &&
      !referenced.has(leaf),
  )
  const obsolete = hasCandidates ? await findObsoleteRecords(deps, survey) : noObsoleteRecords
  return fillGaps(tree, { ...fillDeps, obsolete })
}

/** Returns the revisions around each gap of the tree. */
export const gapRanges = ({ leaves, gaps }: KeyTree): RevisionRange[] =>
  mergeRanges(
    gaps.map(({ position }) => ({
      from: leaves[position - 1]?.lastMain ?? 1,
      to: leaves[position]?.firstMain ?? Number.POSITIVE_INFINITY,
    })),
  )
