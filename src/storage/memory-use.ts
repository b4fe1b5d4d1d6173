// `MemoryUse` is the form in which the parts of a member's state report their size.

/**
 * An estimate for 64-bit V8. It includes the copies that a checkpoint makes, and must be cheap to
 * obtain, because every write checks it.
 */
export interface MemoryUse {
  /** The number of bytes on the V8 heap. */
  readonly heapBytes: number
  /** The number of bytes in buffers, outside the V8 heap. */
  readonly bufferBytes: number
}
