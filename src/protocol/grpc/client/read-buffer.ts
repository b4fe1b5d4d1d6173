// read-buffer.ts: a socket that reads into one buffer again and again. By itself Node takes a new
// one of 64 KiB for each read, and those of a large answer pile up as garbage.
import type { OnReadOpts, Socket } from 'node:net'

/** As much as Node asks for at once. */
const readBufferBytes = 64 * 1024

export interface ZeroCopyReads {
  /** From now on a piece of data is valid only until its listeners return; before, it lasts. */
  enableZeroCopy(): void
}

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
