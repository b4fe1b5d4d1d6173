// This module implements `Etcd.lease()`: a lease that is kept alive while the program runs. The
// lease expires, which deletes its keys, once the program has exited or has been unable to reach
// the cluster for longer than the TTL.
import { openSession, revokeLease, type Session } from '../../connection/concurrency/session.js'
import { unsignedHexId } from '../../protocol/etcd/ids.js'
import { type Duration, parseTtlSeconds } from './duration.js'
import type { CallSettings, ClientLink, Release } from './link.js'
import { createDisposer, createReleaser } from './releasing.js'

/** A lease that is kept alive automatically. */
export interface Lease {
  /** The lease ID in hexadecimal, the form that etcdctl accepts. */
  readonly id: string
  /** Aborted when the lease is lost. Any work that relies on its keys must then stop. */
  readonly lost: AbortSignal
  /** Revokes the lease, which deletes its keys. If it fails, it can be called again. */
  revoke(): Promise<void>
  /** Calls `revoke()` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * A session (a lease that is kept alive) on a client's connection. `end` revokes the lease and so
 * deletes its keys.
 */
export interface HeldSession {
  readonly session: Session
  end(): Promise<void>
}

/**
 * Opens a session. With `revokeOnClose`, closing the client revokes the lease instead of leaving it
 * to expire.
 */
export async function holdSession(
  link: ClientLink,
  { label, ttl, revokeOnClose }: { label: string; ttl: Duration; revokeOnClose: boolean },
  settings: CallSettings,
): Promise<HeldSession> {
  const seconds = parseTtlSeconds(ttl)
  const session = await link.call(label, settings, (connection, options) =>
    openSession(connection, seconds, options),
  )
  // A lost lease is revoked too: etcd restarts every TTL after an outage, so it may still exist.
  const revoke: Release = (connection, options) => {
    session.abandon()
    return revokeLease(connection, session.leaseId, options)
  }
  if (revokeOnClose) link.releases.add(revoke)
  const release = createReleaser(link, 'revoke lease', revoke)
  return {
    session,
    async end() {
      // Closing the session first keeps `lost` from being aborted.
      await Promise.all([session.close(), release()])
    },
  }
}

export async function openLease(
  link: ClientLink,
  ttl: Duration,
  settings: CallSettings,
): Promise<Lease> {
  const { session, end } = await holdSession(
    link,
    { label: 'lease', ttl, revokeOnClose: false },
    settings,
  )
  return {
    id: unsignedHexId(session.leaseId),
    lost: session.publicLost,
    revoke: end,
    [Symbol.asyncDispose]: createDisposer(link, end),
  }
}

/**
 * Converts a hexadecimal lease ID to the signed decimal form of the API. Throws a TypeError if it
 * is invalid.
 */
export function leaseIdToDecimal(lease: Lease | string): string {
  const id = typeof lease === 'string' ? lease : lease.id
  if (/^[0-9a-f]{1,16}$/i.test(id)) return String(BigInt.asIntN(64, BigInt(`0x${id}`)))
  throw new TypeError(`'${id}' is not a lease ID, which is hexadecimal`)
}
