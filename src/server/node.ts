// `Node` drives the Raft core, which does no I/O itself. It ticks the core, passes proposals to it,
// and executes each `Ready` (a batch of entries to save, messages to send and entries to apply)
// that the core produces, one at a time in a single loop.
//
// Safety depends on the order of the steps for a `Ready`. A message may acknowledge only what is
// already on disk, so saving comes before sending. Only a leader sends first, because its own
// entries count toward the quorum only in `advance`, after the save.
//
// Committed entries were saved with an earlier `Ready`, so they are applied while the current one
// is being written. So are entries that a quorum acknowledges during that write. A response
// therefore does not have to wait for the sync of a later batch. Everything that is proposed during
// a write is written with the next sync. Reads do not wait for that write either, if Raft can
// confirm them without sending a message.
//
// A membership change takes effect only after its commit index is on disk, which costs an extra
// sync. Other entries do not need this, because the same members commit them again after a crash.
// After a membership change, those members may be gone. Suppose that the leader of four members was
// removed and has stopped. Two members that forgot the removal in a crash would wait for a third
// vote, although they are a quorum of the remaining three.
//
// The leader sends first so that all disks work at the same time. A member with a full disk does
// not respond to the others, so that they elect a leader that can write. If it is the only voter,
// it becomes read-only instead: it applies its whole log, which holds every acknowledged write, and
// serves reads from that state. It needs no election for this, which it could not record.

import type { Log } from '../platform/log.js'
import { isDiskFullError } from '../platform/system-error.js'
import type { Clock, Timer } from '../platform/time/clock.js'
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
import { type ProposalConditions, ProposalQueue } from './proposal-queue.js'
import type { RaftStatus, RawNode, Ready, SoftState } from './raft/raw-node.js'
import type { MemoryStorage } from './raft/storage.js'
import { ReadRounds } from './read-rounds.js'

export interface NodeDeps {
  raft: RawNode
  /** The in-memory log that Raft reads. `Node` appends to it after each save. */
  log: MemoryStorage
  wal: Pick<Wal, 'save'>
  clock: Clock
  logger: Log
  /** Returns a request ID, which is unique across members and restarts. */
  nextRequestId(): bigint
  /** Applies committed entries, synchronously and in order. */
  apply(entries: readonly Entry[]): void
  /** Sends messages to peers. It returns immediately, and messages may be lost. */
  send(messages: readonly Message[]): void
  /**
   * Persists a snapshot from the leader and records it in the WAL, before the snapshot is applied.
   */
  saveSnapshot(snapshot: Snapshot): Promise<void>
  /** Replaces the whole state with the saved snapshot. */
  applySnapshot(snapshot: Snapshot): Promise<void>
  /**
   * Called when the leader changes, before any entry of the new term is applied. A `leader` of 0n
   * means that none is known. `isLeader` is true if this member is the new leader.
   */
  onLeader(leader: bigint, isLeader: boolean): void
  /** Called when `isReadOnly` has become true. */
  onReadOnly(): void
  /** Called after entries were applied, with the index of the last one. */
  onApplied(index: number): void
  /**
   * Called when the member cannot continue, because the WAL failed or the state is inconsistent.
   */
  onFatal(error: Error): void
}

interface NodeOptions {
  heartbeatIntervalMs: number
  /** How long a read may wait for a quorum. */
  requestTimeoutMs: number
  /** If false, entries are acknowledged before the WAL is synced to disk. */
  sync: boolean
  /**
   * If true, the node ignores all messages and does not campaign until `endIsolation` is called.
   */
  isIsolated?: boolean
}

/** The delay before a save is retried when the disk is full. */
const fullDiskRetryMs = 500

/**
 * How long a proposal of another member waits for a leader. A leadership transfer normally takes
 * milliseconds. The limit is well below the request timeout, so that the proposal is not appended
 * after its caller has received an error.
 */
const forwardedProposalWaitMs = 3_000

export class Node {
  readonly #deps: NodeDeps
  readonly #options: NodeOptions
  #ticker: Timer | undefined
  #appliedIndex: number
  #appliedTerm = 0
  /** A lower bound of the commit index that is stored on disk. */
  #durableCommitIndex: number
  readonly #queuedProposals = new ProposalQueue()
  #isDiskFull = false
  #isReadOnly = false
  readonly #fullDiskLogThrottle: LogThrottle
  /**
   * True when all committed entries of the current `Ready` are applied and only its save is
   * outstanding.
   */
  #isOnlySavePending = false
  #isIsolated: boolean
  #wake: () => void = () => {}
  #isStopping = false
  #hasFailed = false
  #isFenced = false
  #leader = 0n
  #leaderChangeCount = 0
  #isLeader = false
  readonly #reads: ReadRounds
  #running: Promise<void> = Promise.resolve()

  constructor(deps: NodeDeps, options: NodeOptions, appliedIndex: number) {
    this.#deps = deps
    this.#options = options
    this.#appliedIndex = appliedIndex
    this.#isIsolated = options.isIsolated ?? false
    const { clock, raft, log, logger } = deps
    this.#durableCommitIndex = log.initialState().hardState.commit
    this.#fullDiskLogThrottle = new LogThrottle(clock)
    const sendReadIndex = (context: Buffer) => {
      if (this.#isReadOnly) this.#reads.onReadIndex(this.#appliedIndex, context)
      else raft.readIndex(context)
      // A single member needs neither a peer nor the disk to confirm a read. Its result is
      // delivered in a microtask, so that the reads that arrive together share the next round.
      if (this.#isWaitingForDisk) {
        void Promise.resolve().then(() => this.#deliverReadsDuringSave())
      }
      this.#wake()
    }
    this.#reads = new ReadRounds(
      { clock, log: logger, ...options, sendReadIndex, nextContext: deps.nextRequestId },
      appliedIndex,
    )
  }

  /** The index of the last entry that was passed to `apply`. */
  get appliedIndex(): number {
    return this.#appliedIndex
  }

  /**
   * True while the current save waits for disk space. Until space is freed, this member is
   * effectively partitioned from its peers.
   */
  get isDiskFull(): boolean {
    return this.#isDiskFull
  }

  /**
   * True while the disk of the only voter is full. The applied state is then the newest state of
   * the cluster, and does not change.
   */
  get isReadOnly(): boolean {
    return this.#isReadOnly
  }

  /**
   * True if this member leads, or a leader keeps it up to date. With a full disk, it drops all
   * messages, so `leader` keeps its last value while the other members continue without it.
   */
  get hasLeader(): boolean {
    return this.#leader !== 0n && !this.#isLeftBehind
  }

  /** True if the node stopped itself after a fatal error. */
  get hasFailed(): boolean {
    return this.#hasFailed
  }

  /** True once the member has lost its data directory. See `fence`. */
  get isFenced(): boolean {
    return this.#isFenced
  }

  /** The ID of the leader, or 0n if none is known. */
  get leader(): bigint {
    return this.#leader
  }

  /** The number of leader changes, including the first leader. */
  get leaderChangeCount(): number {
    return this.#leaderChangeCount
  }

  get isLeader(): boolean {
    return this.#isLeader
  }

  /**
   * Starts the ticker and the loop. The constructor does not do this, because callbacks such as
   * `apply` may need the node.
   */
  start(): void {
    const { clock } = this.#deps
    this.#ticker = clock.every(this.#options.heartbeatIntervalMs, () => this.#tick())
    this.#running = this.#run()
  }

  /**
   * Ends the isolation that the `isIsolated` option set up. The peers are known to be running by
   * then, so an existing leader will make contact soon, and the wait for the first election is
   * shortened.
   */
  endIsolation(): void {
    this.#isIsolated = false
    this.#deps.raft.fastForwardElection()
  }

  /**
   * The numbers of ReadIndex rounds that timed out (`slow`) and that failed for another reason
   * (`failed`).
   */
  get readStats(): { slow: number; failed: number } {
    return this.#reads.stats
  }

  /** Returns the status for clients. A member that its full disk leaves behind names no leader. */
  status(): RaftStatus {
    const status = this.#deps.raft.status()
    if (this.#isLeftBehind) return { ...status, leader: 0n }
    return this.#isReadOnly || this.#isFenced ? { ...status, leader: this.#leader } : status
  }

  /**
   * Proposes an entry. If there is no leader, or a leadership transfer is in progress, the proposal
   * waits for the next leader until its deadline passes or its caller cancels. Nothing is proposed
   * on behalf of a caller that has already received an error.
   * @throws EtcdError stopped, dataDirLost, diskFull; notLeader if `asLeader` is set and this
   * member cannot propose as the leader
   */
  propose(data: Buffer, conditions: ProposalConditions): void {
    const { raft } = this.#deps
    const tryPropose = () => {
      const isAccepted = raft.propose(data)
      if (isAccepted) conditions.onAccepted?.(raft.term)
      return isAccepted
    }
    this.#submit(tryPropose, conditions)
  }

  /** Proposes a membership change. It waits and throws as `propose` does. */
  proposeConfChange(change: ConfChange, conditions: ProposalConditions): void {
    this.#submit(() => this.#deps.raft.proposeConfChange(change), conditions)
  }

  campaign(): void {
    this.#deps.raft.campaign()
    this.#wake()
  }

  /**
   * Passes a message from a peer to Raft. A message that contradicts the log fails this member
   * instead of throwing to the caller.
   */
  step(message: Message): void {
    // Drop messages while the disk is full, because a response could not be sent before the next
    // save succeeds. Raft tolerates lost messages, and the leader sends them again.
    if (this.#isStopping || this.#isDiskFull || this.#isIsolated) return
    try {
      if (!this.#deps.raft.step(message)) this.#queueForwarded(message)
      if (this.#isOnlySavePending) this.#applyDuringSave()
      this.#deliverReadsDuringSave()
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
   * Resolves when a read from the local state sees every write that was acknowledged before the
   * call. Concurrent reads share one ReadIndex round.
   * @throws EtcdError timeout, stopped, dataDirLost
   */
  linearizable(): Promise<void> {
    if (this.#isStopping) return Promise.reject(this.#refusal())
    return this.#reads.join()
  }

  /**
   * Stops the loop after the current `Ready`. Pending reads are rejected with the `stopped` error.
   */
  async close(): Promise<void> {
    this.#isStopping = true
    this.#ticker?.cancel()
    this.#wake()
    await this.#running
    this.#reads.fail(new EtcdError('stopped'))
  }

  /**
   * Stops at once and for good, without failing the member. Not even the save in progress is
   * acknowledged, because it may have gone to a deleted file.
   */
  fence(): void {
    this.#isFenced = true
    this.#isStopping = true
    this.#isLeader = false
    this.#isDiskFull = false
    this.#isReadOnly = false
    this.#ticker?.cancel()
    this.#reads.fail(this.#refusal())
    this.#setLeader(0n)
  }

  #refusal(): EtcdError {
    return new EtcdError(this.#isFenced ? 'dataDirLost' : 'stopped')
  }

  /** A read-only member is the only voter, so no other member can continue without it. */
  get #isLeftBehind(): boolean {
    return this.#isDiskFull && !this.#isReadOnly
  }

  get #isWaitingForDisk(): boolean {
    return this.#isOnlySavePending || this.#isDiskFull
  }

  #tick(): void {
    const { raft } = this.#deps
    // With a full disk, a leader keeps ticking so that it notices that it has lost its quorum.
    // Other members must not campaign.
    const isPartitioned = this.#isIsolated || (this.#isDiskFull && raft.role !== 'leader')
    if (!isPartitioned) raft.tick()
    this.#reads.tick()
    this.#wake()
  }

  async #run(): Promise<void> {
    const { raft } = this.#deps
    try {
      while (!this.#isStopping) {
        this.#proposeQueued()
        if (raft.hasReady()) await this.#handleReady(raft.ready())
        else await new Promise<void>((resolve) => (this.#wake = resolve))
      }
    } catch (error) {
      this.#failWith(error as Error)
    }
  }

  #failWith(error: Error): void {
    if (this.#hasFailed || this.#isFenced) return
    this.#isStopping = true
    this.#hasFailed = true
    this.#ticker?.cancel()
    this.#reads.fail(new EtcdError('stopped'))
    this.#deps.onFatal(error)
  }

  /**
   * Submits a proposal or queues it. `tryPropose` passes it to Raft and returns false if Raft does
   * not accept it.
   */
  #submit(tryPropose: () => boolean, conditions: ProposalConditions): void {
    if (this.#isStopping) throw this.#refusal()
    if (this.#isDiskFull) throw new EtcdError('diskFull')
    const isLeader = this.#deps.raft.role === 'leader'
    if (conditions.asLeader === true && !isLeader) throw new EtcdError('notLeader')
    // A follower queues the proposal, and forwards it in the next iteration of its loop only if the
    // caller is still waiting then. There are two ways in which the caller may be gone by that
    // time. After this process has stalled, requests arrive together with their cancellations. The
    // loop may also be held up by a save that waits for disk space.
    const isAccepted = isLeader && tryPropose()
    if (!isAccepted && conditions.asLeader === true) throw new EtcdError('notLeader')
    if (!isAccepted) this.#queuedProposals.add({ ...conditions, tryPropose })
    this.#wake()
  }

  /**
   * Keeps a proposal of another member that Raft did not accept. Raft appends it if the leadership
   * transfer is aborted, and otherwise passes it on to the next leader.
   */
  #queueForwarded(message: Message): void {
    const { raft, clock } = this.#deps
    const deadlineMs = clock.now() + forwardedProposalWaitMs
    this.#queuedProposals.addForwarded({ deadlineMs, tryPropose: () => raft.step(message) })
  }

  #proposeQueued(): void {
    if (this.#queuedProposals.isEmpty) return
    this.#queuedProposals.flush({ nowMs: this.#deps.clock.now(), hasLeader: this.#leader !== 0n })
  }

  async #handleReady(ready: Ready): Promise<void> {
    const { raft, log, send, clock } = this.#deps
    const startedMs = clock.now()
    if (ready.softState) this.#onSoftState(ready.softState)
    this.#deliverReadStates(ready.readStates)
    const { messages } = ready
    if (this.#isLeader && messages.length > 0) send(messages)
    const { snapshot } = ready
    if (snapshot) await this.#retryWhileDiskFull(() => this.#deps.saveSnapshot(snapshot))
    const changesMembers = lastConfChangeIndex(ready.committedEntries) > this.#durableCommitIndex
    const savePromise = this.#save(changesMembers ? this.#withSyncedCommit(ready) : ready)
    if (changesMembers) await savePromise
    if (ready.snapshot === undefined) this.#apply(ready.committedEntries)
    this.#isOnlySavePending = ready.snapshot === undefined
    if (savePromise !== undefined) {
      this.#deliverReadsDuringSave()
      await savePromise
    }
    this.#isOnlySavePending = false
    if (ready.snapshot) await this.#applySnapshot(ready.snapshot, ready.committedEntries)
    if (this.#isFenced) return
    if (ready.hardState) log.setHardState(ready.hardState)
    if (ready.entries.length > 0) log.append(ready.entries)
    const hasStalled = clock.now() - startedMs >= this.#options.requestTimeoutMs
    if (!this.#isLeader && messages.length > 0)
      send(hasStalled ? withoutProposals(messages) : messages)
    raft.advance(ready)
    this.#reads.startRound()
  }

  /**
   * Applies the entries that a quorum has persisted, without waiting for the batch that is
   * currently being saved. Returns false if there were none.
   */
  #applyDuringSave(): boolean {
    const { raft, wal } = this.#deps
    const { committedEntries, hardState } = raft.takeCommitted()
    if (committedEntries.length === 0) return false
    // The commit index must reach the WAL before a checkpoint contains these entries. If this save
    // fails, the one in progress fails too and reports the error.
    wal.save(hardState, [], false).catch(() => {})
    this.#apply(committedEntries)
    return true
  }

  /**
   * Makes the only voter read-only. The stored commit index may lag behind the acknowledged writes
   * after a restart, so the entries after it are applied too.
   */
  #becomeReadOnlyIfAlone(): void {
    const { raft } = this.#deps
    if (!this.#isOnlySavePending || !raft.commitAsOnlyVoter()) return
    while (this.#applyDuringSave());
    this.#isReadOnly = true
    // No other member can win the election that waits for the disk.
    this.#setLeader(raft.status().id)
    this.#deps.onReadOnly()
  }

  /**
   * While the loop waits for the disk, delivers the read indexes that Raft has confirmed and starts
   * the next round.
   */
  #deliverReadsDuringSave(): void {
    if (!this.#isWaitingForDisk) return
    this.#deliverReadStates(this.#deps.raft.takeReadStates())
    this.#reads.startRound()
  }

  #deliverReadStates(states: Ready['readStates']): void {
    for (const { index, context } of states) this.#reads.onReadIndex(index, context)
  }

  /**
   * Replaces the state with the snapshot, and then applies the entries that were committed after
   * it.
   */
  async #applySnapshot(snapshot: Snapshot, entries: readonly Entry[]): Promise<void> {
    this.#deps.log.applySnapshot(snapshot)
    await this.#deps.applySnapshot(snapshot)
    this.#appliedIndex = snapshot.metadata?.index ?? this.#appliedIndex
    this.#apply(entries)
    this.#deps.onApplied(this.#appliedIndex)
    this.#reads.onApplied(this.#appliedIndex)
  }

  /**
   * Saves the hard state and entries. Returns undefined if there is nothing to save, so that a
   * `Ready` with only reads never has to await.
   */
  #save({ hardState, entries, mustSync }: SaveRequest): Promise<void> | undefined {
    if (hardState === undefined && entries.length === 0) return undefined
    return this.#retryWhileDiskFull(async () => {
      // Entries may have been applied since an earlier attempt, and the WAL then has their commit
      // index. A lower one after it would make the WAL unreadable.
      const isOutdated = hardState !== undefined && hardState.commit < this.#appliedIndex
      const state = isOutdated ? { ...hardState, commit: this.#appliedIndex } : hardState
      await this.#deps.wal.save(state, entries, mustSync && this.#options.sync)
      if (mustSync && hardState !== undefined) this.#durableCommitIndex = hardState.commit
    })
  }

  /**
   * Returns a save request that syncs the commit index, because an earlier save may have written it
   * without a sync.
   */
  #withSyncedCommit({ hardState, entries }: Ready): SaveRequest {
    const state = hardState ?? this.#deps.log.initialState().hardState
    return { hardState: state, entries, mustSync: true }
  }

  /**
   * Retries `save` while the disk is full, because that loses no data and space may be freed. Any
   * other error fails the member.
   */
  async #retryWhileDiskFull(save: () => Promise<void>): Promise<void> {
    const { clock, logger } = this.#deps
    for (;;) {
      try {
        await save()
        this.#isDiskFull = false
        this.#isReadOnly = false
        if (this.#fullDiskLogThrottle.shouldLogRecovery())
          logger.info('space is available for the WAL again')
        return
      } catch (error) {
        if (!isDiskFullError(error) || this.#isStopping) throw error
        if (!this.#isDiskFull) {
          this.#isDiskFull = true
          this.#becomeReadOnlyIfAlone()
          this.#reads.resend()
          this.#reads.startRound()
        }
        if (this.#fullDiskLogThrottle.shouldLogFailure()) {
          const { message } = error as Error
          logger.error('no space left for the WAL; waiting for free space', { error: message })
        }
        await new Promise<void>((resolve) => clock.after(fullDiskRetryMs, resolve))
      }
    }
  }

  #apply(entries: readonly Entry[]): void {
    const last = entries.at(-1)
    if (last === undefined) return
    this.#deps.apply(entries)
    this.#appliedIndex = last.Index
    this.#deps.onApplied(last.Index)
    this.#reads.onApplied(this.#appliedIndex)
    if (last.Term === this.#appliedTerm) return
    this.#appliedTerm = last.Term
    // An etcd 3.4 leader drops ReadIndex requests until it has committed an entry of its term.
    this.#reads.resend()
  }

  #onSoftState({ leader, role }: SoftState): void {
    this.#isLeader = role === 'leader'
    this.#setLeader(leader)
  }

  #setLeader(leader: bigint): void {
    if (leader === this.#leader) return
    this.#leader = leader
    if (leader !== 0n) this.#leaderChangeCount++
    this.#deps.onLeader(leader, this.#isLeader)
    // A ReadIndex request that was sent to the previous leader may have been lost with it.
    if (leader !== 0n) this.#reads.resend()
  }
}

type SaveRequest = Pick<Ready, 'hardState' | 'entries' | 'mustSync'>

/** Returns the index of the last membership change in `entries`, or 0 if there is none. */
const lastConfChangeIndex = (entries: readonly Entry[]): number =>
  entries.findLast(({ Type }) => Type === EntryType.EntryConfChange)?.Index ?? 0

/**
 * Drops forwarded proposals from `messages`. This is used after a long stall, when their callers
 * have already timed out.
 */
const withoutProposals = (messages: readonly Message[]): readonly Message[] =>
  messages.filter(({ type }) => type !== MessageType.MsgProp)
