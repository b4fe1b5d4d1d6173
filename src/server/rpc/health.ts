// health.ts: the standard health service. A server that answers at all is serving; only the empty
// service name, which stands for all of it, is known, as in etcd.
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListResponse,
  HealthCheckResponse_ServingStatus as Serving,
} from '../../protocol/etcd/gen/health.js'
import type { ServerStream } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { type MethodTable, service, streaming, unary } from './handlers.js'

export function healthService(): MethodTable {
  return service('grpc.health.v1.Health', {
    Check: unary(check),
    List: unary(() => HealthListResponse.encode({ statuses: { '': servingResponse } }).finish()),
    Watch: streaming(watchHealth),
  })
}

const servingResponse = { status: Serving.SERVING }

const isKnownService = (request: Buffer): boolean =>
  HealthCheckRequest.decode(request).service === ''

function check(request: Buffer): Uint8Array {
  if (!isKnownService(request)) throw new RpcError(Status.notFound, 'unknown service')
  return HealthCheckResponse.encode(servingResponse).finish()
}

/**
 * The answer never changes, so the stream says it once and stays open. A service that is not known
 * could come one day; who watches it hears that it is not there, and waits.
 */
async function watchHealth(stream: ServerStream): Promise<void> {
  for await (const request of stream) {
    const status = isKnownService(request) ? Serving.SERVING : Serving.SERVICE_UNKNOWN
    await stream.write(HealthCheckResponse.encode({ status }).finish())
  }
  if (stream.signal.aborted) return
  await new Promise<void>((resolve) => {
    stream.signal.addEventListener('abort', () => resolve(), { once: true })
  })
}
