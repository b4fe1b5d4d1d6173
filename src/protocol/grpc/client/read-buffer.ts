// read-buffer.ts: a socket that reads into one buffer again and again. By itself Node takes a new
// one of 64 KiB for each read, and those of a large answer pile up as garbage.
import type { OnReadOpts, Socket } from 'node:net'

/** As much as Node asks for at once. */
const readBytes = 64 * 1024

export interface Lending {
  /** From now on a piece of data is valid only until its listeners return; before, it lasts. */
  lend(): void
}

export function lendingSocket<S extends Socket>(open: (onread: OnReadOpts) => S): S & Lending {
  const buffer = Buffer.allocUnsafeSlow(readBytes)
  let isLent = false
  const callback = (size: number): boolean => {
    const piece = buffer.subarray(0, size)
    socket.emit('data', isLent ? piece : Buffer.from(piece))
    return true
  }
  const lend = (): void => {
    isLent = true
  }
  const socket = Object.assign(open({ buffer, callback }), { lend })
  return socket
}
