// This module is the slab allocator for the bytes of MVCC records. The key and value of a put
// arrive as views of a network buffer, and are copied into blocks that many records share. A small
// value then neither keeps a 64 KiB network buffer alive nor needs its own ArrayBuffer.
//
//     one block:  [ record ][ record ][ removed by compaction ][ record ][ free ... ]
//
// A block is garbage collected with its last view. Compaction moves the live records out of blocks
// that are mostly unused, so the live records occupy at most about twice their size. Written bytes
// never change, so a view stays valid even after its record has moved.

/**
 * The size of a shared block, which is large enough to amortize its cost over hundreds of records.
 */
const blockSizeBytes = 128 * 1024
/**
 * A record of at least this size gets a dedicated block, so at most an eighth of a shared block is
 * wasted.
 */
const dedicatedBlockBytesMin = blockSizeBytes / 8

export class SlabBlock {
  readonly bytes: Buffer
  /** The end of the allocated bytes. Invariant: 0 <= liveBytes <= usedBytes <= bytes.length. */
  usedBytes = 0
  /** The total size of the records that are still in use and stored in this block. */
  liveBytes = 0

  constructor(sizeBytes: number) {
    this.bytes = Buffer.allocUnsafeSlow(sizeBytes)
  }

  /**
   * Whether less than half of the block is live, so that it is worth moving the remaining records
   * out.
   */
  get isSparse(): boolean {
    return this.liveBytes * 2 < this.bytes.length
  }
}

export class Slab {
  private current = new SlabBlock(0)

  /**
   * Returns a block that has `sizeBytes` of free space. The caller must then claim the space with
   * `allocateInBlock`.
   */
  blockFor(sizeBytes: number): SlabBlock {
    if (sizeBytes >= dedicatedBlockBytesMin) return new SlabBlock(sizeBytes)
    if (this.current.usedBytes + sizeBytes > this.current.bytes.length) {
      this.current = new SlabBlock(blockSizeBytes)
    }
    return this.current
  }

  /**
   * Returns whether new records are still being added to `block`. Such a block is sparse only
   * because it is not full yet.
   */
  isFilling(block: SlabBlock): boolean {
    return block === this.current
  }
}

/** Allocates `sizeBytes` in `block` and returns their offset. */
export function allocateInBlock(block: SlabBlock, sizeBytes: number): number {
  const offset = block.usedBytes
  block.usedBytes += sizeBytes
  block.liveBytes += sizeBytes
  return offset
}
