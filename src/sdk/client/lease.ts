// lease.ts: a lease that is kept alive while the program runs. Keys that are attached to it go away
// when the program ends, or when it loses the cluster for longer than the lease lives.
import type { CallOptions } from '../../connection/calls.js'
import { openSession, revokeLease, type Session } from '../../connection/concurrency/session.js'
import type { Connection } from '../../connection/connection.js'
import { type Duration, ttlSeconds } from './duration.js'
import type { CallSettings, ClientLink } from './link.js'

/** A lease that is kept alive. */
export interface Lease {
  /** In hexadecimal, as etcdctl takes it. */
  readonly id: string
  /** Aborted when the lease has ended; whoever relies on its keys must stop then. */
  readonly lost: AbortSignal
  /** Ends the lease and deletes its keys. */
  revoke(): Promise<void>
  /** The same, at the end of a block with `await using`. */
  [Symbol.asyncDispose](): Promise<void>
}

/** A session on the connection of a client, and how to end it with its keys. */
export interface HeldSession {
  readonly session: Session
  end(): Promise<void>
}

/** `isGivenBack`: it ends with the client, too, instead of some time later by itself. */
export async function holdSession(
  link: ClientLink,
  { label, ttl, revokeOnClose }: { label: string; ttl: Duration; revokeOnClose: boolean },
  settings: CallSettings,
): Promise<HeldSession> {
  const seconds = ttlSeconds(ttl)
  const session = await link.call(label, settings, (connection, options) =>
    openSession(connection, seconds, options),
  )
  const revoke = (connection: Connection, options: CallOptions) =>
    revokeLease(connection, session.leaseId, options)
  const release = (connection: Connection, options: CallOptions): Promise<unknown> => {
    session.abandon()
    return revoke(connection, options)
  }
  if (revokeOnClose) link.releases.add(release)
  let endPromise: Promise<void> | undefined
  const end = async (): Promise<void> => {
    link.releases.delete(release)
    await session.close()
    // Closing the client, or the loss of the lease, leaves nothing to give back.
    if (session.lost.aborted || link.closeSignal.aborted) return
    await link.call('end of a lease', {}, revoke)
  }
  return {
    session,
    end() {
      endPromise ??= end()
      return endPromise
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
    id: leaseIdToHex(session.leaseId),
    lost: session.lost,
    revoke: end,
    [Symbol.asyncDispose]: end,
  }
}

/** Decimal with a sign becomes hexadecimal without. */
const leaseIdToHex = (id: string): string => BigInt.asUintN(64, BigInt(id)).toString(16)

/** The other way round. @throws TypeError */
export function leaseIdToDecimal(lease: Lease | string): string {
  const id = typeof lease === 'string' ? lease : lease.id
  if (/^[0-9a-f]{1,16}$/i.test(id)) return String(BigInt.asIntN(64, BigInt(`0x${id}`)))
  throw new TypeError(`'${id}' is not a lease ID, which is hexadecimal`)
}
