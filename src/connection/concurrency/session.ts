// session.ts: a lease that is kept alive while somebody works under it. Keys that carry the lease
// go when the session is lost, so what they stand for (a lock, leadership) passes on by itself.
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { CallOptions } from '../calls.js'
import type { Connection } from '../connection.js'
import { checkedSignal, LeaseLife, momentOf } from '../lease-life.js'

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
export const sessionTtlSecondsDefault = 60

export async function openSession(
  { lease, keepAlive, clock }: Pick<Connection, 'lease' | 'keepAlive' | 'clock'>,
  ttlSeconds: number,
  granting: CallOptions = {},
): Promise<Session> {
  const askedAt = momentOf(clock)
  const { ID: leaseId, TTL } = await lease.leaseGrant({ TTL: String(ttlSeconds) }, granting)
  const life = new LeaseLife(clock, Number(TTL) * 1000, askedAt)
  const lost = new AbortController()
  const closed = new AbortController()
  const update = (): void => {
    if (life.isOver && !closed.signal.aborted) lost.abort(lostLease(leaseId))
  }
  life.signal.addEventListener('abort', update)
  const keep = async (): Promise<void> => {
    const options = { signal: closed.signal, ttlSeconds: Number(TTL), life }
    try {
      for await (const _renewal of keepAlive(leaseId, options)) {
        // Every answer is as good as the other.
      }
    } catch {
      // Why does not matter: a lease that is not renewed is as good as lost.
    }
    life.end()
  }
  const kept = keep()
  return {
    leaseId,
    lost: checkedSignal(lost, update),
    async close() {
      update()
      closed.abort()
      await kept
    },
    abandon: () => life.end(),
  }
}

/**
 * Ends a lease, and its keys with it. One that is gone is fine: when a member dies, the call is
 * repeated, and the first one may have been done.
 */
export async function endLease(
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

const lostLease = (id: string): EtcdError => {
  const name = BigInt.asUintN(64, BigInt(id)).toString(16)
  return new EtcdError('leaseNotFound', { message: `lease ${name} is lost: not renewed in time` })
}
