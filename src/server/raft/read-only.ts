// `ReadOnly` queues read-index requests until a majority has confirmed that this member is still
// the leader.
//
// A leader may have been replaced without knowing it. A read therefore records the commit index
// when it arrives, and waits until a majority has responded to a heartbeat sent after that (Raft
// dissertation, 6.4).
//
// Reads are batched into rounds: all reads that arrive before a round's heartbeats are sent belong
// to that round. A heartbeat carries its round number as an 8-byte context, which the response
// echoes. A response for round n also confirms all earlier rounds.
import type { Message } from '../../protocol/etcd/gen/raft.js'
import { committedIndex } from './quorum.js'

/**
 * The maximum number of queued reads. Further reads are dropped, and the server retries them later.
 */
export const waitingReadsMax = 16_384

interface WaitingRead {
  request: Message
  /** The commit index when the request arrived. */
  index: number
  round: number
}

export class ReadOnly {
  #waiting: WaitingRead[] = []
  #round = 0
  /**
   * Whether the heartbeats of the newest round are still unsent, so that more reads can join it.
   */
  #isRoundOpen = false
  readonly #ackedRounds = new Map<bigint, number>()

  get waitingCount(): number {
    return this.#waiting.length
  }

  /**
   * Queues a read. Returns true if it starts a new round, in which case the caller must broadcast
   * heartbeats.
   */
  add(request: Message, index: number): boolean {
    const startsRound = !this.#isRoundOpen
    if (startsRound) this.#round++
    this.#isRoundOpen = true
    this.#waiting.push({ request, index, round: this.#round })
    return startsRound
  }

  /**
   * Closes the current round because its heartbeats are about to be sent. Later reads start a new
   * round.
   */
  closeRound(): void {
    this.#isRoundOpen = false
  }

  /**
   * Returns the context for a heartbeat, or undefined if no reads are waiting. Every heartbeat
   * carries the number of the newest round, so if the heartbeats of a round are lost, the next ones
   * can still confirm it.
   */
  context(): Buffer | undefined {
    if (this.#waiting.length === 0) return undefined
    const context = Buffer.alloc(8)
    context.writeBigUInt64LE(BigInt(this.#round))
    return context
  }

  acknowledge(from: bigint, context: Buffer): void {
    if (context.length !== 8) return
    // The conversion is exact, because the response echoes this leader's own round counter, which
    // stays far below 2^53.
    const round = Number(context.readBigUInt64LE())
    if (round > this.#round || round <= (this.#ackedRounds.get(from) ?? 0)) return
    this.#ackedRounds.set(from, round)
  }

  /**
   * Removes and returns the reads that a majority has confirmed. The leader counts as confirming
   * all of its own rounds.
   */
  takeConfirmed(voters: readonly bigint[], selfId: bigint): WaitingRead[] {
    const round = committedIndex(voters, (id) =>
      id === selfId ? this.#round : (this.#ackedRounds.get(id) ?? 0),
    )
    const count = this.#waiting.findIndex((read) => read.round > round)
    return this.#waiting.splice(0, count < 0 ? this.#waiting.length : count)
  }
}
