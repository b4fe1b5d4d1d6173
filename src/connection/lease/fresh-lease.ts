// This module grants a lease that has enough of its TTL left to be kept alive. The client counts a
// TTL from the request (see lease-expiry.ts), so a grant that has waited for the cluster may have
// none left. Such a lease is stale: it is renewed before its first use, or replaced if that fails.
// The renewal comes first because it is quick even if every grant is slow, as on a slow disk.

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
  for (let count = 0; count < maxRefreshes && isStale(lease, readClocks(clock)); count++)
    lease = (await renew(lease)) ?? (await grant(remainingMs()))
  return lease
}

/** A forward jump of the wall clock counts as elapsed time, because it may have been a sleep. */
function isStale({ ttlMs, sentAt }: ConfirmedLease, { now, jumpedMs }: ClockReading): boolean {
  const elapsedMs = now - sentAt.now + (jumpedMs - sentAt.jumpedMs)
  return elapsedMs > ttlMs * maxElapsedShareOfTtl
}
