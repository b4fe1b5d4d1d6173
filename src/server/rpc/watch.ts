// This module implements the Watch service, which multiplexes many watchers on one stream. Requests
// are passed to the `WatchHub` (the registry of all watchers) as they arrive, and responses are
// sent as fast as the client reads them. The two directions are independent, so a client that has
// closed its sending side keeps receiving events.
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { ServerStream } from '../../protocol/grpc/server/server.js'
import { isStatusCode, Status, statusName } from '../../protocol/grpc/status.js'
import { checkRead } from '../../storage/apply/permission.js'
import { WatchStream } from '../../storage/mvcc/watch-stream.js'
import { requestOverheadBytes } from '../config.js'
import { framedWriter, type MethodTable, service, streaming } from './handlers.js'
import type { ServiceDeps } from './service-deps.js'
import { WatchResponseEncoder } from './watch-responses.js'

/** The dependencies of the Watch service. */
type WatchDeps = Pick<
  ServiceDeps,
  'config' | 'hub' | 'lessor' | 'auth' | 'access' | 'headers' | 'stats' | 'clock' | 'memory'
>

export function watchService(deps: WatchDeps): MethodTable {
  const { headers, stats, config } = deps
  const encoder = new WatchResponseEncoder(headers, config.maxRequestBytes + requestOverheadBytes)
  const watch = streaming((stream) => serveWatch(deps, stream, { encoder, stats }))
  return service('etcdserverpb.Watch', { Watch: watch })
}

async function serveWatch(
  deps: WatchDeps,
  stream: ServerStream,
  options: SendOptions,
): Promise<void> {
  stream.signal.throwIfAborted()
  if (!deps.memory.hasCapacityFor('watchers')) throw new EtcdError('memoryFull')
  const watchStream = new WatchStream(deps.hub)
  const close = () => watchStream.close()
  stream.signal.addEventListener('abort', close, { once: true })
  const ticker = deps.clock.every(deps.config.watchProgressNotifyIntervalMs, () =>
    watchStream.progressTick(),
  )
  try {
    await Promise.all([
      receiveRequests(deps, stream, watchStream),
      sendResponses(stream, watchStream, options),
    ])
  } finally {
    ticker.cancel()
    stream.signal.removeEventListener('abort', close)
    watchStream.close()
  }
}

async function receiveRequests(deps: WatchDeps, stream: ServerStream, watchStream: WatchStream) {
  for await (const data of stream) {
    if (!watchStream.hasCapacity) await watchStream.waitForCapacity()
    const { create_request, cancel_request, progress_request } = rpc.WatchRequest.decode(data)
    if (create_request) {
      const rejectionReason = deps.auth.isEnabled
        ? await checkWatchPermission(deps, create_request, stream)
        : undefined
      if (watchStream.isClosed) return
      if (rejectionReason !== undefined) watchStream.rejectCreate(rejectionReason)
      else if (deps.memory.hasCapacityFor('watchers'))
        watchStream.create(toWatchOptions(create_request))
      else watchStream.rejectCreate(new EtcdError('memoryFull').message)
    } else if (cancel_request) {
      watchStream.cancel(BigInt(cancel_request.watch_id))
    } else if (progress_request) {
      watchStream.requestProgress()
    }
  }
}

/**
 * The errors of a permission check that are reported to the client unchanged. All others are
 * reported as a denied permission.
 */
const reportedErrorCodes: readonly string[] = ['userEmpty', 'invalidAuthToken', 'authOldRevision']

/**
 * Returns why the caller may not watch these keys, formatted as a Go gRPC error, or undefined if
 * the watch is allowed.
 */
async function checkWatchPermission(
  deps: WatchDeps,
  request: rpc.WatchCreateRequest,
  stream: ServerStream,
) {
  // Skip the check for a negative start revision. `WatchStream` rejects such a request, and that
  // error takes precedence over a permission error.
  if (Number(request.start_revision) < 0) return undefined
  const key = request.key.length === 0 ? firstKey : request.key
  try {
    checkRead(deps, { key, range_end: request.range_end }, await deps.access.identify(stream))
    return undefined
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error
    const reportedError = reportedErrorCodes.includes(error.code)
      ? error
      : new EtcdError('permissionDenied')
    const code = isStatusCode(reportedError.status) ? reportedError.status : Status.unknown
    return `rpc error: code = ${statusName(code)} desc = ${reportedError.message}`
  }
}

const firstKey = Buffer.alloc(1)

function toWatchOptions(request: rpc.WatchCreateRequest) {
  const { key, range_end: end, filters } = request
  return {
    key,
    end: end.length === 0 ? undefined : end,
    startRevision: Number(request.start_revision),
    watchId: BigInt(request.watch_id),
    prevKv: request.prev_kv,
    progressNotify: request.progress_notify,
    fragment: request.fragment,
    filters: {
      noPut: filters.includes(rpc.WatchCreateRequest_FilterType.NOPUT),
      noDelete: filters.includes(rpc.WatchCreateRequest_FilterType.NODELETE),
    },
  }
}

interface SendOptions {
  readonly encoder: WatchResponseEncoder
  readonly stats: ServiceDeps['stats']
}

/**
 * Sends pending responses as fast as the client reads them. It uses callbacks because one change to
 * a key may notify a thousand streams, and promises would cost more than the responses themselves.
 */
function sendResponses(
  stream: ServerStream,
  watchStream: WatchStream,
  { encoder, stats }: SendOptions,
): Promise<void> {
  const take = () => watchStream.take()
  const write = framedWriter(stream)
  return new Promise((resolve, reject) => {
    const flush = () => {
      try {
        while (!watchStream.isClosed) {
          const framed = encoder.encodePending(take)
          if (framed === undefined) {
            watchStream.onceReadable(flush)
            return
          }
          stats.watchEvents.add(framed.eventCount)
          const backpressure = write(framed)
          if (backpressure !== undefined) {
            backpressure.then(flush, reject)
            return
          }
        }
        resolve()
      } catch (error) {
        reject(error)
      }
    }
    flush()
  })
}
