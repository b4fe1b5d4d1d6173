// This module makes the grant and the revocation of a lease safe to repeat. The client chooses the
// ID of a new lease, so that all attempts name the same one. If an attempt may have been applied,
// the error of the next one then shows that it was.
import type * as rpc from '../../protocol/etcd/gen/rpc_lease.js'
import { isEtcdError } from '../../protocol/etcd/rpc-errors.js'
import { withUnknownOutcome } from '../errors.js'
import type { ExecuteDeps, ExecuteOptions } from './method-codec.js'

export async function grantLease(
  request: rpc.LeaseGrantRequest,
  options: ExecuteOptions,
  deps: ExecuteDeps,
): Promise<rpc.LeaseGrantResponse> {
  // If the caller has chosen the ID, an existing lease may be another client's.
  if (request.ID !== '0') return deps.send('leaseGrant', request, options)
  const { send, remaining } = startCall(options, deps)
  for (;;) {
    const ID = createLeaseId(deps)
    const response = await send<rpc.LeaseGrantResponse>('leaseGrant', { ...request, ID })
    if (response !== undefined) return response
    // The server may have raised the TTL to its minimum.
    const { header, TTL, grantedTTL } = await deps
      .send<rpc.LeaseTimeToLiveResponse>('leaseTimeToLive', { ID }, remaining())
      .catch((error: unknown) => Promise.reject(withUnknownOutcome(error)))
    // A short lease may have expired during the failover, and is then granted again.
    if (TTL !== '-1') return { header, ID, TTL: grantedTTL, error: '' }
  }
}

export async function revokeLease(
  request: rpc.LeaseRevokeRequest,
  options: ExecuteOptions,
  deps: ExecuteDeps,
): Promise<rpc.LeaseRevokeResponse> {
  const { send, remaining } = startCall(options, deps)
  const response = await send<rpc.LeaseRevokeResponse>('leaseRevoke', request)
  if (response !== undefined) return response
  // The lease is gone. This call only provides the header, which the error lacks.
  const lookup = deps.send<rpc.LeaseTimeToLiveResponse>('leaseTimeToLive', request, remaining())
  return { header: (await lookup.catch(() => undefined))?.header }
}

/** The error with which each method reports that it has already been applied. */
const appliedErrors = { leaseGrant: 'leaseExists', leaseRevoke: 'leaseNotFound' } as const

/** Returns the functions for the requests of one call, which share its deadline. */
function startCall(options: ExecuteOptions, { clock, send }: ExecuteDeps) {
  const { deadlineMs } = options
  const startMs = clock.now()
  const remaining = (): ExecuteOptions =>
    deadlineMs === undefined
      ? options
      : { ...options, deadlineMs: deadlineMs - (clock.now() - startMs) }
  return {
    remaining,
    /** Resolves with undefined if an attempt without a response turns out to have been applied. */
    async send<Response>(method: keyof typeof appliedErrors, request: object) {
      let isOutcomeUnknown = false
      const onUnknownOutcome = (): void => {
        isOutcomeUnknown = true
        options.onUnknownOutcome?.()
      }
      try {
        const repeatable = { ...remaining(), isRepeatable: true, onUnknownOutcome }
        return await send<Response>(method, request, repeatable)
      } catch (error) {
        if (isOutcomeUnknown && isEtcdError(error, appliedErrors[method])) return undefined
        throw error
      }
    },
  }
}

/** Returns a positive ID of 16 hexadecimal digits, which is what scripts see of etcd's own. */
const createLeaseId = ({ random }: ExecuteDeps): string =>
  String((random.bytes(8).readBigUInt64BE() >> 1n) | (1n << 62n))
