// This module recognizes a renewal that etcd's gRPC proxy has dropped.

import type { Calls } from '../contracts/calls.js'
import { UnsupportedError } from '../errors.js'

/** etcd's gRPC proxy responds to the request that identifies it without calling a member. */
const proxyCheckTimeoutMs = 1000

/**
 * Returns the error for a renewal without a response, if it had a token and went to etcd's gRPC
 * proxy. The proxy renews leases without the token, and does not pass the rejection on.
 */
export async function findProxyError(
  calls: Pick<Calls, 'getToken' | 'unary'>,
  signal: AbortSignal,
): Promise<UnsupportedError | undefined> {
  if (calls.getToken() === undefined) return undefined
  const options = { signal, deadlineMs: proxyCheckTimeoutMs }
  const isProxy = await import('../watch/workarounds/server-bugs.js')
    .then(({ detectGrpcProxy }) => detectGrpcProxy(calls, options))
    .catch(() => false)
  if (!isProxy) return undefined
  return new UnsupportedError(
    'etcd grpc-proxy did not renew the lease: it omits the login, which newer servers require; ' +
      'connect to a member instead',
  )
}
