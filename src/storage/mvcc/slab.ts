// slab.ts: where the bytes of records live. A record's bytes are copied out of the request, which
// is a view of a network buffer, into blocks that many records share: a small value then neither
// pins a buffer of 64 KiB nor costs an ArrayBuffer of its own.
//
//     block  [ rec ][ rec ][ dropped ][ rec ][ free ... ]     live = bytes of records still kept
//
// A block goes when the last view of it goes. Compaction moves records out of blocks that are
// mostly dropped, so what is kept occupies at most about twice its size. Bytes once written never
// change, hence a view handed out stays valid even after its record has moved.

/** Large enough that the cost of a block is spread over hundreds of records. */
const blockSizeBytes = 128 * 1024
/** A record of at least this size gets its own block; at most an eighth of a block is wasted. */
const dedicatedBlockBytesMin = blockSizeBytes / 8

export class SlabBlock {
  readonly bytes: Buffer
  /** End of what is taken. Invariant: 0 <= live <= used <= bytes.length. */
  usedBytes = 0
  liveBytes = 0

  constructor(sizeBytes: number) {
    this.bytes = Buffer.allocUnsafeSlow(sizeBytes)
  }

  /** Whether moving the records that are left pays. */
  get isSparse(): boolean {
    return this.liveBytes * 2 < this.bytes.length
  }
}

export class Slab {
  private current = new SlabBlock(0)

  /** A block with room for `sizeBytes` at its `used`; the caller takes them with take(). */
  blockFor(sizeBytes: number): SlabBlock {
    if (sizeBytes >= dedicatedBlockBytesMin) return new SlabBlock(sizeBytes)
    if (this.current.usedBytes + sizeBytes > this.current.bytes.length) {
      this.current = new SlabBlock(blockSizeBytes)
    }
    return this.current
  }

  /** Whether new records go into that block: it is sparse because it is young. */
  isFilling(block: SlabBlock): boolean {
    return block === this.current
  }
}

/** Takes that many bytes of a block and says where they start. */
export function allocateInBlock(block: SlabBlock, sizeBytes: number): number {
  const offset = block.usedBytes
  block.usedBytes += sizeBytes
  block.liveBytes += sizeBytes
  return offset
}
