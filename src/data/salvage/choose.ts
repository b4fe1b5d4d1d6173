// This module tries the possible recoveries of a member in order, and selects the best one.
import { type Candidate, listCandidates } from './candidates.js'
import type { Commit } from './database/commits.js'
import type { Evidence, Recovery } from './evidence.js'
import { type CommitRecovery, recoverFromCommit } from './from-commit.js'
import { recoverFromLog } from './from-log.js'
import { isExact, mergeRanges, type RevisionRange, rangeAfter } from './report.js'
import { findLostWrite } from './verification/lost-writes.js'

/** `reachedIndex` is the highest log index of which any file of the member has evidence. */
export async function chooseRecovery(evidence: Evidence, reachedIndex: number): Promise<Recovery> {
  const first = await chooseWithRules(evidence, reachedIndex)
  const rules = isExact(first.losses) ? undefined : evidence.rules.alternative()
  if (rules === undefined) return first
  return selectBest([await chooseWithRules({ ...evidence, rules }, reachedIndex), first], 1)
}

async function chooseWithRules(evidence: Evidence, reachedIndex: number): Promise<Recovery> {
  const candidates = await listCandidates(evidence)
  const reachedRevision = evidence.allLeaves.reduce((max, it) => Math.max(max, it.lastMain), 1)
  const results: Recovery[] = []
  let isContradicted = false
  // A recovery keeps its leaves when losses are added to it, so they identify its origin.
  const origins = new Map<Recovery['leaves'], { commit: Commit; recovery: CommitRecovery }>()
  const add = (recovery: Recovery): void => {
    const isBehind = recovery.appliedIndex < reachedIndex || recovery.revision < reachedRevision
    results.push(isBehind ? withUnknownEnd(recovery) : recovery)
  }
  const exactResults = (): Recovery[] => results.filter(({ losses }) => isExact(losses))
  const isSettled = (): boolean => exactResults().some(({ isConfirmed }) => isConfirmed)

  // A replay of the whole log is slower than reading a commit, but it verifies everything.
  if (evidence.startsEmpty) {
    const stored = candidates.find(({ tree }) => tree.leaves.length > 0)?.tree.leaves
    const recovery = await recoverFromLog(stored ?? evidence.allLeaves.slice(-1), evidence)
    if (recovery !== undefined) add(recovery)
    else isContradicted = true
  }
  for (const [position, candidate] of candidates.entries()) {
    // An exact result that the log has not confirmed is compared with that of one more commit.
    if (isSettled() || exactResults().length > 1) break
    if (candidate.commit.base === 'pages' && exactResults().length > 0) continue
    if (candidates.slice(0, position).some((other) => isNoWorse(other, candidate, results)))
      continue
    const recovery = await recoverFromCommit(candidate, evidence)
    origins.set(recovery.leaves, { commit: candidate.commit, recovery })
    add(recovery)
  }
  const best = selectBest(results, reachedRevision)
  const origin = origins.get(best.leaves)
  const lostWrite = origin && (await findLostWrite(origin, evidence))
  if (lostWrite !== undefined) return withLostWrite(best, lostWrite)
  return isContradicted ? withContradiction(best, evidence) : best
}

function withLostWrite(recovery: Recovery, revision: number): Recovery {
  const notice =
    `from revision ${revision} on, the database differs from what the WAL's requests write, ` +
    'so the member may have lost a write; its records were saved as they are'
  const notices = [notice, ...recovery.notices]
  return { ...withLostRange(recovery, rangeAfter(revision - 1)), notices }
}

/** Marks a recovery from a database that a replay of the whole log has contradicted. */
async function withContradiction(recovery: Recovery, evidence: Evidence): Promise<Recovery> {
  // The database may belong to another cluster, or lack a write that is now compacted. The
  // contradiction is explained only if it was damage that the recovery has repaired or reported.
  const isExplained =
    !isExact(recovery.losses) ||
    (recovery.isConfirmed && (await recoverFromLog(recovery.leaves, evidence)) !== undefined)
  const notice = 'a replay of the whole WAL contradicts the database, and was not used'
  const checked = isExplained ? recovery : withLostRange(recovery, rangeAfter(1))
  return { ...checked, notices: [notice, ...recovery.notices] }
}

/** Marks a recovery after which the member has applied unknown entries. */
export function withUnknownEnd(recovery: Recovery): Recovery {
  const { losses } = withLostRange(recovery, rangeAfter(recovery.revision))
  return { ...recovery, losses: { ...losses, auth: true, leases: true } }
}

export function withLostRange(recovery: Recovery, range: RevisionRange): Recovery {
  const revisions = mergeRanges([...recovery.losses.revisions, range])
  return { ...recovery, losses: { ...recovery.losses, revisions } }
}

/** Returns whether `tried` makes the slow recovery from `next`, with the same gaps, pointless. */
function isNoWorse(tried: Candidate, next: Candidate, results: readonly Recovery[]): boolean {
  const gapsOf = ({ tree }: Candidate): string[] =>
    tree.gaps.map(
      ({ position }) => `${tree.leaves[position - 1]?.offset} ${tree.leaves[position]?.offset}`,
    )
  const nextGaps = new Set(gapsOf(next))
  const sharesGaps =
    next.tree.leaves.length === 0 || gapsOf(tried).every((gap) => nextGaps.has(gap))
  return (
    tried.tree.gaps.length > 0 &&
    sharesGaps &&
    tried.commit.compactRevision === next.commit.compactRevision &&
    tried.commit.consistentIndex >= next.commit.consistentIndex &&
    results.some(({ losses }) => !losses.auth && !losses.leases)
  )
}

function selectBest(results: readonly Recovery[], reachedRevision: number): Recovery {
  const end = Math.max(reachedRevision, ...results.map(({ revision }) => revision)) + 1
  const cost = ({ losses: { revisions, auth, leases } }: Recovery): number =>
    revisions.reduce((sum, { from, to }) => sum + Math.min(to, end) - from + 1, 0) +
    Number(auth) +
    Number(leases)
  const compare = (a: Recovery, b: Recovery): number =>
    cost(a) - cost(b) ||
    b.appliedIndex - a.appliedIndex ||
    Number(b.isConfirmed) - Number(a.isConfirmed)
  const best = results.reduce((a, b) => (compare(b, a) < 0 ? b : a))
  const isContradicted = results.some(
    ({ losses, revision, keyCount }) =>
      isExact(losses) && (revision !== best.revision || keyCount !== best.keyCount),
  )
  if (best.isConfirmed || !isContradicted) return best
  const notice = 'two commits of the database look intact, but they lead to different keys'
  return { ...withLostRange(best, rangeAfter(1)), notices: [...best.notices, notice] }
}
