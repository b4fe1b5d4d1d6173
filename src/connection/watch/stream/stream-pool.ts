// `StreamPool` assigns the watches of a connection to shared streams. Normally there is one stream,
// which is open for as long as a watch uses it. A stream whose token has expired keeps its watches,
// and new watches get a new stream.

import { Fifo } from '../../../protocol/grpc/fifo.js'
import type { Calls } from '../../contracts/calls.js'
import type { ServerBugs } from '../../contracts/watch.js'
import { fetchServerBugs } from '../workarounds/server-bugs.js'
import { SharedStream } from './shared-stream.js'
import type { BacklogTotal } from './subscription.js'

/** Beyond this many retired streams, the oldest is closed and its watches move to a new one. */
const maxRetiredStreams = 8

/** Thousands of watches resume at once after an outage, and must leave streams for other calls. */
const maxConcurrentChecks = 32

const statusTimeoutMs = 5000

/** A member's version is looked up again after this time, in case a proxy has hidden a restart. */
const maxVersionAgeMs = 60_000

export interface StreamPoolDeps {
  readonly calls: Calls
  /** Returns a number that grows whenever a network connection is lost. */
  getDisconnectCount(): number
}

interface VersionLookup {
  readonly bugs: Promise<ServerBugs>
  readonly disconnectCount: number
  readonly startedAtMs: number
}

export class StreamPool {
  readonly calls: Calls
  readonly getDisconnectCount: () => number
  /** The open streams, oldest first. */
  readonly #streams = new Map<SharedStream, { group: string; userCount: number }>()
  readonly #lookups = new Map<string | undefined, VersionLookup>()
  readonly #backlogTotal: BacklogTotal = { sizeBytes: 0 }
  readonly #waitingChecks = new Fifo<() => void>()
  #checkCount = 0

  constructor({ calls, getDisconnectCount }: StreamPoolDeps) {
    this.calls = calls
    this.getDisconnectCount = getDisconnectCount
  }

  /** Returns a stream for a watch, which must release it. Different groups never share a stream. */
  acquire(group: string): SharedStream {
    for (const [stream, use] of this.#streams) {
      if (use.group !== group || !stream.acceptsWatches) continue
      use.userCount++
      return stream
    }
    const retired = [...this.#streams.keys()].filter((stream) => !stream.acceptsWatches)
    for (const stream of retired.slice(0, -maxRetiredStreams)) this.#close(stream)
    const stream = new SharedStream({
      calls: this.calls,
      backlogTotal: this.#backlogTotal,
      fetchBugs: (memberId) => this.fetchBugs(memberId),
    })
    this.#streams.set(stream, { group, userCount: 1 })
    return stream
  }

  release(stream: SharedStream): void {
    const use = this.#streams.get(stream)
    if (use !== undefined && --use.userCount === 0) this.#close(stream)
  }

  /** Returns the bugs of a member, which are remembered until a network connection is lost. */
  fetchBugs(memberId: string | undefined): Promise<ServerBugs> {
    const disconnectCount = this.getDisconnectCount()
    const startedAtMs = this.calls.clock.now()
    const last = this.#lookups.get(memberId)
    const isRecent = last !== undefined && startedAtMs - last.startedAtMs < maxVersionAgeMs
    if (isRecent && last.disconnectCount === disconnectCount) return last.bugs
    const bugs = fetchServerBugs(this.calls, memberId, { deadlineMs: statusTimeoutMs })
    this.#lookups.set(memberId, { bugs, disconnectCount, startedAtMs })
    bugs.catch(() => this.#lookups.delete(memberId))
    return bugs
  }

  /** Runs the reads with which a watch checks the server, when few other watches do so. */
  async runCheck<T>(check: () => Promise<T>): Promise<T> {
    if (this.#checkCount < maxConcurrentChecks) this.#checkCount++
    else await new Promise<void>((resolve) => this.#waitingChecks.push(resolve))
    try {
      return await check()
    } finally {
      const next = this.#waitingChecks.shift()
      if (next === undefined) this.#checkCount--
      else next()
    }
  }

  #close(stream: SharedStream): void {
    this.#streams.delete(stream)
    stream.close()
  }
}
