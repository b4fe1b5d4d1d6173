// This module opens the socket of a plaintext client connection. tsctl's standalone executable,
// which runs on Bun, is built with a replacement for this module that uses Bun's native sockets.
import net, { type LookupFunction } from 'node:net'
import type { Address } from '../address.js'
import { openWithReadBuffer, type ZeroCopyReads } from './read-buffer.js'

/** The subset of Node's socket API that a client connection needs. */
export interface ClientSocket extends Partial<ZeroCopyReads> {
  readonly destroyed: boolean
  readonly bytesRead: number
  readonly writableLength: number
  readonly writableHighWaterMark: number
  on(event: 'data', listener: (chunk: Buffer) => void): unknown
  on(event: 'error', listener: (error: Error) => void): unknown
  on(event: 'drain' | 'close', listener: () => void): unknown
  once(event: 'connect' | 'secureConnect' | 'end' | 'close', listener: () => void): unknown
  setNoDelay(noDelay: boolean): unknown
  write(chunk: Buffer): unknown
  cork(): void
  uncork(): void
  pause(): unknown
  resume(): unknown
  end(): unknown
  destroy(): unknown
}

/** Opens a plaintext client socket to `address`. `lookup` replaces the system resolver. */
export function dial(address: Address, lookup?: LookupFunction): ClientSocket {
  return openWithReadBuffer((onread) => {
    if ('path' in address) return net.connect({ path: address.path, onread })
    const { host, port } = address
    return net.connect({ host, port, onread, ...(lookup !== undefined && { lookup }) })
  })
}
