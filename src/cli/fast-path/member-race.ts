// This module decides whether the fast path leaves a member that is silent during a read.
// It sends the same cheap probe to that member and to others, each on a new connection. A slow or
// distant cluster ties, and the read is waited for. A frozen or cut-off member loses. The module is
// loaded lazily, because a read on a healthy cluster does not need it.

import type { Clock, Timer } from '../../platform/time/clock.js'
import { encodeBytesField } from '../../protocol/etcd/field-writer.js'
import type { Address } from '../../protocol/grpc/address.js'
import { Status } from '../../protocol/grpc/status.js'
import type { FastPathResult } from '../runtime/streams/fast-path-result.js'
import type { Target } from './target.js'

/** A linearizable read of one key needs a quorum, even if it then fails for lack of a token. */
export const probe = {
  path: '/etcdserverpb.KV/Range',
  message: encodeBytesField(1, Buffer.of(0)),
} as const

/** Three members of a cluster of five include one of any quorum. */
const otherMembersMax = 3

/** How well a member has responded to the probe. */
const rank = { silent: 0, unavailable: 1, served: 2 } as const

/** A member loses only if it is this far behind, so that jitter does not repeat a read. */
const marginMs = 100

interface MemberRaceDeps {
  readonly clock: Clock
  sendProbe(address: Address, signal: AbortSignal): Promise<FastPathResult>
  /** Reports that the first member has served the probe, so that it cannot lose this race. */
  onServed(): void
  /** Receives the member that has done better than the first one. */
  onLost(winner: Address): void
}

/** Starts the race, and returns a function that ends it. */
export function raceMembers(
  { address: own, otherAddresses }: Target,
  { clock, sendProbe, onServed, onLost }: MemberRaceDeps,
): () => void {
  const controller = new AbortController()
  const timers: Timer[] = []
  let ownRank: number = rank.silent
  let best: { address: Address; rank: number } = { address: own, rank: rank.silent }
  const runProbe = async (address: Address): Promise<void> => {
    const result = rankOf(await sendProbe(address, controller.signal))
    if (controller.signal.aborted) return
    if (address === own) ownRank = result
    if (ownRank === rank.served) return onServed()
    if (address === own || result <= best.rank) return
    best = { address, rank: result }
    timers.push(clock.after(marginMs, () => result > ownRank && onLost(best.address)))
  }
  for (const address of [own, ...otherAddresses.slice(0, otherMembersMax)]) void runProbe(address)
  return () => {
    controller.abort()
    for (const timer of timers) timer.cancel()
  }
}

function rankOf(result: FastPathResult): number {
  if ('response' in result) return rank.served
  // An HTTP status comes from a proxy, and not from a member.
  if (result.error === undefined || result.error.httpStatus !== undefined) return rank.silent
  const { code } = result.error
  if (code === Status.deadlineExceeded) return rank.silent
  return code === Status.unavailable ? rank.unavailable : rank.served
}
