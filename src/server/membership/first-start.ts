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
import { type MemberRecord, memberHex } from '../../storage/schema.js'
import { ConfigError } from '../config.js'
import type { MemoryStorage } from '../raft/storage.js'
import type { Membership } from './membership.js'

/** The members as this one of the others knows them. @throws when it does not answer */
export type AskMembers = (other: MemberRecord) => Promise<readonly MemberRecord[]>

/** The id under which the others have seen it at work; undefined: too few have answered to tell. */
export type Past = 'none' | { id: bigint } | undefined

/** Asks all at once and waits for all: the only one who knows may be the last to answer. */
export async function pastOf(
  own: MemberRecord,
  members: readonly MemberRecord[],
  ask: AskMembers,
): Promise<Past> {
  const others = members.filter(({ id }) => id !== own.id)
  const asked = await Promise.allSettled(others.map(ask))
  const lists = asked.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : []))
  return judged(own, members.length, lists)
}

/**
 * Members of a cluster at work know who has started, if only by its URLs: one that was replaced has
 * another id than on the first day. Who was removed is told so in another way. Where nobody has
 * started, those who answer may have lost their disks, too: so it takes a majority to say that the
 * cluster is new.
 */
export function judged(
  own: Pick<MemberRecord, 'id' | 'peerUrls'>,
  memberCount: number,
  lists: readonly (readonly MemberRecord[])[],
): Past {
  const isOwn = ({ id, peerUrls }: MemberRecord) =>
    id === own.id || peerUrls.some((url) => own.peerUrls.includes(url))
  const atWork = lists.filter((list) => list.some(hasStarted))
  const found = atWork.map((list) => list.find(isOwn))
  const lost = found.find((member) => member !== undefined && hasStarted(member))
  if (lost !== undefined) return { id: lost.id }
  const isNewCluster = 2 * (lists.length + 1) > memberCount
  const isNew = atWork.length > 0 ? !found.includes(undefined) : isNewCluster
  return isNew ? 'none' : undefined
}

/** Its log tells who the members of a new cluster are, and of no election. */
export const hasNoPast = ({ log, state }: Pasts): boolean =>
  log.initialState().hardState.term === 1 && state.store.revision === 1

interface Pasts {
  log: Pick<MemoryStorage, 'initialState'>
  state: { store: Pick<Store, 'revision'> }
}

const hasStarted = ({ clientUrls }: MemberRecord): boolean => clientUrls.length > 0

/** Begins with etcd's words. */
export function pastLost(id: bigint): ConfigError {
  return new ConfigError(
    `member ${memberHex(id)} has already been bootstrapped, and its data are gone; remove it ` +
      'from the cluster, add it again, and start it on an empty directory with ' +
      '--initial-cluster-state=existing',
  )
}

interface FirstStartParts {
  memberId: bigint
  membership: Membership
  askMembers: AskMembers
  clock: Pick<Clock, 'after'>
  log: Log
  /** Pause before the others are asked again. */
  retryMs: number
  /** The same when they know of no past: an etcd that has just started may not know yet. */
  settleMs: number
  /** It is new, and may take part. */
  onNew(): void
  onLost(error: ConfigError): void
}

/** Asks until it is known. */
export class FirstStart {
  readonly #parts: FirstStartParts
  /** Whether somebody has said so. */
  isNew = false
  #isAsking = false
  #isOver = false
  #seemsNew = false
  #timer: Timer | undefined

  constructor(parts: FirstStartParts) {
    this.#parts = parts
  }

  /** To be called when the log may have told who the members are. */
  attempt(): void {
    if (this.#isAsking || this.#isOver || this.#parts.membership.size === 0) return
    this.#isAsking = true
    void this.#ask()
  }

  cancel(): void {
    this.#isOver = true
    this.#timer?.cancel()
  }

  async #ask(): Promise<void> {
    const { memberId, membership, askMembers, clock, log, onNew, onLost } = this.#parts
    const own = membership.member(memberId)
    const past = own && (await pastOf(own, membership.list(), askMembers))
    if (this.#isOver) return
    const isSure = this.#seemsNew || membership.size === 1 // alone, it has nobody to ask again
    if (past === undefined || (past === 'none' && !isSure)) {
      log.debug('waiting for another member to say that this one is new')
      this.#seemsNew = past === 'none'
      const { retryMs, settleMs } = this.#parts
      this.#timer = clock.after(this.#seemsNew ? settleMs : retryMs, () => void this.#ask())
      return
    }
    this.#isOver = true
    if (past !== 'none') return onLost(pastLost(past.id))
    this.isNew = true
    onNew()
  }
}
