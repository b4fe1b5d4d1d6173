// This module has the constants for output that is assembled as bytes and written in chunks. It
// imports nothing, because the fast path loads it.

/**
 * The chunk size is large enough to make the overhead of a write negligible, and small enough to
 * fit in the CPU cache.
 */
export const chunkBytes = 256 * 1024

export const lineFeed = 0x0a
