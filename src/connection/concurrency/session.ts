// session.ts: a lease that is kept alive while somebody works under it. Keys that carry the lease
// go when the session is lost, so what they stand for (a lock, leadership) passes on by itself.
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { CallOptions } from '../calls.js'
import type { Connection } from '../connection.js'
import { LeaseExpiry, readClocks, withUpdateOnRead } from '../lease-expiry.js'

export interface Session {
  readonly leaseId: string
  /**
   * Aborted when the lease may have ended, with an EtcdError. Whoever acts under it must stop then.
   * `aborted` is true at that moment, even if no timer has run yet, as after a pause of the
   * process.
   */
  readonly lost: AbortSignal
  /** No more renewals. The lease stays until its TTL is over, as with Go's clients. */
  close(): Promise<void>
  /** The same from one moment to the next, and nobody may rely on it any more: it is lost. */
  abandon(): void
}

/** What Go's clients take where no TTL makes sense. */
export const defaultSessionTtlSeconds = 60

export async function openSession(
  { lease, keepAlive, clock }: Pick<Connection, 'lease' | 'keepAlive' | 'clock'>,
  ttlSeconds: number,
  grantOptions: CallOptions = {},
): Promise<Session> {
  const sentAt = readClocks(clock)
  const { ID: leaseId, TTL } = await lease.leaseGrant({ TTL: String(ttlSeconds) }, grantOptions)
  const expiry = new LeaseExpiry(clock, Number(TTL) * 1000, sentAt)
  const lost = new AbortController()
  const closed = new AbortController()
  const checkExpiry = (): void => {
    if (expiry.isOver && !closed.signal.aborted) lost.abort(leaseLostError(leaseId))
  }
  expiry.signal.addEventListener('abort', checkExpiry)
  const runKeepAlive = async (): Promise<void> => {
    const options = { signal: closed.signal, ttlSeconds: Number(TTL), life: expiry }
    try {
      for await (const _renewal of keepAlive(leaseId, options)) {
        // Every answer is as good as the other.
      }
    } catch {
      // Why does not matter: a lease that is not renewed is as good as lost.
    }
    expiry.end()
  }
  const keepAliveLoop = runKeepAlive()
  return {
    leaseId,
    lost: withUpdateOnRead(lost, checkExpiry),
    async close() {
      checkExpiry()
      closed.abort()
      await keepAliveLoop
    },
    abandon: () => expiry.end(),
  }
}

/**
 * Ends a lease, and its keys with it. One that is gone is fine: when a member dies, the call is
 * repeated, and the first one may have been done.
 */
export async function revokeLease(
  { lease }: Pick<Connection, 'lease'>,
  ID: string,
  call: CallOptions,
): Promise<void> {
  try {
    await lease.leaseRevoke({ ID }, call)
  } catch (error) {
    if (!(error instanceof EtcdError && error.code === 'leaseNotFound')) throw error
  }
}

const leaseLostError = (id: string): EtcdError => {
  const hexId = BigInt.asUintN(64, BigInt(id)).toString(16)
  return new EtcdError('leaseNotFound', { message: `lease ${hexId} is lost: not renewed in time` })
}
