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

interface Opened {
  readonly age: number
  readonly blocks: AsyncIterator<KeyBlock>
  /** Stands at the next key. */
  block: KeyBlock
}

/** Of what is handed on together, unless one key is longer. Often only one key is asked for. */
const [blockBytesFirst, blockBytes] = [1024, 64 * 1024]

/** Deleted keys are left out. */
export async function* newestOf(
  lists: readonly KeyList[],
  interval: Interval,
): AsyncGenerator<KeyBlock, void, undefined> {
  /** In the order of their next keys. */
  const open: Opened[] = []
  for (const [age, list] of lists.entries()) {
    const blocks = list(interval)[Symbol.asyncIterator]()
    const block = await nextBlock(blocks, interval)
    if (block === undefined) continue
    open.unshift({ age, blocks, block })
    putInOrder(open)
  }
  // Side by side, for who looks at them one after the other.
  let found = Buffer.allocUnsafe(blockBytesFirst)
  let size = 0
  const known: Key = { bytes: Buffer.alloc(0), keyStart: 0, keyEnd: -1 }
  for (let [first] = open; first !== undefined; [first] = open) {
    const { blocks, block } = first
    if (order(block, known) !== 0) {
      known.bytes = block.bytes
      known.keyStart = block.keyStart
      known.keyEnd = block.keyEnd
      if (!block.isDeletion) {
        if (size + block.entrySize > found.length) {
          if (size > 0) yield new KeyBlock(found.subarray(0, size))
          found = Buffer.allocUnsafeSlow(Math.max(blockBytes, block.entrySize))
          size = 0
        }
        size = block.copyTo(found, size)
      }
    }
    const next = block.next() ? block : await nextBlock(blocks, interval)
    if (next === undefined) open.shift()
    else {
      first.block = next
      putInOrder(open)
    }
  }
  if (size > 0) yield new KeyBlock(found.subarray(0, size))
}

async function nextBlock(blocks: AsyncIterator<KeyBlock>, interval: Interval) {
  for (;;) {
    const { value, done } = await blocks.next()
    if (done) return undefined
    if (value.enter(interval)) return value
  }
}

/** All but the first one are in order. */
function putInOrder(open: Opened[]): void {
  const moved = open[0] as Opened
  let at = 0
  for (; at + 1 < open.length; at++) {
    const next = open[at + 1] as Opened
    const difference = order(next.block, moved.block)
    if (difference > 0 || (difference === 0 && next.age < moved.age)) break
    open[at] = next
  }
  open[at] = moved
}

interface Key {
  bytes: Buffer
  keyStart: number
  keyEnd: number
}

/** Below 0: the first one comes first. Both stand in long buffers: a view would cost more. */
function order(one: Key, other: Key): number {
  const [a, b] = [one.bytes, other.bytes]
  const shift = other.keyStart - one.keyStart
  const end = Math.min(one.keyEnd, other.keyEnd - shift)
  for (let at = one.keyStart; at < end; at++) {
    const difference = (a[at] as number) - (b[at + shift] as number)
    if (difference !== 0) return difference
  }
  return one.keyEnd - other.keyEnd + shift
}
