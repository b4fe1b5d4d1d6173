// watch.ts: the Watch service: many watchers on one stream. What a client asks for goes to the
// hub as it comes; what the hub has to tell goes out as fast as the client takes it. The two
// directions are independent: a client that has no more to say goes on watching.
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

/** What this service uses of its member. */
type WatchDeps = Pick<
  ServiceDeps,
  'config' | 'hub' | 'lessor' | 'auth' | 'access' | 'headers' | 'stats' | 'clock'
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
    await watchStream.waitForCapacity()
    const { create_request, cancel_request, progress_request } = rpc.WatchRequest.decode(data)
    if (create_request) {
      const rejectionReason = await checkWatchPermission(deps, create_request, stream)
      if (stream.signal.aborted) return
      if (rejectionReason !== undefined) {
        watchStream.rejectCreate(rejectionReason)
        continue
      }
      watchStream.create(toWatchOptions(create_request))
    } else if (cancel_request) {
      watchStream.cancel(BigInt(cancel_request.watch_id))
    } else if (progress_request) {
      watchStream.requestProgress()
    }
  }
}

/** Reasons that the client is told as they are; all else is a denied permission to it. */
const reportedErrorCodes: readonly string[] = ['userEmpty', 'invalidAuthToken', 'authOldRevision']

/** Why the caller may not watch these keys, in the words of Go's gRPC; undefined: they may. */
async function checkWatchPermission(
  deps: WatchDeps,
  request: rpc.WatchCreateRequest,
  stream: ServerStream,
) {
  // Refused for that first, and by WatchStream.
  if (!deps.auth.isEnabled || Number(request.start_revision) < 0) return undefined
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
 * Sends what there is to tell for as long as the client takes it. By callbacks, as a thousand
 * streams may be told of one write: promises would cost more than the answers.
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
