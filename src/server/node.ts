// node.ts: acts on the world for the raft core: the clock ticks it, requests are proposed to it,
// and what it asks for is done here. One loop takes one Ready after the other.
//
// The order inside a Ready is the safety argument. A message may promise only what is already on
// disk, so saving comes before sending; only a leader sends first, because what it promises counts
// itself by advance() alone. Committed entries were saved with an earlier Ready, so they are
// applied while this one is on its way to the disk, and so are those that a majority confirms
// meanwhile: no answer waits for the sync of a later batch. All that is proposed meanwhile goes out
// with the next sync.
//
// A change of the membership takes effect only when the disk knows that it is committed, which
// costs a sync of its own. Other entries are committed anew after a crash, by the same members. But
// of four members whose leader was removed and has gone, two that forget it wait for a third.

import type { Clock, Timer } from '../platform/clock.js'
import type { Log } from '../platform/log.js'
import { isDiskFullError } from '../platform/system-error.js'
import {
  type ConfChange,
  type Entry,
  EntryType,
  type Message,
  MessageType,
  type Snapshot,
} from '../protocol/etcd/gen/raft.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import type { Wal } from '../storage/wal/open.js'
import { LogThrottle } from './log-throttle.js'
import type { RaftStatus, RawNode, Ready, SoftState } from './raft/raw-node.js'
import type { MemoryStorage } from './raft/storage.js'
import { ReadRounds } from './read-rounds.js'

export interface NodeDeps {
  raft: RawNode
  /** What raft reads back; filled here after each save. */
  log: MemoryStorage
  wal: Pick<Wal, 'save'>
  clock: Clock
  logger: Log
  /** Puts committed entries into effect, synchronously and in order. */
  apply(entries: readonly Entry[]): void
  /** Hands messages to other members; returns at once, and may lose them. */
  send(messages: readonly Message[]): void
  /** Keeps a leader's snapshot in the log, before it takes effect. */
  saveSnapshot(snapshot: Snapshot): Promise<void>
  /** Replaces the whole state by the snapshot that was saved. */
  applySnapshot(snapshot: Snapshot): Promise<void>
  /** Called when the leader changes, before anything of the new term applies. 0n: none known. */
  onLeader(leader: bigint, isLeader: boolean): void
  /** Called after entries were applied, with the index reached. */
  onApplied(index: number): void
  /** The log failed or the state is wrong: the member cannot go on. */
  onFatal(error: Error): void
}

interface NodeOptions {
  heartbeatIntervalMs: number
  /** How long a read may wait for a quorum. */
  requestTimeoutMs: number
  /** False: acknowledge before the log is on disk. */
  sync: boolean
  /** Hears nobody and asks for no votes before takePart(). */
  isIsolated?: boolean
}

/** Pause before a save is tried again when the disk is full. */
const fullDiskRetryMs = 500

/** Until when, and for whom, a proposal may wait for a leader. */
export interface ProposalConditions {
  deadlineMs: number
  /** Who waits for the outcome. Its signal is only looked at in need: to make one costs. */
  caller?: { readonly signal: AbortSignal } | undefined
  /** What only a leader may want: it neither waits nor is it passed on to another one. */
  asLeader?: boolean | undefined
}

export class Node {
  readonly #deps: NodeDeps
  readonly #options: NodeOptions
  #ticker: Timer | undefined
  /** Index of the last entry that was handed to `apply`. */
  applied: number
  /** Up to where the disk knows what is committed, at least. */
  #durableCommit: number
  /** Proposals that no leader has taken yet. As many as requests may wait: each belongs to one. */
  #queuedProposals: (ProposalConditions & { tryPropose(): boolean })[] = []
  /** The save under way waits for room; until there is some, this member is as good as cut off. */
  isDiskFull = false
  readonly #fullDiskLogThrottle: LogThrottle
  /** All that the Ready under way has to apply is applied; only its save is not over. */
  #isOnlySavePending = false
  #isIsolated: boolean
  #wake: () => void = () => {}
  #stopping = false
  /** It stopped by itself, because it could not go on. */
  hasFailed = false
  /** 0n: none known. */
  leader = 0n
  /** How often there was another leader than before, the first one included. */
  leadersSeen = 0
  isLeader = false
  readonly #reads: ReadRounds
  #running: Promise<void> = Promise.resolve()

  constructor(deps: NodeDeps, options: NodeOptions, applied: number) {
    this.#deps = deps
    this.#options = options
    this.applied = applied
    this.#isIsolated = options.isIsolated ?? false
    const { clock, raft, log, logger } = deps
    this.#durableCommit = log.initialState().hardState.commit
    this.#fullDiskLogThrottle = new LogThrottle(clock)
    const sendReadIndex = (context: Buffer) => {
      raft.readIndex(context)
      // A member that is alone needs nobody to confirm its reads, and no disk.
      if (this.isDiskFull) {
        this.#deliverReadStates(raft.takeReadStates())
        // The loop, which waits for room, cannot ask for those who came meanwhile.
        this.#reads.startRound()
      }
      this.#wake()
    }
    this.#reads = new ReadRounds({ clock, log: logger, ...options, sendReadIndex }, applied)
  }

  /** Begins to act. Not done by the constructor, because `apply` and its like may need the node. */
  start(): void {
    const { clock } = this.#deps
    this.#ticker = clock.every(this.#options.heartbeatIntervalMs, () => this.#tick())
    this.#running = this.#run()
  }

  /** From now on it is one of the others. They have answered it: who leads will be heard soon. */
  endIsolation(): void {
    this.#isIsolated = false
    this.#deps.raft.fastForwardElection()
  }

  /** Rounds of the quorum that took too long, and that were given up for another reason. */
  get readStats(): { slow: number; failed: number } {
    return this.#reads.stats
  }

  status(): RaftStatus {
    return this.#deps.raft.status()
  }

  /**
   * Without a leader, or while it is being replaced, the proposal waits for the next one until its
   * deadline on the clock, or until its caller has gone: nothing is proposed for somebody who was
   * told already that there is no answer.
   * @throws EtcdError stopped; diskFull; notLeader for a leader's own matter
   */
  propose(data: Buffer, conditions: ProposalConditions): void {
    this.#submit(() => this.#deps.raft.propose(data), conditions)
  }

  /** As propose(). */
  proposeConfChange(change: ConfChange, conditions: ProposalConditions): void {
    this.#submit(() => this.#deps.raft.proposeConfChange(change), conditions)
  }

  campaign(): void {
    this.#deps.raft.campaign()
    this.#wake()
  }

  /** A message from another member. What contradicts the log ends this member, not the caller. */
  step(message: Message): void {
    // Answers would have to wait for the disk; raft survives the loss, and its leader sends again.
    if (this.#stopping || this.isDiskFull || this.#isIsolated) return
    try {
      this.#deps.raft.step(message)
      if (this.#isOnlySavePending) this.#applyDuringSave()
    } catch (error) {
      this.#failWith(error as Error)
    }
    this.#wake()
  }

  transferLeader(to: bigint): void {
    this.#deps.raft.transferLeader(to)
    this.#wake()
  }

  reportUnreachable(id: bigint): void {
    this.#deps.raft.reportUnreachable(id)
    this.#wake()
  }

  reportSnapshot(id: bigint, ok: boolean): void {
    this.#deps.raft.reportSnapshot(id, ok)
    this.#wake()
  }

  /**
   * Resolves when a read from the local state sees every write acknowledged before the call.
   * Reads that come together share one round of the quorum.
   * @throws EtcdError timeout, stopped
   */
  linearizable(): Promise<void> {
    if (this.#stopping) return Promise.reject(new EtcdError('stopped'))
    return this.#reads.join()
  }

  /** Stops the loop after the Ready under way. Whoever waits is told that the server stopped. */
  async close(): Promise<void> {
    this.#stopping = true
    this.#ticker?.cancel()
    this.#wake()
    await this.#running
    this.#reads.fail(new EtcdError('stopped'))
  }

  #tick(): void {
    const { raft } = this.#deps
    // With a full disk a leader finds out that nobody answers; others have nothing to ask for.
    const isPartitioned = this.#isIsolated || (this.isDiskFull && raft.role !== 'leader')
    if (!isPartitioned) raft.tick()
    this.#reads.tick()
    this.#wake()
  }

  async #run(): Promise<void> {
    const { raft } = this.#deps
    try {
      while (!this.#stopping) {
        this.#proposeQueued()
        if (raft.hasReady()) await this.#handleReady(raft.ready())
        else await new Promise<void>((resolve) => (this.#wake = resolve))
      }
    } catch (error) {
      this.#failWith(error as Error)
    }
  }

  #failWith(error: Error): void {
    if (this.hasFailed) return
    this.#stopping = true
    this.hasFailed = true
    this.#ticker?.cancel()
    this.#reads.fail(new EtcdError('stopped'))
    this.#deps.onFatal(error)
  }

  /** `take` gives the proposal to raft; false: it does not take it. */
  #submit(tryPropose: () => boolean, conditions: ProposalConditions): void {
    if (this.#stopping) throw new EtcdError('stopped')
    if (this.isDiskFull) throw new EtcdError('diskFull')
    const isLeader = this.#deps.raft.role === 'leader'
    if (conditions.asLeader === true && !isLeader) throw new EtcdError('notLeader')
    // A follower passes it on in the next round of its loop, if somebody still waits for it then.
    // After a standstill it reads requests and their cancellations together; and the save under way
    // may take until the disk has room again.
    const isAccepted = isLeader && tryPropose()
    if (!isAccepted && conditions.asLeader === true) throw new EtcdError('notLeader')
    if (!isAccepted) this.#queuedProposals.push({ ...conditions, tryPropose })
    this.#wake()
  }

  /** Those for whom nobody waits any more are given up; the others go to the leader, if any. */
  #proposeQueued(): void {
    if (this.#queuedProposals.length === 0) return
    const now = this.#deps.clock.now()
    this.#queuedProposals = this.#queuedProposals.filter(({ tryPropose, deadlineMs, caller }) => {
      if (deadlineMs <= now || caller?.signal.aborted === true) return false
      return this.leader === 0n || !tryPropose()
    })
  }

  async #handleReady(ready: Ready): Promise<void> {
    const { raft, log, send, clock } = this.#deps
    const startedMs = clock.now()
    if (ready.softState) this.#onSoftState(ready.softState)
    this.#deliverReadStates(ready.readStates)
    const { messages } = ready
    if (this.isLeader && messages.length > 0) send(messages)
    const { snapshot } = ready
    if (snapshot) await this.#retryWhileDiskFull(() => this.#deps.saveSnapshot(snapshot))
    const changesMembers = lastConfChangeIndex(ready.committedEntries) > this.#durableCommit
    const savePromise = this.#save(changesMembers ? this.#withSyncedCommit(ready) : ready)
    if (changesMembers) await savePromise
    if (ready.snapshot === undefined) this.#apply(ready.committedEntries)
    this.#isOnlySavePending = ready.snapshot === undefined
    if (savePromise !== undefined) await savePromise
    this.#isOnlySavePending = false
    if (ready.snapshot) await this.#applySnapshot(ready.snapshot, ready.committedEntries)
    if (ready.hardState) log.setHardState(ready.hardState)
    if (ready.entries.length > 0) log.append(ready.entries)
    const hasStalled = clock.now() - startedMs >= this.#options.requestTimeoutMs
    if (!this.isLeader && messages.length > 0)
      send(hasStalled ? withoutProposals(messages) : messages)
    raft.advance(ready)
    this.#reads.startRound()
  }

  /** What a majority has on disk does not wait for the next batch, which is on its way there. */
  #applyDuringSave(): void {
    const { raft, wal } = this.#deps
    const { committedEntries, hardState } = raft.takeCommitted()
    if (committedEntries.length === 0) return
    // Before a checkpoint with these entries. If it fails, so does the save that is under way.
    wal.save(hardState, [], false).catch(() => {})
    this.#apply(committedEntries)
  }

  #deliverReadStates(states: Ready['readStates']): void {
    for (const { index, context } of states) this.#reads.onReadIndex(index, context)
  }

  /** The state jumps to the snapshot; what a leader committed since comes after it. */
  async #applySnapshot(snapshot: Snapshot, entries: readonly Entry[]): Promise<void> {
    this.#deps.log.applySnapshot(snapshot)
    await this.#deps.applySnapshot(snapshot)
    this.applied = snapshot.metadata?.index ?? this.applied
    this.#apply(entries)
    this.#deps.onApplied(this.applied)
    this.#reads.onApplied(this.applied)
  }

  /** Undefined when there is nothing to save, so that reads alone never wait for a turn. */
  #save({ hardState, entries, mustSync }: SaveRequest): Promise<void> | undefined {
    if (hardState === undefined && entries.length === 0) return undefined
    return this.#retryWhileDiskFull(async () => {
      await this.#deps.wal.save(hardState, entries, mustSync && this.#options.sync)
      if (mustSync && hardState !== undefined) this.#durableCommit = hardState.commit
    })
  }

  /** What was committed before may have been saved without a sync. */
  #withSyncedCommit({ hardState, entries }: Ready): SaveRequest {
    const state = hardState ?? this.#deps.log.initialState().hardState
    return { hardState: state, entries, mustSync: true }
  }

  /** A full disk loses nothing and may get room again; any other failure ends the member. */
  async #retryWhileDiskFull(save: () => Promise<void>): Promise<void> {
    const { clock, logger } = this.#deps
    for (;;) {
      try {
        await save()
        this.isDiskFull = false
        if (this.#fullDiskLogThrottle.shouldLogRecovery()) logger.info('the log has room again')
        return
      } catch (error) {
        if (!isDiskFullError(error) || this.#stopping) throw error
        if (!this.isDiskFull) {
          this.isDiskFull = true
          this.#reads.resend()
          this.#reads.startRound()
        }
        if (this.#fullDiskLogThrottle.shouldLogFailure()) {
          const { message } = error as Error
          logger.error('no space left for the log; waiting for room', { error: message })
        }
        await new Promise<void>((resolve) => clock.after(fullDiskRetryMs, resolve))
      }
    }
  }

  #apply(entries: readonly Entry[]): void {
    const last = entries.at(-1)
    if (last === undefined) return
    this.#deps.apply(entries)
    this.applied = last.Index
    this.#deps.onApplied(last.Index)
    this.#reads.onApplied(this.applied)
  }

  #onSoftState({ leader, role }: SoftState): void {
    this.isLeader = role === 'leader'
    if (leader === this.leader) return
    this.leader = leader
    if (leader !== 0n) this.leadersSeen++
    this.#deps.onLeader(leader, this.isLeader)
    // What the last leader was asked may have died with it.
    if (leader !== 0n) this.#reads.resend()
  }
}

type SaveRequest = Pick<Ready, 'hardState' | 'entries' | 'mustSync'>

/** Index of the last change of the membership; 0 without one. */
const lastConfChangeIndex = (entries: readonly Entry[]): number =>
  entries.findLast(({ Type }) => Type === EntryType.EntryConfChange)?.Index ?? 0

/** Without proposals that were passed on: their callers know by now that there is no answer. */
const withoutProposals = (messages: readonly Message[]): readonly Message[] =>
  messages.filter(({ type }) => type !== MessageType.MsgProp)
