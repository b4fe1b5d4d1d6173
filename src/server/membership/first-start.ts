// This module determines whether a member with an empty data directory is new or has lost its data.
// The flags are the same in both cases. A member that lost its data has already voted and
// acknowledged entries, and must not do so again in the same cluster: it could elect a leader that
// lacks acknowledged writes.
//
// The peers know which members have started before, because a member publishes its client URLs when
// it starts. As in etcd, the peers are queried before anything is written. If no peer responds, as
// when all members start together, etcd continues regardless. This server waits instead: until its
// peers confirm that it is new, it takes part in neither elections nor writes. That costs little,
// because neither could succeed without a running peer anyway.

import type { Log } from '../../platform/log.js'
import type { Clock, Timer } from '../../platform/time/clock.js'
import { hexId } from '../../protocol/etcd/ids.js'
import type { Store } from '../../storage/mvcc/store.js'
import type { MemberRecord } from '../../storage/schema.js'
import { ConfigError } from '../config.js'
import type { MemoryStorage } from '../raft/storage.js'
import type { Membership } from './membership.js'

/**
 * Fetches the member list from a peer.
 * @throws if the peer does not respond
 */
export type FetchMembers = (peer: MemberRecord) => Promise<readonly MemberRecord[]>

/**
 * Whether a member has run before. The value is `'none'` if it has not, and the ID under which its
 * peers know it if it has. It is undefined if the responses so far are inconclusive.
 */
export type PriorRun = 'none' | { id: bigint } | undefined

/**
 * Determines whether `localMember` has run before. It queries all peers concurrently and waits for
 * all of them, because the only peer that knows this member may be the last to respond.
 */
export async function findPriorRun(
  localMember: MemberRecord,
  members: readonly MemberRecord[],
  fetchMembers: FetchMembers,
): Promise<PriorRun> {
  const peers = members.filter(({ id }) => id !== localMember.id)
  const results = await Promise.allSettled(peers.map(fetchMembers))
  const memberLists = results.flatMap((result) =>
    result.status === 'fulfilled' ? [result.value] : [],
  )
  return inferPriorRun(localMember, members.length, memberLists)
}

/**
 * Decides from the member lists of the peers whether this member has run before.
 *
 * A list in which any member has started comes from a running cluster, and shows whether this
 * member has started too. This member is looked up by ID or by peer URL, because a member that was
 * replaced has a different ID than it had initially. If such a list lacks this member, the result
 * is undefined: the member may have been removed, which it learns from the Raft transport.
 *
 * If no list shows a started member, the responding peers may have lost their data too, so it takes
 * a majority (counting this member) to conclude that the cluster is new.
 */
export function inferPriorRun(
  localMember: Pick<MemberRecord, 'id' | 'peerUrls'>,
  memberCount: number,
  memberLists: readonly (readonly MemberRecord[])[],
): PriorRun {
  const isLocalMember = ({ id, peerUrls }: MemberRecord) =>
    id === localMember.id || peerUrls.some((url) => localMember.peerUrls.includes(url))
  const runningClusterLists = memberLists.filter((list) => list.some(hasStarted))
  const localRecords = runningClusterLists.map((list) => list.find(isLocalMember))
  const startedRecord = localRecords.find((member) => member !== undefined && hasStarted(member))
  if (startedRecord !== undefined) return { id: startedRecord.id }
  const isNewCluster = 2 * (memberLists.length + 1) > memberCount
  const isNew = runningClusterLists.length > 0 ? !localRecords.includes(undefined) : isNewCluster
  return isNew ? 'none' : undefined
}

/**
 * Returns true if the member has seen no election and no write, so that its log holds only the
 * initial members of a new cluster.
 */
export const hasNeverRun = ({ log, state }: RecoveredHistory): boolean =>
  log.initialState().hardState.term === 1 && state.store.revision === 1

interface RecoveredHistory {
  log: Pick<MemoryStorage, 'initialState'>
  state: { store: Pick<Store, 'revision'> }
}

const hasStarted = ({ clientUrls }: MemberRecord): boolean => clientUrls.length > 0

/** Returns the error for a member that has lost its data. The message begins with etcd's text. */
export function alreadyBootstrappedError(id: bigint): ConfigError {
  return new ConfigError(
    `member ${hexId(id)} has already been bootstrapped, but its data is missing; ` +
      'remove it from the cluster, add it again, and start it on an empty directory with ' +
      '--initial-cluster-state=existing',
  )
}

interface FirstStartDeps {
  memberId: bigint
  membership: Membership
  fetchMembers: FetchMembers
  clock: Pick<Clock, 'after'>
  log: Log
  /** The delay before the peers are queried again. */
  retryMs: number
  /**
   * The delay before a second query confirms that this member is new, because an etcd peer that has
   * just started may not know about it yet.
   */
  confirmDelayMs: number
  /** Called when the member is confirmed to be new and may take part in Raft. */
  onNew(): void
  onDataLost(error: ConfigError): void
}

/** Queries the peers until it is known whether this member is new or has lost its data. */
export class FirstStartCheck {
  readonly #deps: FirstStartDeps
  #isNew = false
  #isQuerying = false
  #isDone = false
  #seemsNew = false
  #timer: Timer | undefined

  constructor(deps: FirstStartDeps) {
    this.#deps = deps
  }

  /** True once the member is confirmed to be new. */
  get isNew(): boolean {
    return this.#isNew
  }

  /**
   * Starts the check if the members are known. The owner calls this whenever the log may have added
   * members.
   */
  attempt(): void {
    if (this.#isQuerying || this.#isDone || this.#deps.membership.size === 0) return
    this.#isQuerying = true
    void this.#queryPeers()
  }

  cancel(): void {
    this.#isDone = true
    this.#timer?.cancel()
  }

  async #queryPeers(): Promise<void> {
    const { memberId, membership, fetchMembers, clock, log, onNew, onDataLost } = this.#deps
    const localMember = membership.member(memberId)
    const priorRun =
      localMember && (await findPriorRun(localMember, membership.list(), fetchMembers))
    if (this.#isDone) return
    // The result that this member is new counts only when a second query confirms it, except for a
    // single member, which has no peer to query.
    const isConfirmed = this.#seemsNew || membership.size === 1
    if (priorRun === undefined || (priorRun === 'none' && !isConfirmed)) {
      log.debug('waiting for a peer to confirm that this member is new')
      this.#seemsNew = priorRun === 'none'
      const { retryMs, confirmDelayMs } = this.#deps
      this.#timer = clock.after(
        this.#seemsNew ? confirmDelayMs : retryMs,
        () => void this.#queryPeers(),
      )
      return
    }
    this.#isDone = true
    if (priorRun !== 'none') return onDataLost(alreadyBootstrappedError(priorRun.id))
    this.#isNew = true
    onNew()
  }
}
