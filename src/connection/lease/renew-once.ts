// This module renews a lease a single time, and retries that until a deadline.

import { ContextError, isTimeout } from '../../platform/abort/context-error.js'
import { pause } from '../../platform/time/pause.js'
import type { LeaseKeepAliveResponse } from '../../protocol/etcd/gen/rpc.js'
import { EtcdError, etcdErrorCode } from '../../protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import type { CallOptions, Calls } from '../contracts/calls.js'
import { findProxyError } from './grpc-proxy-check.js'
import { repeatAfterMs, retryDelayMs } from './keep-alive-state.js'
import { RenewalQueue } from './renewal-queue.js'

/** Renews a lease once. Throws an EtcdError with the code `leaseNotFound` if it does not exist. */
export async function renewLeaseOnce(
  calls: Calls,
  leaseId: string,
  { signal, deadlineMs }: Pick<CallOptions, 'signal' | 'deadlineMs'>,
): Promise<LeaseKeepAliveResponse> {
  const controller = calls.createController(signal)
  try {
    return await retryRenewal(calls, leaseId, { signal: controller.signal, deadlineMs })
  } catch (error) {
    // The queue rejects with the reason of the signal, which is a status only for a closed
    // connection.
    if (controller.signal.aborted && !(error instanceof RpcError))
      throw new ContextError('canceled')
    throw calls.convertError(error, { signal })
  } finally {
    controller.abort()
  }
}

async function retryRenewal(
  calls: Calls,
  leaseId: string,
  { signal, deadlineMs }: { signal: AbortSignal; deadlineMs: number | undefined },
): Promise<LeaseKeepAliveResponse> {
  const { clock } = calls
  const deadline = deadlineMs === undefined ? undefined : clock.now() + deadlineMs
  const queue = new RenewalQueue(calls, { getMaxStreams: () => 1, deadline })
  const options = { signal, repeatAfterMs: repeatAfterMs(deadlineMs ?? Number.POSITIVE_INFINITY) }
  /** The last error from the server, which is more informative than a timeout. */
  let lastServerError: RpcError | undefined
  for (;;) {
    try {
      const { response } = await queue.renew(leaseId, options)
      if (Number(response.TTL) <= 0) throw new EtcdError('leaseNotFound')
      return response
    } catch (error) {
      // The deadline can also pass before the request is sent.
      const isTimedOut =
        error instanceof RpcError ? error.code === Status.deadlineExceeded : isTimeout(error)
      if (isTimedOut) throw lastServerError ?? (await findProxyError(calls, signal)) ?? error
      if (!(error instanceof RpcError)) throw error
      if (!calls.isTokenRenewable(error) && !calls.recoverStream(error)) throw error
      if (etcdErrorCode(error.details) !== undefined) lastServerError = error
    } finally {
      queue.closeStreams()
    }
    await pause(calls, retryDelayMs, { deadline, signal })
  }
}
