// This module grants a lease that has enough of its TTL left to be kept alive. The client counts a
// TTL from the request (see lease-expiry.ts), so a grant that has waited for the cluster may have
// none left. Such a lease is stale: it is renewed before its first use, or replaced if that fails.
// The renewal comes first because it is quick even if every grant is slow, as on a slow disk.
// A stale lease that has time left is still used if a refresh is unlikely to give a better one.

import { type ClockReading, readClocks } from '../../platform/time/clock-jumps.js'
import type { Connection } from '../connection.js'
import type { CallOptions } from '../contracts/calls.js'

/** A lease is stale after this share of its TTL, because an equally slow renewal would be late. */
const maxElapsedShareOfTtl = 1 / 2

/** Each refresh outlasts one more outage. The limit ends them on a link that is always too slow. */
const maxRefreshes = 3

export interface ConfirmedLease {
  readonly leaseId: string
  readonly ttlMs: number
  /** When the request that started the TTL was sent. */
  readonly sentAt: ClockReading
}

/** Grants a lease, in one round trip unless it is stale. All requests share the deadline. */
export async function grantFreshLease(
  connection: Pick<Connection, 'lease' | 'keepAlive' | 'clock' | 'abilities'>,
  ttlSeconds: number,
  options: CallOptions,
): Promise<ConfirmedLease> {
  const { clock } = connection
  const startMs = clock.now()
  const remainingMs = (): number | undefined =>
    options.deadlineMs && Math.max(0, options.deadlineMs - (clock.now() - startMs))

  async function grant(deadlineMs: number | undefined): Promise<ConfirmedLease> {
    const sentAt = readClocks(clock)
    const request = { TTL: String(ttlSeconds) }
    const { ID, TTL } = await connection.lease.leaseGrant(request, { ...options, deadlineMs })
    return { leaseId: ID, ttlMs: Number(TTL) * 1000, sentAt }
  }

  async function renew({ leaseId, ttlMs }: ConfirmedLease): Promise<ConfirmedLease | undefined> {
    const sentAt = readClocks(clock)
    const deadlineMs = Math.min(ttlMs, remainingMs() ?? ttlMs)
    const once = { once: true, signal: options.signal, deadlineMs }
    try {
      for await (const { TTL } of connection.keepAlive(leaseId, once))
        return { leaseId, ttlMs: Number(TTL) * 1000, sentAt }
    } catch {
      // The next grant reports a cause that lasts, such as the deadline. The lease has no keys
      // yet, so it can be left to expire.
    }
    return undefined
  }

  let lease = await grant(options.deadlineMs)
  // The check comes second because etcd's response has then settled it. kine stores no leases.
  await connection.abilities.require('leases', options)
  let isRenewed = false
  for (let count = 0; count < maxRefreshes; count++) {
    if (!needsRefresh(lease, { reading: readClocks(clock), remainingMs: remainingMs(), isRenewed }))
      break
    const renewed = await renew(lease)
    isRenewed = renewed !== undefined
    lease = renewed ?? (await grant(remainingMs()))
  }
  return lease
}

interface RefreshState {
  readonly reading: ClockReading
  /** The time until the caller's deadline, if there is one. */
  readonly remainingMs: number | undefined
  /** Whether the lease was last confirmed by a renewal, and not by its grant. */
  readonly isRenewed: boolean
}

function needsRefresh(
  { ttlMs, sentAt }: ConfirmedLease,
  { reading: { now, jumpedMs }, remainingMs = Number.POSITIVE_INFINITY, isRenewed }: RefreshState,
): boolean {
  // A forward jump of the wall clock counts as elapsed time, because it may have been a sleep.
  const elapsedMs = now - sentAt.now + (jumpedMs - sentAt.jumpedMs)
  if (elapsedMs >= ttlMs) return true
  const isStale = elapsedMs > ttlMs * maxElapsedShareOfTtl
  // The next request may be as slow as the last. It would then leave a renewed lease as stale as it
  // is, or miss the deadline. The session renews the lease at once in any case.
  return isStale && !isRenewed && elapsedMs < remainingMs
}
