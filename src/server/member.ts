// `Member` assembles the parts of a running member, other than its listeners: the state, the Raft
// log, the Raft node and the background tasks. It is built from the state and the log that were
// recovered at startup (`RecoveredMember`). A member becomes ready once it knows the leader (which
// may be itself), has applied an entry of that leader's term, and has published its name and client
// URLs.

import { GeneralError } from '../platform/operating-error.js'
import { type ConfChange, ConfChangeType } from '../protocol/etcd/gen/raft.js'
import { EtcdError } from '../protocol/etcd/rpc-errors.js'
import type { LeaseCheckpoint } from '../storage/lease/lessor.js'
import { Applier, type Outcome } from './apply.js'
import { type Cancellable, startBackgroundTasks, writeLeaseCheckpoints } from './background.js'
import { CompactionRemover } from './compactor.js'
import type { ServerConfig } from './config.js'
import { LeaderLeases } from './leader-leases.js'
import { Leadership } from './leadership.js'
import type { VersionMonitor } from './membership/cluster-version.js'
import { FirstStartCheck, hasNeverRun } from './membership/first-start.js'
import { confChangeLogLine } from './membership/membership.js'
import { createOldestMember, createVersionMonitor, Publication } from './membership/publication.js'
import { Reconfigurer } from './membership/reconfigure.js'
import { createMemoryBudget, fitsInHeap, HeapTooSmallError } from './memory-budget.js'
import { MemberStats } from './metrics/member-stats.js'
import type { Network } from './network.js'
import { Node, type NodeDeps } from './node.js'
import type { PeerRequestOptions } from './peer/client.js'
import type { PeerHandlers, PeerTransport } from './peer/transport.js'
import { createPeerHandlers, PeerLink } from './peer-link.js'
import type { Platform } from './platform.js'
import { Proposer, RequestIds } from './proposer.js'
import { createQuotaCheck, DatabaseSize } from './quota.js'
import type { RawNode } from './raft/raw-node.js'
import { createRaft, trimLog } from './raft-settings.js'
import { captureBuckets, type LogPosition } from './recovery/checkpoint.js'
import { type Checkpointer, createCheckpointer } from './recovery/checkpointer.js'
import { installSnapshot, saveSnapshot } from './recovery/received-snapshot.js'
import type { RecoveredMember } from './recovery/recover.js'
import { Access } from './rpc/access.js'
import { ResponseHeaders } from './rpc/header.js'
import type { ServiceDeps } from './rpc/service-deps.js'
import { SlowRequests } from './slow-requests.js'
import { IndexWait, NoLeaderMonitor, RequestWait } from './wait.js'

/** How long a removed member keeps running, as in etcd. */
const removedGraceMs = 1_000
/** The timeout of a request, as in etcd: five seconds plus two election timeouts. */
const requestTimeoutMs = (config: ServerConfig) => 5_000 + 2 * config.electionTimeoutMs

/**
 * A member runs from `start` until `close`. The RPC handlers use the components in `service`, and
 * most requests that arrive before the member is ready wait for it.
 */
export class Member {
  readonly service: ServiceDeps
  readonly ready: Promise<void>
  /** Resolves with the error if the member fails and cannot continue. */
  readonly failed: Promise<Error>
  readonly #config: ServerConfig
  readonly #recovered: RecoveredMember
  readonly #platform: Platform
  readonly #peerRequestOptions: Partial<PeerRequestOptions>
  readonly #stats: MemberStats
  readonly #slowRequests: SlowRequests
  readonly #wait = new RequestWait<Outcome>()
  readonly #ids: RequestIds
  readonly #appliedWait = new IndexWait()
  readonly #leaderless = new NoLeaderMonitor()
  readonly #raft: RawNode
  readonly #compactionRemover: CompactionRemover
  readonly #applier: Applier
  readonly #checkpointer: Checkpointer | undefined
  readonly #node: Node
  readonly #leases: LeaderLeases
  #timers: readonly Cancellable[] = []
  readonly #leadership: Leadership
  readonly #versionMonitor: VersionMonitor
  readonly #publication: Publication
  /**
   * Verifies that a member with an empty log is really new, rather than an existing member that has
   * lost its data. Undefined if this member has taken part in a cluster before, or has no peer
   * network.
   */
  readonly #firstStartCheck: FirstStartCheck | undefined
  /**
   * The transport between this member and its peers. Undefined for a member without a peer network.
   */
  readonly transport: PeerTransport | undefined
  readonly #peerLink: PeerLink | undefined
  #transportClosed: Promise<void> | undefined
  #isAbandoned = false
  #clientUrls: readonly string[] = []
  #fail: (error: Error) => void = () => {}

  constructor(
    config: ServerConfig,
    recovered: RecoveredMember,
    platform: Platform,
    network?: Network,
  ) {
    this.#peerRequestOptions = network?.peerRequestOptions ?? {}
    this.#config = config
    this.#recovered = recovered
    this.#platform = { ...platform, files: recovered.guard?.files ?? platform.files }
    this.#stats = new MemberStats(platform, config.heartbeatIntervalMs)
    const { clock, log } = platform
    this.#slowRequests = new SlowRequests({ config, clock, log, count: this.#stats.slowApplies })
    this.failed = new Promise((resolve) => {
      this.#fail = resolve
    })
    recovered.state.auth.expireLoginsUpTo(recovered.log.lastIndex())
    this.#ids = new RequestIds(recovered.memberId, clock.wall())
    this.#raft = createRaft(config, recovered, platform)
    this.#compactionRemover = new CompactionRemover(recovered.state.store, platform, this.#stats)
    this.#applier = this.#createApplier()
    this.#checkpointer = createCheckpointer(config, recovered, this.#platform, {
      applier: this.#applier,
      stats: this.#stats,
    })
    const isFirstStart = network !== undefined && hasNeverRun(recovered)
    this.#node = this.#createNode(isFirstStart)
    this.#leases = this.#createLeases()
    this.transport = network?.createTransport(this.#createPeerHandlers())
    this.#peerLink = this.#linkPeers()
    this.#leadership = new Leadership(this.#sharedDeps())
    this.service = this.#createService()
    this.#publication = new Publication({
      ...this.#sharedDeps(),
      name: config.name,
      proposer: this.service.proposer,
      retryMs: config.heartbeatIntervalMs,
    })
    this.ready = this.#publication.ready
    if (isFirstStart) this.#firstStartCheck = this.#createFirstStart(network)
    this.#versionMonitor = createVersionMonitor({
      ...this.#sharedDeps(),
      maxVersion: config.maxClusterVersion,
      proposer: this.service.proposer,
    })
    recovered.guard?.onLost((error) => this.#fence(error))
  }

  /**
   * Returns the dependencies that most components share. `transport` is still undefined for
   * components that the constructor creates before the transport.
   */
  #sharedDeps() {
    const { memberId, state } = this.#recovered
    const { clock, log } = this.#platform
    const { heartbeatIntervalMs, electionTimeoutMs } = this.#config
    return {
      ...state,
      memberId,
      node: this.#node,
      transport: this.transport,
      peerRequestOptions: this.#peerRequestOptions,
      clock,
      log,
      heartbeatIntervalMs,
      electionTimeoutMs,
      requestTimeoutMs: requestTimeoutMs(this.#config),
    }
  }

  #createLeases(): LeaderLeases {
    const write = (checkpoint: LeaseCheckpoint) => writeLeaseCheckpoints(this.service, [checkpoint])
    const writeCheckpoint = this.#config.leaseCheckpoint ? write : undefined
    return new LeaderLeases({ ...this.#sharedDeps(), writeCheckpoint })
  }

  #createFirstStart({ fetchMembers }: Network): FirstStartCheck {
    return new FirstStartCheck({
      ...this.#sharedDeps(),
      fetchMembers,
      retryMs: this.#config.heartbeatIntervalMs,
      confirmDelayMs: this.#config.electionTimeoutMs,
      onNew: () => {
        this.#node.endIsolation()
        this.#startServingIfCaughtUp()
      },
      onDataLost: (error) => this.#fail(error),
    })
  }

  /** Starts Raft and the background tasks. `clientUrls` are the URLs to advertise to clients. */
  start(clientUrls: readonly string[]): void {
    this.#clientUrls = clientUrls
    this.#timers = this.#startTimers()
    this.#resumeCompaction()
    this.#node.start()
    this.#campaignIfAlone()
    this.#firstStartCheck?.attempt()
  }

  /** Stops the member, and writes a final checkpoint unless the member failed or was abandoned. */
  async close(): Promise<void> {
    for (const timer of this.#timers) timer.cancel()
    this.#firstStartCheck?.cancel()
    if (!this.#isAbandoned) await this.#leadership.transferBeforeStop()
    await this.#disconnect()
    await this.#node.close()
    this.#wait.rejectAll(new EtcdError('stopped'))
    if (this.#node.hasFailed || this.#isAbandoned) return this.#checkpointer?.abandon()
    await this.#checkpointer?.close().catch((error: unknown) => {
      if (!this.#node.isFenced) throw error
    })
  }

  #disconnect(): Promise<void> | undefined {
    this.#leases.close()
    this.#transportClosed ??= this.transport?.close()
    return this.#transportClosed
  }

  /**
   * Takes a member that has lost its data directory out of its cluster, as if it had crashed. It
   * keeps running, because its memory may hold the last copy of the data.
   */
  #fence(cause: Error): void {
    this.#node.fence()
    // The other members may still commit these requests, so their outcome is unknown.
    this.#wait.rejectAll(new EtcdError('stopped'))
    this.#recovered.state.auth.expireLoginsUpTo(0)
    // `close` awaits both again, and reports their errors.
    void Promise.allSettled([this.#checkpointer?.abandon(), this.#disconnect()])
    if (!this.#publication.isReady) this.#fail(cause)
  }

  /** Makes `close` skip the leadership transfer and the final checkpoint. */
  abandon(): void {
    this.#isAbandoned = true
  }

  /**
   * Campaigns immediately if there is no leader and no other member, because there are no votes to
   * wait for.
   */
  #campaignIfAlone(): void {
    const { membership } = this.#recovered.state
    if (this.#node.leader === 0n && membership.size <= 1) this.#node.campaign()
  }

  #onApplied(): void {
    this.#appliedWait.onApplied(this.#node.appliedIndex)
    this.service.proposer.onApplied(this.#applier.position.term)
    this.#campaignIfAlone()
    this.#firstStartCheck?.attempt()
    this.#startServingIfCaughtUp()
  }

  #onReadOnly(): void {
    // The logins from before the restart have all been replayed, and new ones get the last index.
    this.#recovered.state.auth.expireLoginsUpTo(0)
    this.service.proposer.rejectPendingReads(new EtcdError('diskFull'))
    this.#startServingIfCaughtUp()
  }

  /**
   * Starts the work that requires a known leader and an applied entry of that leader's term. A
   * read-only member needs no such entry, because it has applied its whole log.
   */
  #startServingIfCaughtUp(): void {
    const { lessor } = this.#recovered.state
    const { leader, isLeader, isReadOnly } = this.#node
    if (leader === 0n || (this.#applier.position.term < this.#raft.term && !isReadOnly)) return
    // Lease expiry starts only after all entries of earlier terms are applied, because one of them
    // may renew a lease.
    if ((isLeader || isReadOnly) && !lessor.isPrimary) {
      lessor.promote(this.#config.electionTimeoutMs)
      this.#versionMonitor.check()
    }
    // A member that may have lost its data directory must not publish itself or become ready.
    if (this.#firstStartCheck?.isNew !== false) this.#publication.attempt(this.#clientUrls)
  }

  #onLeader(leader: bigint, isLeader: boolean): void {
    this.#platform.log.info(this.#leadership.onLeader(leader, this.#raft.term))
    this.#stats.lateHeartbeats.onLeader()
    if (!isLeader) this.#recovered.state.lessor.demote()
    // After a restart there may be no entries left to apply, so `#onApplied` may not run.
    this.#startServingIfCaughtUp()
  }

  #onConfChange(change: ConfChange): void {
    const { memberId } = this.#recovered
    const { msg, fields } = confChangeLogLine(change, this.#recovered)
    this.#platform.log.info(msg, fields)
    this.#peerLink?.onConfChange(change)
    const isRemoved = change.type === ConfChangeType.ConfChangeRemoveNode
    if (isRemoved && change.node_id === memberId) this.#onRemoved()
    // The removed member may have been the one that kept the cluster version low.
    else if (isRemoved) this.#versionMonitor.check()
  }

  /**
   * Fails the member after a grace period, so that its last messages can inform the peers of what
   * was committed.
   */
  #onRemoved(): void {
    this.#platform.clock.after(removedGraceMs, () => {
      this.#fail(new GeneralError('the member has been permanently removed from the cluster'))
    })
  }

  #linkPeers(): PeerLink | undefined {
    const { transport } = this
    if (transport === undefined) return undefined
    const position = () => this.#applier.position
    const reportSnapshot = (id: bigint, ok: boolean) => this.#node.reportSnapshot(id, ok)
    return new PeerLink({ ...this.#recovered, transport, position, reportSnapshot })
  }

  #createPeerHandlers(): PeerHandlers {
    return createPeerHandlers({
      ...this.#recovered,
      node: this.#node,
      leases: this.#leases,
      files: this.#platform.files,
      clock: this.#platform.clock,
      stats: this.#stats,
      promote: async (id, { token, signal }) => {
        const { access, reconfigurer } = this.service
        // Only the token counts, because a certificate on this port identifies a member.
        const metadata = token === undefined ? {} : { token }
        await access.require('root', { metadata, peer: { address: '' }, signal })
        return reconfigurer.promote(id, { token })
      },
      onRemoved: () => this.#onRemoved(),
    })
  }

  /** Called after a snapshot from the leader has replaced the state and the database. */
  #onSnapshotInstalled(position: LogPosition): void {
    this.service.proposer.onSnapshotInstalled()
    this.#applier.jumpTo(position)
    this.#checkpointer?.jumpTo(position.index)
    this.#resumeCompaction()
    this.#peerLink?.syncPeers()
  }

  #createApplier(): Applier {
    const { state, consistent } = this.#recovered
    return new Applier(
      {
        ...state,
        wait: this.#wait,
        applyConfChange: (change: ConfChange) => {
          this.#raft.applyConfChange(change)
        },
        onConfChange: (change: ConfChange) => this.#onConfChange(change),
        removeCompacted: () => this.#removeCompacted(),
        onGrown: () => {
          // A member that is catching up sees an old state, which must not stop the cluster.
          if (this.#publication.isReady) this.service.quotaCheck(1)?.catch(() => {})
        },
        checkMemory: () => this.#checkMemory(),
        stats: this.#stats,
        slow: this.#slowRequests,
      },
      consistent,
      this.#recovered.snapshotMembership,
    )
  }

  /**
   * Finishes pending compactions before more entries are applied. That blocks the member, so one
   * that serves clients does it only if its memory is full.
   * @throws HeapTooSmallError
   */
  #checkMemory(): void {
    const { state } = this.#recovered
    const remover = this.#compactionRemover
    const isUrgent = () =>
      this.service.memory.isFull || (!this.#publication.isReady && remover.isOverdue())
    if (state.store.canRemoveCompacted && isUrgent()) {
      this.#checkpointer?.releaseRecords()
      remover.removeNow()
    }
    if (!fitsInHeap(state)) throw new HeapTooSmallError()
  }

  /** Resumes a compaction that the database records as scheduled but not finished. */
  #resumeCompaction(): void {
    const { scheduledCompactRevision, finishedCompactRevision } = this.#recovered.state.store
    if (scheduledCompactRevision > finishedCompactRevision) void this.#compactionRemover.remove()
  }

  /** Resolves when all records that are compacted so far have been removed. */
  async #removeCompacted(): Promise<void> {
    await this.#checkpointer?.saveBeforeRemoval()
    await this.#compactionRemover.remove()
  }

  #createNode(isIsolated: boolean): Node {
    const { state, wal, log, snapshotIndex } = this.#recovered
    const { snapshotCatchupEntries } = this.#config
    const { clock, log: logger } = this.#platform
    const deps: NodeDeps = {
      raft: this.#raft,
      log,
      wal: {
        save: (hardState, entries, sync) =>
          (entries.length > 0 ? this.#checkpointer?.refuseIfStalled() : undefined) ??
          wal.save(hardState, entries, sync),
      },
      clock,
      logger,
      nextRequestId: () => this.#ids.next(),
      apply: (entries) => {
        // Trim the in-memory log only up to the entry before this batch, because Raft may read the
        // entries of the batch until they are applied. The applier's position cannot serve as the
        // limit: it is ahead of these entries while Raft replays entries that the database already
        // reflects.
        const lastAppliedIndex = (entries[0]?.Index ?? 1) - 1
        trimLog(log, lastAppliedIndex, state.membership, snapshotCatchupEntries)
        this.#applier.apply(entries)
        this.#checkpointer?.onApplied(entries)
      },
      send: (messages) => {
        this.#stats.lateHeartbeats.onSend(messages)
        this.#peerLink?.send(messages)
      },
      saveSnapshot: async (snapshot) => {
        await this.#checkpointer?.suspend()
        await saveSnapshot(snapshot, this.#recovered, this.#platform)
      },
      applySnapshot: async (snapshot) => {
        this.#stats.snapshotsBeingApplied++
        this.#onSnapshotInstalled(await installSnapshot(snapshot, this.#recovered, this.#platform))
        this.#stats.snapshotsBeingApplied--
      },
      onLeader: (leader, isLeader) => this.#onLeader(leader, isLeader),
      onReadOnly: () => this.#onReadOnly(),
      onApplied: () => this.#onApplied(),
      onFatal: (error) => {
        // No more entries will be applied, so pending requests would otherwise wait until they time
        // out.
        this.#wait.rejectAll(new EtcdError('stopped'))
        this.#fail(error)
      },
    }
    const { heartbeatIntervalMs, unsafeNoFsync } = this.#config
    const timeouts = { heartbeatIntervalMs, requestTimeoutMs: requestTimeoutMs(this.#config) }
    return new Node(deps, { ...timeouts, sync: !unsafeNoFsync, isIsolated }, snapshotIndex)
  }

  #createService(): ServiceDeps {
    const { state, memberId, clusterId } = this.#recovered
    const config = this.#config
    const sharedDeps = this.#sharedDeps()
    const { node, clock, membership } = sharedDeps
    const ids = this.#ids
    const proposer = new Proposer(
      { node, wait: this.#wait, ids, clock },
      { requestBytesMax: config.maxRequestBytes, timeoutMs: sharedDeps.requestTimeoutMs },
    )
    const size = new DatabaseSize(() => state.store.sizeBytes)
    const memory = createMemoryBudget(state)
    const oldestMember = createOldestMember({ ...sharedDeps, maxVersion: config.maxClusterVersion })
    return {
      ...sharedDeps,
      config,
      oldestMember,
      access: new Access({
        ...state,
        applied: this.#appliedWait,
        node,
        isCertificateChecked: config.clientCertAuth,
      }),
      proposer,
      reconfigurer: new Reconfigurer({
        tokens: state.auth.tokens,
        ...sharedDeps,
        proposer,
        oldestMember,
        isStrict: config.strictReconfigCheck,
      }),
      ids,
      leases: this.#leases,
      transferLeadership: (to) => this.#leadership.moveLeader(to),
      leaderless: this.#leaderless,
      isLearner: () => membership.member(memberId)?.isLearner ?? false,
      whenReady: () => (this.#publication.isReady ? undefined : this.ready),
      headers: new ResponseHeaders({ memberId, clusterId }, () => this.#raft.term),
      isDiskFull: () => node.isDiskFull || this.#checkpointer?.isDiskFull === true,
      size,
      memory,
      stats: this.#stats,
      slow: this.#slowRequests,
      quotaCheck: createQuotaCheck(config, { ...sharedDeps, size, memory, proposer }),
      capture: () => captureBuckets(state, this.#applier.position),
    }
  }

  #startTimers(): readonly Cancellable[] {
    return startBackgroundTasks({
      ...this.service,
      wait: this.#wait,
      timeoutReason: (deadlineMs) => this.#leadership.timeoutReason(deadlineMs),
      guard: this.#recovered.guard,
      versions: this.#versionMonitor,
    })
  }
}
