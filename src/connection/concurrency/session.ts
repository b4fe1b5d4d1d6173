// A `Session` is a lease that is kept alive while a client works under it. Keys attached to the
// lease are deleted when the session is lost, so a lock or leadership that they represent passes to
// the next client automatically.

import { waitAtMost } from '../../platform/time/pause.js'
import { unsignedHexId } from '../../protocol/etcd/ids.js'
import { EtcdError, isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { Connection } from '../connection.js'
import type { CallOptions } from '../contracts/calls.js'
import { registerLeaseSignal } from '../contracts/lease-signal.js'
import { isTransientFailure } from '../failure-rules.js'
import { grantFreshLease } from '../lease/fresh-lease.js'
import { LeaseExpiry, withUpdateOnRead } from '../lease/lease-expiry.js'

export interface Session {
  readonly leaseId: string
  /**
   * Aborted with an EtcdError when the lease has been given up; all work under it must then stop.
   * `aborted` is accurate even before any timer has run, for example after the process was
   * suspended. It is still false while the lease is unconfirmed, so call `confirm` before
   * reporting that anything is held.
   */
  readonly lost: AbortSignal
  /**
   * The form of `lost` for the users of the library, who take `aborted === false` as proof that the
   * lease is held. Reading it gives up an unconfirmed lease, because an abort cannot be undone.
   * Calls that receive it wait for the confirmation instead; see lease-signal.ts.
   */
  readonly publicLost: AbortSignal
  /** Whether the lease is certain to be alive, unless it was revoked. */
  readonly isHeld: boolean
  /**
   * Waits while the lease is unconfirmed, and resolves with whether it is held. That normally takes
   * a second at most, unless the session is provisional. Throws a ContextError if the signal ends
   * that wait.
   */
  confirm(signal?: AbortSignal): Promise<boolean>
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
  /** Whether the server reported the provisional lease as gone after a TTL without a renewal. */
  readonly hasExpiredInOutage: boolean
}

/** The background work of a session: renewing its lease, and checking the key of a holder. */
export type SessionTask = 'renewal' | 'keyCheck'

/** Receives each failure of a task. The task is retried until the session is lost. */
export type SessionErrorListener = (error: unknown, task: SessionTask) => void

export interface SessionListeners {
  onError?: SessionErrorListener | undefined
  /** Called before `lost` is aborted, if the lease was unconfirmed after a jump of the clock. */
  onLostAfterJump?: (() => void) | undefined
  /** Called instead if no renewal has succeeded for a TTL, with the cause if one is known. */
  onNotRenewed?: ((cause: unknown) => void) | undefined
}

interface SessionOptions extends CallOptions, SessionListeners {
  /**
   * Whether the session outlasts any outage until `confirm` has first succeeded. It suits a client
   * that waits in a queue, and so holds nothing yet.
   */
  readonly isProvisional?: boolean
}

/** The default session TTL of etcd's Go client. */
export const defaultSessionTtlSeconds = 60

/** Grants a lease and starts keeping it alive. */
export async function openSession(
  connection: Pick<Connection, 'lease' | 'keepAlive' | 'clock' | 'abilities' | 'lastConnectError'>,
  ttlSeconds: number,
  { onError, onLostAfterJump, onNotRenewed, isProvisional, ...grantOptions }: SessionOptions = {},
): Promise<TimedSession> {
  const { keepAlive, clock } = connection
  const { leaseId, ttlMs, sentAt } = await grantFreshLease(connection, ttlSeconds, grantOptions)
  const expiry = new LeaseExpiry(clock, ttlMs, { sentAt, isProvisional })
  const lostController = new AbortController()
  const publicController = new AbortController()
  const closeController = new AbortController()
  /** The last failure since the last successful renewal. */
  let renewalError: unknown
  let lostReason: unknown
  let hasExpiredInOutage = false
  // A renewal that is still waiting for a connection has not failed.
  const findCause = (): unknown => renewalError ?? connection.lastConnectError
  const lose = (reason: unknown): void => {
    const isReported = lostReason === undefined && !hasExpiredInOutage
    if (isReported && expiry.hasTtlElapsedByJump) onLostAfterJump?.()
    else if (isReported && expiry.hasTtlElapsed) onNotRenewed?.(findCause())
    // A listener may read either signal, which calls this function again.
    lostReason ??= reason
    lostController.abort(lostReason)
    publicController.abort(lostReason)
  }
  const checkExpiry = (): void => {
    if (!expiry.isOver || closeController.signal.aborted) return
    lose(leaseLostError(leaseId, expiry, findCause()))
  }
  const endUnlessHeld = (): void => {
    if (expiry.hasTtlElapsed) expiry.end()
    checkExpiry()
  }
  expiry.signal.addEventListener('abort', checkExpiry)
  const runKeepAlive = async (): Promise<void> => {
    const options = {
      signal: closeController.signal,
      ttlSeconds: ttlMs / 1000,
      life: expiry,
      onError(error: unknown): void {
        renewalError = error
        onError?.(error, 'renewal')
        // A refusal, such as that of a changed password, is not an outage.
        if (expiry.isProvisional && !isTransientFailure(error)) endUnlessHeld()
      },
      onLeaseGone(): void {
        hasExpiredInOutage = expiry.isProvisional && expiry.isUnconfirmed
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
  const lost = withUpdateOnRead(lostController, checkExpiry)
  const publicLost = withUpdateOnRead(publicController, endUnlessHeld)
  registerLeaseSignal(publicLost, { lost, expiry })
  return {
    leaseId,
    ttlMs,
    get expiresAtMs() {
      return expiry.expiresAtMs
    },
    get hasExpiredInOutage() {
      return hasExpiredInOutage
    },
    onError,
    lost,
    publicLost,
    get isHeld() {
      return !expiry.hasTtlElapsed && !expiry.isOver
    },
    async confirm(signal) {
      const confirmation = expiry.confirm()
      if (expiry.isUnconfirmed) await waitAtMost(confirmation, { clock, ms: undefined, signal })
      return !expiry.isOver
    },
    async close() {
      // No renewal can confirm the lease after this, so its work may have been unprotected.
      endUnlessHeld()
      closeController.abort()
      await keepAliveLoop
    },
    abandon(reason) {
      if (reason !== undefined) lose(reason)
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

function leaseLostError(id: string, expiry: LeaseExpiry, cause: unknown): EtcdError {
  const idText = unsignedHexId(id)
  const { hasTtlElapsed, hasTtlElapsedByJump } = expiry
  let reason = 'it was revoked, the cluster was restored without it, or the client was closed'
  if (hasTtlElapsedByJump)
    reason = 'not renewed in time after the machine slept or its clock was set'
  else if (hasTtlElapsed) reason = 'not renewed in time'
  const hasCause = hasTtlElapsed && cause !== undefined
  const message = `lease ${idText} is lost: ${reason}`
  return new EtcdError('leaseNotFound', { message, ...(hasCause && { cause }) })
}
