// This module lists the commits from which a recovery can start, and compares them with each other.

import { countWhile } from '../../platform/count-while.js'
import { type Commit, locateBucket } from './database/commits.js'
import { compareRecords } from './database/compare-records.js'
import { compareLeaves, type KeyLeaf } from './database/key-leaf.js'
import { type KeyTree, lostTree, readKeyTree } from './database/key-tree.js'
import type { Evidence } from './evidence.js'

export interface Candidate {
  readonly commit: Commit
  readonly tree: KeyTree
}

/** Returns the commits with their trees. Those without gaps come first. */
export async function listCandidates(evidence: Evidence): Promise<Candidate[]> {
  const found: Candidate[] = []
  for (const commit of evidence.commits)
    found.push({ commit, tree: await readKeyTree(commit, evidence) })
  if (found.length === 0) return [{ commit: assumeCommit(evidence), tree: lostTree }]
  await compareLastCommits(found, evidence)
  const hasGaps = ({ tree }: Candidate): number => Math.sign(tree.gaps.length)
  return found
    .map((it) => checkEnd(checkStart(it, found, evidence), found, evidence))
    .sort((a, b) => hasGaps(a) - hasGaps(b))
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

/**
 * Such an old page can also lack the end of the compacted records, which no later record then
 * shows. A tree that ends before its compaction has a gap there, unless another commit confirms its
 * end.
 */
function checkEnd(
  candidate: Candidate,
  all: readonly Candidate[],
  { allLeaves }: Evidence,
): Candidate {
  const { commit, tree } = candidate
  const { compactRevision } = commit
  const root = locateBucket(commit, 'key')
  const last = tree.leaves.at(-1)
  const position = tree.leaves.length
  if (typeof root !== 'number' || last === undefined || last.lastMain >= compactRevision)
    return candidate
  if (tree.gaps.at(-1)?.position === position) return candidate
  const later = allLeaves.filter(({ lastMain }) => lastMain > last.lastMain)
  const isLastInFile = later.every(({ lastMain }) => lastMain <= compactRevision)
  const isConfirmed = all.some(
    (other) =>
      other.commit !== commit &&
      other.tree.leaves.at(-1)?.lastMain === last.lastMain &&
      (isLastInFile || locateBucket(other.commit, 'key') !== root),
  )
  if (later.length === 0 || isConfirmed) return candidate
  return { commit, tree: { ...tree, gaps: [...tree.gaps, { position, first: undefined }] } }
}

/** A commit rewrites whole leaves, so its lost writes can damage records of any age. */
export async function compareLastCommits(
  [last, previous]: readonly Candidate[],
  { scan, store }: Evidence,
): Promise<void> {
  if (last === undefined || previous?.commit.base !== 'previousCommit') return
  const others = previous.tree.leaves
  const isShared = (leaf: KeyLeaf): boolean =>
    others[countWhile(others, (it) => compareLeaves(it, leaf) < 0)] === leaf
  const stored = last.tree.leaves.filter((leaf) => !isShared(leaf))
  await compareRecords({ stored, others }, store, (record, other) => {
    if (other !== undefined) scan.suspects.addIfDifferent(record, other)
    return true
  })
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
