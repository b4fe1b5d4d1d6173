// This module merges several sorted key lists into one. The lists are ordered from older to newer
// records, so if a key is in more than one, the last list wins.
import { OperatingError } from '../../../platform/operating-error.js'
import type { Interval } from './interval.js'
import { KeyBlock } from './key-block.js'

/** Yields, in order, the blocks that may contain keys of `interval`. */
export type KeyList = (interval: Interval) => AsyncIterable<KeyBlock>

/** A key list cannot be read. The records that it indexes may still be intact. */
export class BrokenListError extends OperatingError {
  readonly code = 'brokenKeyList'
}

interface ListCursor {
  readonly listIndex: number
  readonly blocks: AsyncIterator<KeyBlock>
  /** The current block, positioned at the list's next key. */
  block: KeyBlock
}

/**
 * `firstBlockBytes` is the size of the first output block, which is small because often only one
 * key is requested. `blockBytes` is the size of later blocks. A block is made larger if a single
 * entry does not fit.
 */
const [firstBlockBytes, blockBytes] = [1024, 64 * 1024]

/** Yields the newest entry of each key in `interval`, omitting deleted keys. */
export async function* mergeKeyLists(
  lists: readonly KeyList[],
  interval: Interval,
): AsyncGenerator<KeyBlock, void, undefined> {
  /** The unfinished lists, sorted by their next key. For equal keys, the newer list comes first. */
  const cursors: ListCursor[] = []
  for (const [listIndex, list] of lists.entries()) {
    const blocks = list(interval)[Symbol.asyncIterator]()
    const block = await nextBlock(blocks, interval)
    if (block === undefined) continue
    cursors.unshift({ listIndex, blocks, block })
    reinsertFirst(cursors)
  }
  // Entries are copied into one buffer, so that the consumer reads contiguous memory.
  let output = Buffer.allocUnsafe(firstBlockBytes)
  let size = 0
  const lastKey: KeyRef = { bytes: Buffer.alloc(0), keyStart: 0, keyEnd: -1 }
  for (let [first] = cursors; first !== undefined; [first] = cursors) {
    const { blocks, block } = first
    if (compareKeys(block, lastKey) !== 0) {
      lastKey.bytes = block.bytes
      lastKey.keyStart = block.keyStart
      lastKey.keyEnd = block.keyEnd
      if (!block.isDeletion) {
        if (size + block.entrySize > output.length) {
          if (size > 0) yield new KeyBlock(output.subarray(0, size))
          output = Buffer.allocUnsafeSlow(Math.max(blockBytes, block.entrySize))
          size = 0
        }
        size = block.copyTo(output, size)
      }
    }
    const next = block.next() ? block : await nextBlock(blocks, interval)
    if (next === undefined) cursors.shift()
    else {
      first.block = next
      reinsertFirst(cursors)
    }
  }
  if (size > 0) yield new KeyBlock(output.subarray(0, size))
}

async function nextBlock(blocks: AsyncIterator<KeyBlock>, interval: Interval) {
  for (;;) {
    const { value, done } = await blocks.next()
    if (done) return undefined
    if (value.seek(interval)) return value
  }
}

/** Moves the first cursor to its sorted position. All the others are already sorted. */
function reinsertFirst(cursors: ListCursor[]): void {
  const moved = cursors[0] as ListCursor
  let at = 0
  for (; at + 1 < cursors.length; at++) {
    const next = cursors[at + 1] as ListCursor
    const difference = compareKeys(next.block, moved.block)
    if (difference > 0 || (difference === 0 && next.listIndex < moved.listIndex)) break
    cursors[at] = next
  }
  cursors[at] = moved
}

interface KeyRef {
  bytes: Buffer
  keyStart: number
  keyEnd: number
}

/**
 * Returns a negative number if `left` sorts first. Both keys lie in large buffers, and creating
 * views of them would cost more than this loop.
 */
function compareKeys(left: KeyRef, right: KeyRef): number {
  const [a, b] = [left.bytes, right.bytes]
  const shift = right.keyStart - left.keyStart
  const end = Math.min(left.keyEnd, right.keyEnd - shift)
  for (let at = left.keyStart; at < end; at++) {
    const difference = (a[at] as number) - (b[at + shift] as number)
    if (difference !== 0) return difference
  }
  return left.keyEnd - right.keyEnd + shift
}
