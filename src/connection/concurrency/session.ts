// A `Session` is a lease that is kept alive while a client works under it. Keys attached to the
// lease are deleted when the session is lost, so a lock or leadership that they represent passes to
// the next client automatically.

import type { Clock } from '../../platform/clock.js'
import { EtcdError, isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { CallOptions } from '../calls.js'
import type { Connection } from '../connection.js'
import { type ClockReading, LeaseExpiry, readClocks, withUpdateOnRead } from '../lease-expiry.js'

export interface Session {
  readonly leaseId: string
  /**
   * Aborted with an EtcdError when the lease may have expired; all work under it must then stop.
   * `aborted` is accurate even before any timer has run, for example after the process was
   * suspended.
   */
  readonly lost: AbortSignal
  /**
   * Stops renewing the lease without revoking it. As in the Go client, the lease remains until its
   * TTL expires.
   */
  close(): Promise<void>
  /** Stops renewing immediately and aborts `lost`, with `reason` if one is given. */
  abandon(reason?: unknown): void
  /** The listener that was passed to `openSession`. */
  readonly onError?: SessionErrorListener | undefined
}

/** A session that also tells when its lease may expire, so that work can stop before that. */
export interface TimedSession extends Session {
  /** The TTL that the server has granted. */
  readonly ttlMs: number
  /** The `Clock.now()` until which the lease lasts without a renewal, unless it is revoked. */
  readonly expiresAtMs: number
}

/** The background work of a session: renewing its lease, and checking the key of a holder. */
export type SessionTask = 'renewal' | 'keyCheck'

/** Receives each failure of a task. The task is retried until the session is lost. */
export type SessionErrorListener = (error: unknown, task: SessionTask) => void

/** The default session TTL of etcd's Go client. */
export const defaultSessionTtlSeconds = 60

class SessionExpiry extends LeaseExpiry {
  #expiresAtMs: number

  constructor(clock: Clock, ttlMs: number, sentAt: ClockReading) {
    super(clock, ttlMs, sentAt)
    this.#expiresAtMs = sentAt.now + ttlMs
  }

  get expiresAtMs(): number {
    return this.#expiresAtMs
  }

  override renew(ttlMs: number, sentAt: ClockReading): void {
    super.renew(ttlMs, sentAt)
    if (!this.isOver) this.#expiresAtMs = sentAt.now + ttlMs
  }
}

/** Grants a lease and starts keeping it alive. */
export async function openSession(
  {
    lease,
    keepAlive,
    clock,
    abilities,
  }: Pick<Connection, 'lease' | 'keepAlive' | 'clock' | 'abilities'>,
  ttlSeconds: number,
  { onError, ...grantOptions }: CallOptions & { onError?: SessionErrorListener } = {},
): Promise<TimedSession> {
  const sentAt = readClocks(clock)
  const { ID: leaseId, TTL } = await lease.leaseGrant({ TTL: String(ttlSeconds) }, grantOptions)
  // The check comes second because etcd's response has then settled it. kine stores no leases.
  await abilities.require('leases', grantOptions)
  const ttlMs = Number(TTL) * 1000
  const expiry = new SessionExpiry(clock, ttlMs, sentAt)
  const lostController = new AbortController()
  const closeController = new AbortController()
  /** The last failure since the last successful renewal. */
  let renewalError: unknown
  const checkExpiry = (): void => {
    if (expiry.isOver && !closeController.signal.aborted)
      lostController.abort(leaseLostError(leaseId, expiry, renewalError))
  }
  expiry.signal.addEventListener('abort', checkExpiry)
  const runKeepAlive = async (): Promise<void> => {
    const options = {
      signal: closeController.signal,
      ttlSeconds: Number(TTL),
      life: expiry,
      onError(error: unknown): void {
        renewalError = error
        onError?.(error, 'renewal')
      },
    }
    try {
      for await (const _renewal of keepAlive(leaseId, options)) {
        // The responses are not needed, because `keepAlive` extends `expiry` itself.
        renewalError = undefined
      }
    } catch {
      // The reason does not matter: a lease that is not renewed counts as lost.
    }
    expiry.end()
  }
  const keepAliveLoop = runKeepAlive()
  return {
    leaseId,
    ttlMs,
    get expiresAtMs() {
      return expiry.expiresAtMs
    },
    onError,
    lost: withUpdateOnRead(lostController, checkExpiry),
    async close() {
      checkExpiry()
      closeController.abort()
      await keepAliveLoop
    },
    abandon(reason) {
      if (reason !== undefined) lostController.abort(reason)
      expiry.end()
    },
  }
}

/**
 * Revokes a lease, which deletes its keys. A missing lease is not an error, because the call may be
 * retried after an attempt that succeeded.
 */
export async function revokeLease(
  { lease }: Pick<Connection, 'lease'>,
  ID: string,
  call: CallOptions,
): Promise<void> {
  try {
    await lease.leaseRevoke({ ID }, call)
  } catch (error) {
    if (!isEtcdError(error, 'leaseNotFound')) throw error
  }
}

const leaseLostError = (id: string, { hasTtlElapsed }: LeaseExpiry, cause: unknown): EtcdError => {
  const hexId = BigInt.asUintN(64, BigInt(id)).toString(16)
  const reason = hasTtlElapsed
    ? 'not renewed in time'
    : 'it was revoked, the cluster was restored without it, or the client was closed'
  const hasCause = hasTtlElapsed && cause !== undefined
  const message = `lease ${hexId} is lost: ${reason}`
  return new EtcdError('leaseNotFound', { message, ...(hasCause && { cause }) })
}
