// connection-room.ts: how many connections a process takes, over all its ports. Each needs a file
// descriptor, and so do the next segment of the log and the next checkpoint: a server that gives
// all of them to its clients ends. So some are kept back, and connections beyond are refused.
import { readFileSync } from 'node:fs'
import type { Socket } from 'node:net'

/** As etcd, which does not start with fewer; here the clients get at least some. */
const keptForFiles = 150
/** Other members get through when clients do not: that keeps the cluster going. */
const keptForFilesAlone = 75
const keptPartMax = 0.6

export class ConnectionRoom {
  readonly #limit: () => number
  #filesMax: number | undefined
  #open = 0

  /** `filesMax`: what the process may have open; looked up with the first connection. */
  constructor(filesMax = () => openFilesMax() ?? Number.POSITIVE_INFINITY) {
    this.#limit = filesMax
  }

  /** False: there is no room for this connection. Else it counts until it is closed. */
  take(socket: Socket, { isMember = false } = {}): boolean {
    this.#filesMax ??= this.#limit()
    const kept = isMember ? keptForFilesAlone : keptForFiles
    const max = this.#filesMax - Math.min(kept, Math.floor(keptPartMax * this.#filesMax))
    if (this.#open >= max) return false
    this.#open++
    socket.once('close', () => {
      this.#open--
    })
    return true
  }
}

/** Of this process. */
export const connectionRoom = new ConnectionRoom()

/** How many files and connections this process may have open; undefined if nobody says. */
export function openFilesMax(): number | undefined {
  try {
    const limits = readFileSync('/proc/self/limits', 'utf8')
    const [, soft] = /^Max open files\s+(\d+)/m.exec(limits) ?? []
    return soft === undefined ? undefined : Number(soft)
  } catch {
    return undefined
  }
}
