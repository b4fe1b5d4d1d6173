// This module follows the references of a damaged B+tree. For each page that is missing, or that is
// not the one that its parent describes, it reports the first key that the page should have.

import { createMeta } from '../../../storage/bbolt/builder.js'
import { type ChildRef, pageFlag, readPageHeader } from '../../../storage/bbolt/page.js'
import { PageFile } from '../../../storage/bbolt/page-file.js'
import { depthMax, parseBranchChildren } from '../../../storage/bbolt/walk.js'
import { CorruptionError } from '../../../storage/errors.js'
import { type PageScan, readBlock } from './page-scan.js'

/** What a parent says about the keys of a page. The root of a tree has no bounds. */
export interface PageBounds {
  readonly first: Uint8Array | undefined
  /** The first key of the next page. */
  readonly end: Uint8Array | undefined
}

export interface TreeVisitor {
  /** Takes the page as a leaf. Returns false unless it is an intact leaf within the bounds. */
  takeLeaf(id: number, bounds: PageBounds): boolean | Promise<boolean>
  onLostPage(bounds: PageBounds): void
}

export async function walkDamagedTree(
  scan: PageScan,
  rootId: number,
  visitor: TreeVisitor,
): Promise<void> {
  async function visitBranch(id: number, bounds: PageBounds, depth: number): Promise<void> {
    const children = depth < depthMax ? await readChildren(scan, id) : []
    if (!isWithinBounds(children, bounds)) return visitor.onLostPage(bounds)
    for (const [index, child] of children.entries()) {
      const childBounds = { first: child.key, end: children[index + 1]?.key ?? bounds.end }
      const isLeaf = visitor.takeLeaf(child.id, childBounds)
      // An `await` for every leaf would take longer than checking it.
      if (isLeaf !== true && !(await isLeaf)) await visitBranch(child.id, childBounds, depth + 1)
    }
  }

  const unbounded = { first: undefined, end: undefined }
  if (!(await visitor.takeLeaf(rootId, unbounded))) await visitBranch(rootId, unbounded, 0)
}

/** Returns the children of a branch, or none if the page is not an intact branch. */
export async function readChildren(scan: PageScan, id: number): Promise<ChildRef[]> {
  // The pages beyond the end of a truncated file are lost, but the branch that names them is
  // intact.
  const meta = createMeta(scan.pageSizeBytes, id, Number.MAX_SAFE_INTEGER)
  const pages = new PageFile('', scan.handle, meta, { reusesMemory: false })
  const data = await readBlock(scan, id)
  if (data === undefined) return []
  const header = readPageHeader(data)
  try {
    const block = { header, data, offset: pages.offsetOf(id) }
    return header.flags === pageFlag.branch ? parseBranchChildren(pages, block) : []
  } catch (error) {
    if (error instanceof CorruptionError) return []
    throw error
  }
}

/** Returns whether a page with these items, of which there must be one, fits its parent. */
export function isWithinBounds(
  items: readonly { key: Uint8Array }[],
  { first, end }: PageBounds,
): boolean {
  const firstKey = items[0]?.key
  const lastKey = items.at(-1)?.key
  if (firstKey === undefined || lastKey === undefined) return false
  if (first !== undefined && Buffer.compare(firstKey, first) !== 0) return false
  return end === undefined || Buffer.compare(lastKey, end) < 0
}
