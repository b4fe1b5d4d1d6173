// `ConnectionLimiter` limits the number of connections that a process accepts across all its ports.
// Each connection needs a file descriptor, but the server also needs descriptors to open its next
// write-ahead log segment and checkpoint file. It would fail if clients used up all descriptors, so
// some are reserved and excess connections are rejected.
import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'

/**
 * The number of descriptors that clients cannot use. etcd reserves the same number, and refuses to
 * start if the open file limit is lower. This server starts even then, because
 * `maxReservedFraction` always leaves some descriptors for clients.
 */
const reservedFromClients = 150
/**
 * The number of descriptors that connections from other cluster members cannot use. It is lower
 * than `reservedFromClients`, so that members can still connect when clients cannot, which keeps
 * the cluster running.
 */
const reservedFromMembers = 75
/** The largest fraction of the open file limit that is reserved. */
const maxReservedFraction = 0.6

export class ConnectionLimiter {
  readonly #getMaxOpenFiles: () => number
  #maxOpenFiles: number | undefined
  #openCount = 0

  /**
   * `getMaxOpenFiles` returns the process's limit on open files. It is called once, for the first
   * connection.
   */
  constructor(getMaxOpenFiles = () => readOpenFileLimit() ?? Number.POSITIVE_INFINITY) {
    this.#getMaxOpenFiles = getMaxOpenFiles
  }

  /** The number of admitted connections that are still open. */
  get openCount(): number {
    return this.#openCount
  }

  /**
   * Counts `socket` against the limit until it closes. Returns false, without counting it, if the
   * limit has been reached.
   */
  tryAdmit(socket: Socket, { isMember = false } = {}): boolean {
    this.#maxOpenFiles ??= this.#getMaxOpenFiles()
    const reserved = isMember ? reservedFromMembers : reservedFromClients
    const maxConnections =
      this.#maxOpenFiles - Math.min(reserved, Math.floor(maxReservedFraction * this.#maxOpenFiles))
    if (this.#openCount >= maxConnections) return false
    this.#openCount++
    socket.once('close', () => {
      this.#openCount--
    })
    return true
  }
}

/** The limiter that all listeners of this process share. */
export const connectionLimiter = new ConnectionLimiter()

/**
 * Returns the number of files and sockets that this process may have open, or undefined if the
 * limit is unknown.
 */
export function readOpenFileLimit(): number | undefined {
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8')
    const [, softLimit] = /^Max open files\s+(\d+)/m.exec(limits) ?? []
    return softLimit === undefined ? undefined : Number(softLimit)
  } catch {
    return undefined
  }
}
