// This module detects an auth token that a server neither accepts nor rejects.
//
// A simple token ends with the log index of its login, and a member holds every call until it has
// applied that index. With a token from another cluster, or from before a restore, a call that has
// no deadline may therefore wait forever.

import type { Secret } from '../../platform/secret.js'
import type { Clock } from '../../platform/time/clock.js'
import { waitAtMost } from '../../platform/time/pause.js'
import { RangeRequest } from '../../protocol/etcd/gen/rpc.js'
import { etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import type { Channel } from '../../protocol/grpc/client/channel.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'

interface TokenCheckDeps {
  readonly channel: Channel
  readonly clock: Clock
  /** How long each request waits for its response. */
  readonly timeoutMs: number
}

/**
 * Returns true if the server responds to requests with the token, even if it rejects them, and
 * false if the server is unavailable.
 * @throws RpcError for an invalid token, if the server responds only to requests without it
 */
export async function respondsToToken(token: Secret, deps: TokenCheckDeps): Promise<boolean> {
  if ((await probe({ token: token.reveal() }, deps)) === 'response') return true
  // A member that is behind does not know a valid token yet. A linearizable read waits until it
  // does.
  if ((await probe({ hasleader: 'true' }, deps)) !== 'response') return false
  // The server may have become available only after the first request.
  const outcome = await probe({ token: token.reveal() }, deps)
  if (outcome !== 'timeout') return outcome === 'response'
  throw new RpcError(Status.unauthenticated, 'etcdserver: invalid auth token')
}

/** Sends a read that needs no permission to get a response, and with a token no quorum either. */
async function probe(
  metadata: Readonly<Record<string, string>>,
  { channel, clock, timeoutMs }: TokenCheckDeps,
): Promise<'response' | 'failure' | 'timeout'> {
  const range = { key: Buffer.of(0), serializable: 'token' in metadata, count_only: true }
  const request = RangeRequest.encode(RangeRequest.fromPartial(range)).finish()
  const controller = new AbortController()
  // The call has no deadline, because etcd 3.4 reports an expired deadline as a rejected token.
  const options = { metadata, idempotent: true, isRepeatable: true, signal: controller.signal }
  const outcome = channel.unary('/etcdserverpb.KV/Range', request, options).then(
    () => 'response' as const,
    (error: unknown) => (isRejection(error) ? ('response' as const) : ('failure' as const)),
  )
  try {
    return (await waitAtMost(outcome, { clock, ms: timeoutMs })) ?? 'timeout'
  } finally {
    controller.abort()
  }
}

const isRejection = (error: unknown): boolean =>
  error instanceof RpcError &&
  error.code !== Status.unavailable &&
  etcdErrorCode(error.details) !== undefined
