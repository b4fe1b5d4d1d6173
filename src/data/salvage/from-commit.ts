// This module recovers a member from one commit of its database. It fills the commit's gaps from
// other pages, aligns the records with the log, and lets `Assembly` replay what is still missing.
import { Assembly } from './assembly.js'
import type { Commit } from './database/commits.js'
import { fillGaps } from './database/fill-gaps.js'
import type { KeyTree } from './database/key-tree.js'
import { createObsoleteTest } from './database/obsolete-records.js'
import type { Evidence, Recovery } from './evidence.js'
import { alignWithLog } from './replay/alignment.js'
import { createCandidates } from './replay/key-candidates.js'
import { LiveKeys } from './replay/live-keys.js'
import { repairValues } from './replay/repair-values.js'
import { containsRevision } from './report.js'
import { readSettings } from './settings/stored-settings.js'

export async function recoverFromCommit(
  { commit, tree }: { commit: Commit; tree: KeyTree },
  evidence: Evidence,
): Promise<Recovery> {
  const { store, survey, endIndex } = evidence
  const { consistentIndex, compactRevision } = commit
  const deps = { ...evidence, consistentIndex, compactRevision }
  const hasCompactedGap = tree.gaps.some(
    ({ position }) => (tree.leaves[position - 1]?.lastMain ?? 1) <= compactRevision,
  )
  const isObsolete = hasCompactedGap ? await createObsoleteTest(deps, survey) : () => false
  const filled = await fillGaps(tree, { ...deps, isObsolete })
  const alignment = await alignWithLog(filled, deps)
  const history = await repairValues(filled, alignment.sections, deps)
  const stored = await readSettings(commit, evidence)
  // The state before a compacted revision is unknown, so no replay can start there.
  const sections = alignment.sections.filter(
    ({ start, end }) =>
      start.revision >= compactRevision &&
      survey.log.covers({ after: start.index, through: end?.index ?? consistentIndex }),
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
    damagedValues: damaged.filter((it) => containsRevision(recovery.losses.revisions, it.revision)),
    notices: [...recovery.notices, ...repairs],
  }
}
