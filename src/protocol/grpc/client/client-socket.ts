// This module declares the sockets of client connections. They are implemented by the `node:`
// modules, by a tunnel through a proxy, and in the single executable by Bun's native sockets.
import type { ZeroCopyReads } from './read-buffer.js'

/** The subset of Node's socket API that a client connection needs. */
export interface ClientSocket extends Partial<ZeroCopyReads> {
  readonly destroyed: boolean
  /** Whether the socket is known to be waiting for the DNS lookup of its host name. */
  readonly isResolving?: boolean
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

/** A TLS client socket whose server has yet to be verified. */
export interface SecureSocket {
  readonly socket: ClientSocket
  /**
   * Returns an error if the server is not the expected one, and otherwise undefined. It must be
   * called after the handshake and before anything is sent. `now` is the wall-clock time in
   * milliseconds.
   */
  verifyServer(now: number): Error | undefined
}
