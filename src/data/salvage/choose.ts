// This module tries the possible recoveries of a member in order, and selects the best one.
import { type Commit, locateBucket } from './database/commits.js'
import { type KeyTree, lostTree, readKeyTree } from './database/key-tree.js'
import type { Evidence, Recovery } from './evidence.js'
import { recoverFromCommit } from './from-commit.js'
import { recoverFromLog } from './from-log.js'
import { isExact, mergeRanges, type RevisionRange, rangeAfter } from './report.js'

interface Candidate {
  readonly commit: Commit
  readonly tree: KeyTree
}

/** `reachedIndex` is the highest log index of which any file of the member has evidence. */
export async function chooseRecovery(evidence: Evidence, reachedIndex: number): Promise<Recovery> {
  const candidates = await listCandidates(evidence)
  const reachedRevision = evidence.allLeaves.reduce((max, it) => Math.max(max, it.lastMain), 1)
  const results: Recovery[] = []
  const notices: string[] = []
  const add = (recovery: Recovery): void => {
    const isBehind = recovery.appliedIndex < reachedIndex || recovery.revision < reachedRevision
    results.push(isBehind ? withUnknownEnd(recovery) : recovery)
  }
  const exactResults = (): Recovery[] => results.filter(({ losses }) => isExact(losses))
  const isSettled = (): boolean => exactResults().some(({ isConfirmed }) => isConfirmed)

  async function tryLog(): Promise<void> {
    if (!evidence.startsEmpty || isSettled()) return
    const stored = candidates.find(({ tree }) => tree.leaves.length > 0)?.tree.leaves
    const recovery = await recoverFromLog(stored ?? evidence.allLeaves.slice(-1), evidence)
    if (recovery !== undefined) add(recovery)
    else notices.push('a replay of the whole WAL contradicts the database, and was not used')
  }

  // A replay of the whole log is slower, but it is the only check of compacted revisions.
  const isCompacted = candidates.some(({ commit }) => commit.compactRevision > 0)
  if (isCompacted) await tryLog()
  for (const [position, candidate] of candidates.entries()) {
    if (isSettled() || exactResults().length > 1) break
    if (candidates.slice(0, position).some((other) => isNoWorse(other, candidate, results)))
      continue
    add(await recoverFromCommit(candidate, evidence))
  }
  if (!isCompacted) await tryLog()
  const best = selectBest(results, reachedRevision)
  return { ...best, notices: [...notices, ...best.notices] }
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

/** Returns the commits with their trees. Those without gaps come first. */
async function listCandidates(evidence: Evidence): Promise<Candidate[]> {
  const found: Candidate[] = []
  for (const commit of evidence.commits)
    found.push({ commit, tree: await readKeyTree(commit, evidence) })
  if (found.length === 0) return [{ commit: assumeCommit(evidence), tree: lostTree }]
  const hasGaps = ({ tree }: Candidate): number => Math.sign(tree.gaps.length)
  return found.map((it) => checkStart(it, found, evidence)).sort((a, b) => hasGaps(a) - hasGaps(b))
}

/**
 * Nothing describes the root page of a bucket. If its write was lost, an old page in its place can
 * pass for the whole tree. Records before the tree's first one therefore count as a gap, unless
 * another commit starts with the same record.
 */
function checkStart(
  candidate: Candidate,
  all: readonly Candidate[],
  evidence: Evidence,
): Candidate {
  const { commit, tree } = candidate
  const root = locateBucket(commit, 'key')
  const first = tree.leaves[0]?.firstMain
  if (typeof root !== 'number' || tree.gaps[0]?.position === 0) return candidate
  if (first === evidence.allLeaves[0]?.firstMain) return candidate
  const isConfirmed = all.some((other) => {
    if (other === candidate || other.tree.leaves[0]?.firstMain !== first) return false
    const areBothNamed = commit.base !== 'pages' && other.commit.base !== 'pages'
    return areBothNamed || locateBucket(other.commit, 'key') !== root
  })
  return isConfirmed
    ? candidate
    : { commit, tree: { ...tree, gaps: [...lostTree.gaps, ...tree.gaps] } }
}

/** Returns the stand-in for a commit if no root page is left. */
function assumeCommit({ allLeaves, endIndex }: Evidence): Commit {
  return {
    base: 'pages',
    buckets: new Map(),
    metaItems: [],
    consistentIndex: endIndex,
    compactRevision: allLeaves.reduce((max, { lastSkipped }) => Math.max(max, lastSkipped), 0),
  }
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
  const cost = ({ losses: { revisions, auth, leases }, isConfirmed }: Recovery): number =>
    revisions.reduce((sum, { from, to }) => sum + Math.min(to, end) - from + 1, 0) +
    Number(auth) +
    Number(leases) +
    (isConfirmed ? 0 : 0.5)
  const best = results.reduce((a, b) => (cost(b) < cost(a) ? b : a))
  const isContradicted = results.some(
    ({ losses, revision, keyCount }) =>
      isExact(losses) && (revision !== best.revision || keyCount !== best.keyCount),
  )
  if (best.isConfirmed || !isContradicted) return best
  const notice = 'two commits of the database look intact, but they lead to different keys'
  return { ...withLostRange(best, rangeAfter(1)), notices: [...best.notices, notice] }
}
