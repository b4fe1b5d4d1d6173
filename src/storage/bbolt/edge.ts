// This module reads the right edge of a B+tree in a bbolt file: the path from the root to the last
// leaf. Appending keys that are greater than all existing ones changes only this path. The last
// leaf and the branches above it are rewritten to new pages, which refer to the unchanged pages. In
// the diagram, [ ] is a branch, • a reference to a child, and ▪ a leaf:
//
//     level 2                [•  •]              retainedChildren[1]: all but the last child
//     level 1       [• •]        [• • •]         retainedChildren[0]: all but the last child
//     level 0        ▪ ▪          ▪ ▪ ▪          items: the contents of the last leaf
import { Leaf } from './leaf.js'
import { bucketHeaderSize, type ChildRef, type Item, pageFlag, readPageId } from './page.js'
import type { PageBlock, PageFile } from './page-file.js'
import { type BucketEntry, parseInlineLeaf } from './reader.js'
import { depthMax, parseBranchChildren } from './walk.js'

export interface TreeEdge {
  /** The bucket's value in the root tree. It remains valid if nothing is appended to the bucket. */
  readonly value: Buffer
  /** For each branch level, lowest first, the children of the last branch that stay unchanged. */
  readonly retainedChildren: readonly (readonly ChildRef[])[]
  /** The items of the last leaf, which are rewritten before the new items. */
  readonly items: readonly Item[]
  /** The greatest existing key. New keys must be greater. */
  readonly lastKey: Uint8Array
}

/**
 * Reads the right edge of the bucket's tree.
 * @throws CorruptionError if the tree is damaged and cannot be appended to.
 */
export async function readEdge(pages: PageFile, bucket: BucketEntry): Promise<TreeEdge> {
  const { value, offset } = bucket
  const root = readPageId(value, 0)
  if (root === 0) {
    const page = value.subarray(bucketHeaderSize)
    return createEdge(value, [], [...parseInlineLeaf(pages, page, offset + bucketHeaderSize)])
  }
  const retainedChildren: ChildRef[][] = []
  let lastChild: ChildRef = { id: root, key: Buffer.alloc(0) }
  while (retainedChildren.length < depthMax) {
    const block = await pages.readBlock(lastChild.id, await pages.fetch([lastChild.id]))
    if (block.header.flags === pageFlag.leaf)
      return edgeFromLeaf(pages, block, { value, retainedChildren })
    if (block.header.flags !== pageFlag.branch) {
      throw pages.corruptionError(
        block.offset + 8,
        'a branch or a leaf',
        `page flags ${block.header.flags}`,
      )
    }
    const children = parseBranchChildren(pages, block)
    lastChild = children.pop() ?? lastChild
    retainedChildren.unshift(children)
  }
  throw pages.corruptionError(offset, `at most ${depthMax} levels`, 'more')
}

function edgeFromLeaf(
  pages: PageFile,
  { header, data, offset }: PageBlock,
  { value, retainedChildren }: Pick<TreeEdge, 'value' | 'retainedChildren'>,
): TreeEdge {
  const { id, count, overflow } = header
  const items = [...new Leaf({ data, offset, count, holdsBuckets: false }, pages.corruptionError)]
  const [first] = items
  if (overflow === 0 || first === undefined) return createEdge(value, retainedChildren, items)
  // Keep a leaf with overflow pages unchanged. No item fits after its large value, and every append
  // would otherwise rewrite the whole leaf.
  const [lowestLevel = [], ...higherLevels] = retainedChildren
  const childrenWithLeaf = [[...lowestLevel, { id, key: first.key }], ...higherLevels]
  return { ...createEdge(value, childrenWithLeaf, items), items: [] }
}

function createEdge(
  value: Buffer,
  retainedChildren: TreeEdge['retainedChildren'],
  items: readonly Item[],
): TreeEdge {
  return { value, retainedChildren, items, lastKey: items.at(-1)?.key ?? Buffer.alloc(0) }
}
