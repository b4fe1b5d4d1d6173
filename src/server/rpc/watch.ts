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
import type { ServiceParts } from './parts.js'
import { AnswerWriter } from './watch-answers.js'

/** What this service uses of its member. */
type WatchParts = Pick<
  ServiceParts,
  'config' | 'hub' | 'lessor' | 'auth' | 'access' | 'headers' | 'figures' | 'clock'
>

export function watchService(parts: WatchParts): MethodTable {
  const { headers, figures, config } = parts
  const answers = new AnswerWriter(headers, config.maxRequestBytes + requestOverheadBytes)
  const watch = streaming((stream) => serve(parts, stream, { answers, figures }))
  return service('etcdserverpb.Watch', { Watch: watch })
}

async function serve(parts: WatchParts, stream: ServerStream, options: SendOptions): Promise<void> {
  const watching = new WatchStream(parts.hub)
  const close = () => watching.close()
  stream.signal.addEventListener('abort', close, { once: true })
  const ticker = parts.clock.every(parts.config.watchProgressNotifyIntervalMs, () =>
    watching.progressTick(),
  )
  try {
    await Promise.all([receive(parts, stream, watching), send(stream, watching, options)])
  } finally {
    ticker.cancel()
    stream.signal.removeEventListener('abort', close)
    watching.close()
  }
}

async function receive(parts: WatchParts, stream: ServerStream, watching: WatchStream) {
  for await (const data of stream) {
    await watching.whenRoom()
    const { create_request, cancel_request, progress_request } = rpc.WatchRequest.decode(data)
    if (create_request) {
      const refusal = await refused(parts, create_request, stream)
      if (stream.signal.aborted) return
      if (refusal !== undefined) {
        watching.refuse(refusal)
        continue
      }
      watching.create(watchCreate(create_request))
    } else if (cancel_request) {
      watching.cancel(BigInt(cancel_request.watch_id))
    } else if (progress_request) {
      watching.requestProgress()
    }
  }
}

/** Reasons that the client is told as they are; all else is a denied permission to it. */
const toldReasons: readonly string[] = ['userEmpty', 'invalidAuthToken', 'authOldRevision']

/** Why the caller may not watch these keys, in the words of Go's gRPC; undefined: they may. */
async function refused(parts: WatchParts, request: rpc.WatchCreateRequest, stream: ServerStream) {
  // Refused for that first, and by WatchStream.
  if (!parts.auth.isEnabled || Number(request.start_revision) < 0) return undefined
  const key = request.key.length === 0 ? firstKey : request.key
  try {
    checkRead(parts, { key, range_end: request.range_end }, await parts.access.identify(stream))
    return undefined
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error
    const told = toldReasons.includes(error.code) ? error : new EtcdError('permissionDenied')
    const code = isStatusCode(told.status) ? told.status : Status.unknown
    return `rpc error: code = ${statusName(code)} desc = ${told.message}`
  }
}

const firstKey = Buffer.alloc(1)

function watchCreate(request: rpc.WatchCreateRequest) {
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
  readonly answers: AnswerWriter
  readonly figures: ServiceParts['figures']
}

/**
 * Sends what there is to tell for as long as the client takes it. By callbacks, as a thousand
 * streams may be told of one write: promises would cost more than the answers.
 */
function send(
  stream: ServerStream,
  watching: WatchStream,
  { answers, figures }: SendOptions,
): Promise<void> {
  const take = () => watching.take()
  const write = framedWriter(stream)
  return new Promise((resolve, reject) => {
    const goOn = () => {
      try {
        while (!watching.isClosed) {
          const framed = answers.answers(take)
          if (framed === undefined) {
            watching.whenFilled(goOn)
            return
          }
          figures.watchEvents.add(framed.eventCount)
          const room = write(framed)
          if (room !== undefined) {
            room.then(goOn, reject)
            return
          }
        }
        resolve()
      } catch (error) {
        reject(error)
      }
    }
    goOn()
  })
}
