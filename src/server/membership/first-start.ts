// first-start.ts: whether a member without a past is new, or has lost its disk. Both come with an
// empty directory and the flags of their first day. One that lost it has voted and acknowledged,
// and must do neither again for the same log: it could elect somebody who lacks what clients were
// told is kept.
//
// The others know who has started once, because a member publishes its client URLs then. As in etcd
// they are asked before anything is written. When nobody answers, as when all start together, etcd
// goes on regardless. Here the member waits: until one of the others vouches for it, it takes no
// part in elections and writes, which need another member anyway.

import type { Clock, Timer } from '../../platform/clock.js'
import type { Log } from '../../platform/log.js'
import type { Store } from '../../storage/mvcc/store.js'
import { formatMemberHex, type MemberRecord } from '../../storage/schema.js'
import { ConfigError } from '../config.js'
import type { MemoryStorage } from '../raft/storage.js'
import type { Membership } from './membership.js'

/** The members as this one of the others knows them. @throws when it does not answer */
export type FetchMembers = (peer: MemberRecord) => Promise<readonly MemberRecord[]>

/** The id under which the others have seen it at work; undefined: too few have answered to tell. */
export type PriorRun = 'none' | { id: bigint } | undefined

/** Asks all at once and waits for all: the only one who knows may be the last to answer. */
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
 * Members of a cluster at work know who has started, if only by its URLs: one that was replaced has
 * another id than on the first day. Who was removed is told so in another way. Where nobody has
 * started, those who answer may have lost their disks, too: so it takes a majority to say that the
 * cluster is new.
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

/** Its log tells who the members of a new cluster are, and of no election. */
export const hasNeverRun = ({ log, state }: RecoveredHistory): boolean =>
  log.initialState().hardState.term === 1 && state.store.revision === 1

interface RecoveredHistory {
  log: Pick<MemoryStorage, 'initialState'>
  state: { store: Pick<Store, 'revision'> }
}

const hasStarted = ({ clientUrls }: MemberRecord): boolean => clientUrls.length > 0

/** Begins with etcd's words. */
export function alreadyBootstrappedError(id: bigint): ConfigError {
  return new ConfigError(
    `member ${formatMemberHex(id)} has already been bootstrapped, and its data are gone; remove it ` +
      'from the cluster, add it again, and start it on an empty directory with ' +
      '--initial-cluster-state=existing',
  )
}

interface FirstStartDeps {
  memberId: bigint
  membership: Membership
  fetchMembers: FetchMembers
  clock: Pick<Clock, 'after'>
  log: Log
  /** Pause before the others are asked again. */
  retryMs: number
  /** The same when they know of no past: an etcd that has just started may not know yet. */
  confirmDelayMs: number
  /** It is new, and may take part. */
  onNew(): void
  onDataLost(error: ConfigError): void
}

/** Asks until it is known. */
export class FirstStartCheck {
  readonly #deps: FirstStartDeps
  /** Whether somebody has said so. */
  isNew = false
  #isQuerying = false
  #isDone = false
  #seemsNew = false
  #timer: Timer | undefined

  constructor(deps: FirstStartDeps) {
    this.#deps = deps
  }

  /** To be called when the log may have told who the members are. */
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
    const isConfirmed = this.#seemsNew || membership.size === 1 // alone, it has nobody to ask again
    if (priorRun === undefined || (priorRun === 'none' && !isConfirmed)) {
      log.debug('waiting for another member to say that this one is new')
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
    this.isNew = true
    onNew()
  }
}
