// This module implements the Watch service, which multiplexes many watchers on one stream. Requests
// are passed to the `WatchHub` (the registry of all watchers) as they arrive, and responses are
// sent as fast as the client reads them. The two directions are independent, so a client that has
// closed its sending side keeps receiving events. The stream ends when one of its watchers loses
// its permission.
import * as rpc from '../../protocol/etcd/gen/rpc.js'
import { EtcdError } from '../../protocol/etcd/rpc-errors.js'
import type { ServerStream } from '../../protocol/grpc/server/server.js'
import { isStatusCode, Status, statusName } from '../../protocol/grpc/status.js'
import { checkRead } from '../../storage/apply/permission.js'
import { WatchStream } from '../../storage/mvcc/watch-stream.js'
import { requestOverheadBytes } from '../config.js'
import { permissionLostError, type StreamWatches } from './access.js'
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
  const watches: StreamWatches = { user: undefined, ranges: () => watchStream.ranges() }
  let isPermissionLost = false
  const stopMonitoring = deps.access.monitorWatches(watches, () => {
    isPermissionLost = true
    close()
  })
  try {
    await Promise.all([
      receiveRequests(deps, { stream, watchStream, watches }),
      sendResponses(stream, watchStream, options).then(() => {
        if (isPermissionLost) throw permissionLostError
      }),
    ])
  } finally {
    stopMonitoring()
    ticker.cancel()
    stream.signal.removeEventListener('abort', close)
    watchStream.close()
  }
}

interface WatchCall {
  readonly stream: ServerStream
  readonly watchStream: WatchStream
  readonly watches: StreamWatches
}

async function receiveRequests(deps: WatchDeps, call: WatchCall) {
  const { stream, watchStream } = call
  for await (const data of stream) {
    if (!watchStream.hasCapacity) await watchStream.waitForCapacity()
    const { create_request, cancel_request, progress_request } = rpc.WatchRequest.decode(data)
    if (create_request) {
      try {
        // A negative start revision needs no permission, because `WatchStream` rejects it, and that
        // error takes precedence.
        if (Number(create_request.start_revision) >= 0) {
          const identity = deps.auth.isEnabled ? await deps.access.identify(stream) : undefined
          // No `await` may separate this check from the creation, or a revocation could miss it.
          const { key, range_end } = create_request
          checkRead(deps, { key: key.length === 0 ? firstKey : key, range_end }, identity)
          call.watches.user = identity?.user
        }
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error
        watchStream.rejectCreate(toCancelReason(error))
        continue
      }
      if (watchStream.isClosed) return
      if (deps.memory.hasCapacityFor('watchers')) watchStream.create(toWatchOptions(create_request))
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

/** Formats the error of a permission check as a Go gRPC error. */
function toCancelReason(error: EtcdError): string {
  const reportedError = reportedErrorCodes.includes(error.code)
    ? error
    : new EtcdError('permissionDenied')
  const code = isStatusCode(reportedError.status) ? reportedError.status : Status.unknown
  return `rpc error: code = ${statusName(code)} desc = ${reportedError.message}`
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
