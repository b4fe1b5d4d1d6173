// This module lists the leaves of a commit's `key` bucket, and the gaps between them. The bucket is
// ordered by revision, so a lost page is a known range of revisions. After the last compaction no
// revision is skipped, which also exposes a stale page that lacks its newest records.
import { compareRevisions, type Revision } from '../../../storage/mvcc/key-index.js'
import { decodeRevision } from '../../../storage/schema.js'
import { type Commit, locateBucket } from './commits.js'
import {
  describeKeyLeaf,
  firstOf,
  isSuccessor,
  type KeyLeaf,
  lastOf,
  revisionBefore,
} from './key-leaf.js'
import type { LeafStore } from './leaf-store.js'
import type { PageScan } from './page-scan.js'
import { type PageBounds, readChildren, walkDamagedTree } from './tree-walk.js'

/** A place at which records may be missing. */
export interface TreeGap {
  /** The number of leaves before the gap. */
  readonly position: number
  /** The first missing record, if a branch page names it. */
  readonly first: Revision | undefined
}

export interface KeyTree {
  readonly leaves: readonly KeyLeaf[]
  readonly gaps: readonly TreeGap[]
}

/** The position before all records. The first write has revision 2. */
export const origin: Revision = { main: 1, sub: 0 }

export const lostTree: KeyTree = { leaves: [], gaps: [{ position: 0, first: undefined }] }

export async function readKeyTree(
  commit: Commit,
  { scan, store }: { scan: PageScan; store: LeafStore },
): Promise<KeyTree> {
  const location = locateBucket(commit, 'key')
  if (location === undefined) return lostTree
  const leaves: KeyLeaf[] = []
  const gaps: TreeGap[] = []

  function addGap(first: Revision | undefined): void {
    if (gaps.at(-1)?.position !== leaves.length) gaps.push({ position: leaves.length, first })
  }

  function addLeaf(leaf: KeyLeaf | undefined): boolean {
    if (leaf === undefined || leaf.lastSkipped > commit.compactRevision) return false
    const previous = leaves.at(-1)
    const isUncompacted = revisionBefore(firstOf(leaf)) > commit.compactRevision
    if (isUncompacted && !isSuccessor(previous ? lastOf(previous) : origin, firstOf(leaf))) {
      addGap(undefined)
    }
    leaves.push(leaf)
    return true
  }

  if (typeof location === 'number') {
    await walkDamagedTree(scan, location, {
      takeLeaf: (id, bounds) =>
        fitsBounds(scan.keyLeaves[id], bounds) && addLeaf(scan.keyLeaves[id]),
      onLostPage: ({ first }) => addGap(first && decodeRevision(first)),
    })
  } else if (location.count > 0) {
    const copies = describeKeyLeaf(location, 0) && (await store.append([...location]))
    if (!copies?.every(addLeaf)) return lostTree
  }
  return { leaves, gaps }
}

function fitsBounds(leaf: KeyLeaf | undefined, { first, end }: PageBounds): boolean {
  if (leaf === undefined) return false
  const compare = (revision: Revision, bound: Uint8Array): number => {
    const decoded = decodeRevision(bound)
    return decoded === undefined ? Number.NaN : compareRevisions(revision, decoded)
  }
  if (first !== undefined && compare(firstOf(leaf), first) !== 0) return false
  return end === undefined || compare(lastOf(leaf), end) < 0
}

/**
 * Returns the last sub-revision of each uncompacted revision that ends a leaf, if some branch page
 * names the next revision as the start of the following leaf.
 */
export async function findRevisionEnds(
  scan: PageScan,
  compactRevision: number,
): Promise<Map<number, number>> {
  const lastSubs = new Map<number, number>()
  for (const branchId of scan.branchIds) {
    const children = await readChildren(scan, branchId)
    for (const [index, { id, key }] of children.entries()) {
      const leaf = scan.keyLeaves[id]
      if (leaf === undefined || leaf.lastMain <= compactRevision) continue
      const end = children[index + 1]?.key
      const next = end && decodeRevision(end)
      if (next?.sub !== 0 || !fitsBounds(leaf, { first: key, end })) continue
      if (isSuccessor(lastOf(leaf), next)) lastSubs.set(leaf.lastMain, leaf.lastSub)
    }
  }
  return lastSubs
}
