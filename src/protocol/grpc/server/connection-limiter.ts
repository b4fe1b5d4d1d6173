// `ConnectionLimiter` limits the number of connections that a process accepts across all its ports.
// Each connection needs a file descriptor, but the server also needs descriptors to open its next
// write-ahead log segment and checkpoint file. It would fail if clients used up all descriptors, so
// some are reserved and excess connections are rejected.
import type { Socket } from 'node:net'
import { readOpenFileLimit } from '../../../platform/process/open-file-limit.js'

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

type Limits = Record<'total' | 'clients' | 'members', number>

/** Neither kind of connection may use the whole total, so neither can lock the other out. */
function limitsFor(maxOpenFiles: number): Limits {
  const reservedMax = Math.floor(maxReservedFraction * maxOpenFiles)
  const fromClients = Math.min(reservedFromClients, reservedMax)
  const fromMembers = Math.min(reservedFromMembers, reservedMax)
  const clients = maxOpenFiles - fromClients
  // Members have the descriptors that clients cannot use, and share half of the others.
  const members = fromClients - fromMembers + Math.ceil(clients / 2)
  return { total: maxOpenFiles - fromMembers, clients, members }
}

export class ConnectionLimiter {
  readonly #getMaxOpenFiles: () => number
  readonly #counts = { clients: 0, members: 0 }
  #limits: Limits | undefined

  /**
   * `getMaxOpenFiles` returns the process's limit on open files. It is called once, for the first
   * connection.
   */
  constructor(getMaxOpenFiles = () => readOpenFileLimit() ?? Number.POSITIVE_INFINITY) {
    this.#getMaxOpenFiles = getMaxOpenFiles
  }

  /** The number of admitted connections that are still open. */
  get openCount(): number {
    return this.#counts.clients + this.#counts.members
  }

  /**
   * Counts `socket` against the limit until it closes. Returns false, without counting it, if the
   * limit has been reached.
   */
  tryAdmit(socket: Socket, { isMember = false } = {}): boolean {
    this.#limits ??= limitsFor(this.#getMaxOpenFiles())
    const kind = isMember ? 'members' : 'clients'
    if (this.openCount >= this.#limits.total || this.#counts[kind] >= this.#limits[kind])
      return false
    this.#counts[kind]++
    socket.once('close', () => {
      this.#counts[kind]--
    })
    return true
  }
}

/** The limiter that all listeners of this process share. */
export const connectionLimiter = new ConnectionLimiter()
