// This module implements the standard gRPC health service. A server that responds at all is
// reported as serving, unless it has lost its data directory. As in etcd, the only known service
// name is the empty one, which stands for the whole server.
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListResponse,
  HealthCheckResponse_ServingStatus as Serving,
} from '../../protocol/etcd/gen/health.js'
import type { ServerStream } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import { type MethodTable, service, streaming, unary } from './handlers.js'
import type { ServiceDeps } from './service-deps.js'

export function healthService({ node }: Pick<ServiceDeps, 'node'>): MethodTable {
  const health = () => ({ status: node.isFenced ? Serving.NOT_SERVING : Serving.SERVING })
  return service('grpc.health.v1.Health', {
    Check: unary((request) => check(request, health())),
    List: unary(() => HealthListResponse.encode({ statuses: { '': health() } }).finish()),
    Watch: streaming((stream) => watchHealth(stream, health())),
  })
}

const isKnownService = (request: Buffer): boolean =>
  HealthCheckRequest.decode(request).service === ''

function check(request: Buffer, health: HealthCheckResponse): Uint8Array {
  if (!isKnownService(request)) throw new RpcError(Status.notFound, 'unknown service')
  return HealthCheckResponse.encode(health).finish()
}

/**
 * Sends the status once and keeps the stream open. An unknown service could appear later, so its
 * watcher receives SERVICE_UNKNOWN and keeps waiting.
 */
async function watchHealth(stream: ServerStream, health: HealthCheckResponse): Promise<void> {
  for await (const request of stream) {
    const status = isKnownService(request) ? health.status : Serving.SERVICE_UNKNOWN
    await stream.write(HealthCheckResponse.encode({ status }).finish())
  }
  if (stream.signal.aborted) return
  await new Promise<void>((resolve) => {
    stream.signal.addEventListener('abort', () => resolve(), { once: true })
  })
}
