// connection-room.ts: how many connections a process takes, over all its ports. Each needs a file
// descriptor, and so do the next segment of the log and the next checkpoint: a server that gives
// all of them to its clients ends. So some are kept back, and connections beyond are refused.
import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'

/** As etcd, which does not start with fewer; here the clients get at least some. */
const reservedFromClients = 150
/** Other members get through when clients do not: that keeps the cluster going. */
const reservedFromMembers = 75
const maxReservedFraction = 0.6

export class ConnectionLimiter {
  readonly #getMaxOpenFiles: () => number
  #maxOpenFiles: number | undefined
  #openCount = 0

  /** `filesMax`: what the process may have open; looked up with the first connection. */
  constructor(getMaxOpenFiles = () => readOpenFileLimit() ?? Number.POSITIVE_INFINITY) {
    this.#getMaxOpenFiles = getMaxOpenFiles
  }

  /** False: there is no room for this connection. Else it counts until it is closed. */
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

/** Of this process. */
export const connectionLimiter = new ConnectionLimiter()

/** How many files and connections this process may have open; undefined if nobody says. */
export function readOpenFileLimit(): number | undefined {
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8')
    const [, softLimit] = /^Max open files\s+(\d+)/m.exec(limits) ?? []
    return softLimit === undefined ? undefined : Number(softLimit)
  } catch {
    return undefined
  }
}
