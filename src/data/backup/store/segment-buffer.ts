// `SegmentBuffer` holds the bytes of a segment (a file of changes) in blocks of equal size, which a
// `BlockPool` passes on to the next segment. The garbage collector would free a finished segment
// only long after the next one has been allocated. A released block stays readable until it is
// reused, so that most of a finished segment can be indexed without a download.

import assert from 'node:assert'

const blockBytes = 256 * 1024
/** Enough for one segment. More blocks are needed only for a while, as after a huge revision. */
const freeBlocksMax = (64 * 1024 * 1024) / blockBytes
/** Enough for any usual upload. The system provides only the pages that are filled. */
const copyBytes = 20 * 1024 * 1024

interface FreeBlock {
  readonly bytes: Buffer
  /** Makes the previous owner stop reading the block. */
  revoke(): void
}

export class BlockPool {
  /** The oldest block is reused first, because a finished segment is read from its start. */
  readonly #free: FreeBlock[] = []
  #spareCopy: Buffer | undefined

  take(): Buffer {
    const block = this.#free.shift()
    block?.revoke()
    return block?.bytes ?? Buffer.allocUnsafeSlow(blockBytes)
  }

  release(block: FreeBlock): void {
    this.#free.push(block)
    if (this.#free.length > freeBlocksMax) this.#free.shift()?.revoke()
  }

  /** Calls `use` with a contiguous copy of `chunks`, whose memory the next call reuses. */
  async withCopy(chunks: readonly Buffer[], use: (bytes: Buffer) => Promise<void>): Promise<void> {
    const size = chunks.reduce((sum, { length }) => sum + length, 0)
    const spare = size <= copyBytes ? this.#spareCopy : undefined
    const copy = spare ?? Buffer.allocUnsafeSlow(Math.max(size, copyBytes))
    this.#spareCopy = undefined
    copyChunks(chunks, copy)
    await use(copy.subarray(0, size))
    if (copy.length === copyBytes) this.#spareCopy = copy
  }
}

export class SegmentBuffer {
  readonly #pool: BlockPool
  /** The blocks by their index in the segment, without those that the pool has revoked. */
  readonly #blocks = new Map<number, Buffer>()
  /** The number of blocks at the start of the segment that were released. */
  #releasedCount = 0
  #size = 0

  constructor(pool: BlockPool) {
    this.#pool = pool
  }

  /** The number of bytes that were appended, also after `release`. */
  get size(): number {
    return this.#size
  }

  append(bytes: Uint8Array): void {
    for (let copied = 0; copied < bytes.length; ) {
      const offset = this.#size % blockBytes
      if (offset === 0) this.#blocks.set(this.#size / blockBytes, this.#pool.take())
      const chunk = bytes.subarray(copied, copied + blockBytes - offset)
      this.#blockAt(this.#size).set(chunk, offset)
      copied += chunk.length
      this.#size += chunk.length
    }
  }

  /** Returns views of the bytes from `start` up to `end`. They are valid until `release`. */
  chunks(start: number, end: number): Buffer[] {
    const chunks: Buffer[] = []
    for (let position = start; position < end; ) {
      const offset = position % blockBytes
      const chunk = this.#blockAt(position).subarray(offset, offset + end - position)
      chunks.push(chunk)
      position += chunk.length
    }
    return chunks
  }

  /** Fills `target` with the bytes at `start`, or returns false if it does not have them all. */
  read(target: Uint8Array, start: number): boolean {
    const end = start + target.length
    // Blocks are revoked in order, so the first one decides.
    if (end > this.#size || !this.#blocks.has(Math.floor(start / blockBytes))) return false
    copyChunks(this.chunks(start, end), target)
    return true
  }

  /** Releases the blocks that hold only bytes before `end`, or all blocks. */
  release(end = Math.ceil(this.#size / blockBytes) * blockBytes): void {
    while ((this.#releasedCount + 1) * blockBytes <= end) {
      const index = this.#releasedCount++
      const bytes = this.#blockAt(index * blockBytes)
      this.#pool.release({ bytes, revoke: () => this.#blocks.delete(index) })
    }
  }

  #blockAt(position: number): Buffer {
    const block = this.#blocks.get(Math.floor(position / blockBytes))
    assert(block !== undefined, 'the segment was released')
    return block
  }
}

function copyChunks(chunks: readonly Buffer[], target: Uint8Array): void {
  let offset = 0
  for (const chunk of chunks) offset += chunk.copy(target, offset)
}
