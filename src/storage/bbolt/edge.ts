// edge.ts: the right edge of a tree in a file, from its root down to its last leaf. New items with
// keys above all others change nothing else: the last leaf and the branches above it are written
// again elsewhere, and name the pages that stay.
//
//     level 2                [•  •]              kept[1]: all but the last child
//     level 1       [• •]        [• • •]         kept[0]: all but the last child
//     level 0        ▪ ▪          ▪ ▪ ▪ ← items
import { Leaf } from './leaf.js'
import { bucketHeaderSize, type ChildRef, type Item, pageFlag, readPageId } from './page.js'
import type { PageBlock, PageFile } from './page-file.js'
import { type BucketEntry, parseInlineLeaf } from './reader.js'
import { branchChildren, depthMax } from './walk.js'

export interface TreeEdge {
  /** What the root tree says of the bucket; still true when nothing is added to it. */
  readonly value: Buffer
  /** For each level of branches, from the lowest: the children that its last branch keeps. */
  readonly retainedChildren: readonly (readonly ChildRef[])[]
  /** Of the last leaf, to be written again in front of new ones. */
  readonly items: readonly Item[]
  /** New keys are above it. */
  readonly lastKey: Uint8Array
}

/** @throws CorruptionError for a tree that cannot be added to */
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
    const children = branchChildren(pages, block)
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
  // Nothing fits behind a value of several pages, and it would be written again and again.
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
