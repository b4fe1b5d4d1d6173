// This module creates sockets that reuse a single read buffer. By default Node allocates 64 KiB for
// each read, which produces a lot of garbage during a large response.
//
// V8 collects discarded buffers only after 32 MiB, so that garbage would raise the peak memory. The
// cost is that a client copies every message, whereas a server keeps views of what it has read.
import type { OnReadOpts, Socket } from 'node:net'

/** The size of Node's own reads. */
const readBufferBytes = 64 * 1024

/** A socket that can emit views of its read buffer instead of copies. */
export interface ZeroCopyReads {
  /**
   * Stops copying received data. After this call, a chunk is valid only until its `data` listeners
   * return.
   */
  enableZeroCopy(): void
}

/**
 * Calls `open` with the `onread` option for a reusable buffer. The socket emits copies of the data
 * until `enableZeroCopy()` is called.
 */
export function openWithReadBuffer<S extends Socket>(
  open: (onread: OnReadOpts) => S,
): S & ZeroCopyReads {
  const buffer = Buffer.allocUnsafeSlow(readBufferBytes)
  let isZeroCopy = false
  const callback = (size: number): boolean => {
    const chunk = buffer.subarray(0, size)
    socket.emit('data', isZeroCopy ? chunk : Buffer.from(chunk))
    return true
  }
  const enableZeroCopy = (): void => {
    isZeroCopy = true
  }
  const socket = Object.assign(open({ buffer, callback }), { enableZeroCopy })
  return socket
}
