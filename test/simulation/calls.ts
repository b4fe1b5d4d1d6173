// Simulated clients use this module to call a member's gRPC handlers directly, with no transport in
// between. A call that is pending when the member crashes never completes.
import assert from 'node:assert/strict'
import type { ServerStream } from '../../src/protocol/grpc/server/server.js'
import type { MethodTable } from '../../src/server/rpc/handlers.js'
import { kvService } from '../../src/server/rpc/kv.js'
import { leaseService } from '../../src/server/rpc/lease.js'
import type { ServiceDeps } from '../../src/server/rpc/service-deps.js'
import { withGuards } from '../../src/server/rpc/services.js'
import { watchService } from '../../src/server/rpc/watch.js'

const services: Readonly<Record<string, (deps: ServiceDeps) => MethodTable>> = {
  KV: kvService,
  Lease: leaseService,
  Watch: watchService,
}

const peer = { address: 'simulated' }
const neverAborted = new AbortController().signal

/**
 * Calls a unary method such as KV/Range.
 * @throws the handler's error
 */
export async function callUnary(
  service: ServiceDeps,
  method: string,
  request: Uint8Array,
): Promise<Buffer> {
  const { path, handler } = findHandler(service, method)
  assert(handler.kind === 'unary')
  const call = { path, metadata: {}, signal: neverAborted, peer }
  return Buffer.from(await handler.handle(Buffer.from(request), call))
}

export interface StreamCall {
  request: Uint8Array
  /**
   * If true, the client half-closes the stream after its request, so the call ends with the
   * response.
   */
  halfCloses: boolean
  /** The client cancels the call through this signal. */
  signal: AbortSignal
  /** The member's write blocks until this resolves, which simulates backpressure. */
  onMessage(message: Buffer): Promise<void>
}

/**
 * Calls a streaming method and resolves when the handler returns.
 * @throws the handler's error
 */
export async function callStream(
  service: ServiceDeps,
  method: string,
  { request, halfCloses, signal, onMessage }: StreamCall,
): Promise<void> {
  const { path, handler } = findHandler(service, method)
  assert(handler.kind === 'stream')
  const stream: ServerStream = {
    path,
    metadata: {},
    peer,
    signal,
    async write(...messages) {
      for (const message of messages) await onMessage(Buffer.from(message))
    },
    async *[Symbol.asyncIterator]() {
      yield Buffer.from(request)
      if (!halfCloses) await waitForAbort(signal)
    },
  }
  await handler.handle(stream)
}

function findHandler(service: ServiceDeps, method: string) {
  const [name = ''] = method.split('/')
  const path = `/etcdserverpb.${method}`
  const entry = services[name]?.(service).find(([each]) => each === path)
  assert(entry !== undefined, `no method ${path}`)
  return { path, handler: withGuards(service, path, entry[1]) }
}

function waitForAbort(signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    signal.addEventListener('abort', () => resolve(), { once: true })
  })
}
