// This module recognizes the `lost` signal of a lease when a program passes it to a call. Reading
// that signal gives up a lease that is unconfirmed after a jump of the clock. A call can wait for
// the confirmation instead, so it uses a form of the signal that is safe to read.
import { registerCallSignal } from '../../platform/abort/call-signal.js'

export interface SignaledLease {
  /** Aborted when the lease has been given up. Reading it does not give the lease up. */
  readonly lost: AbortSignal
  readonly expiry: { readonly isUnconfirmed: boolean; confirm(): Promise<boolean> }
}

const leasesBySignal = new WeakMap<AbortSignal, SignaledLease>()

export function registerLeaseSignal(publicLost: AbortSignal, lease: SignaledLease): void {
  leasesBySignal.set(publicLost, lease).set(lease.lost, lease)
  registerCallSignal(publicLost, { substitute: lease.lost })
}

/**
 * If `signal` belongs to an unconfirmed lease, returns a promise that resolves when the lease is
 * confirmed or the signal is aborted. No request may be sent until then.
 */
export function pendingConfirmation(signal: AbortSignal | undefined): Promise<unknown> | undefined {
  const expiry = signal && leasesBySignal.get(signal)?.expiry
  return expiry?.isUnconfirmed ? expiry.confirm() : undefined
}
