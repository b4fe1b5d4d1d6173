// newest.ts: several lists of keys, each in order, made one. Each is of later records than those
// before it: where more than one has a key, the last list counts.
import type { Interval } from './interval.js'
import { KeyBlock } from './key-block.js'

/** The blocks that may have keys of an interval, in order. */
export type KeyList = (interval: Interval) => AsyncIterable<KeyBlock>

/** A list cannot be read. The records that it is of may be in order. */
export class BrokenListError extends Error {
  override readonly name = 'BrokenListError'
}

interface ListCursor {
  readonly listIndex: number
  readonly blocks: AsyncIterator<KeyBlock>
  /** Stands at the next key. */
  block: KeyBlock
}

/** Of what is handed on together, unless one key is longer. Often only one key is asked for. */
const [firstBlockBytes, blockBytes] = [1024, 64 * 1024]

/** Deleted keys are left out. */
export async function* mergeKeyLists(
  lists: readonly KeyList[],
  interval: Interval,
): AsyncGenerator<KeyBlock, void, undefined> {
  /** In the order of their next keys. */
  const cursors: ListCursor[] = []
  for (const [listIndex, list] of lists.entries()) {
    const blocks = list(interval)[Symbol.asyncIterator]()
    const block = await nextBlock(blocks, interval)
    if (block === undefined) continue
    cursors.unshift({ listIndex, blocks, block })
    reinsertFirst(cursors)
  }
  // Side by side, for who looks at them one after the other.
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

/** All but the first one are in order. */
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

/** Below 0: the first one comes first. Both stand in long buffers: a view would cost more. */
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
