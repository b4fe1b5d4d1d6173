// This module provides a gRPC server with scripted responses, for behavior that a real etcd cannot
// produce on demand.

import { probes } from '../../../src/connection/channel/probes.js'
import { silentLog } from '../../../src/platform/log.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { Listener } from '../../../src/protocol/grpc/server/listener.js'
import {
  createGrpcServer,
  type ServerCall,
  type ServerStream,
} from '../../../src/protocol/grpc/server/server.js'
import { RpcError, Status, type StatusCode } from '../../../src/protocol/grpc/status.js'

export interface FakeServer extends AsyncDisposable {
  /** The address of the server, in the form 127.0.0.1:PORT. */
  readonly endpoint: string
  /** The calls that the server has received, in order, without the probes of a race. */
  readonly calls: ServerCall[]
}

type Unary = (request: Buffer, call: ServerCall) => Uint8Array | Promise<Uint8Array>

export interface FakeHandlers {
  unary?: Readonly<Record<string, Unary>>
  /** Handles the probes of a race. Their methods must be in `unary`. By default they are served. */
  probe?: Unary
  maxConcurrentStreams?: number
  /** A test that stops the server needs one of `freePorts`, which no other test can then take. */
  port?: number
  /**
   * Measures the deadlines of calls. If the client has a manual clock, pass one that stands still.
   * Otherwise the server ends a call in real time, which a slow machine can reach first.
   */
  clock?: Clock
  streams?: Readonly<Record<string, (stream: ServerStream) => Promise<void>>>
}

const isProbe = (request: Buffer, { path, metadata }: ServerCall): boolean =>
  metadata.token === undefined &&
  metadata['client-api-version'] === undefined &&
  [probes.service, probes.term].some((it) => it.path === path && request.equals(it.message))

/**
 * Starts a fake server. Handlers are keyed by the method path after `/etcdserverpb.`, such as
 * `KV/Range`.
 */
export async function startFakeServer({
  unary,
  streams,
  probe = () => Buffer.alloc(0),
  port = 0,
  clock = systemClock,
  ...limits
}: FakeHandlers): Promise<FakeServer> {
  const calls: ServerCall[] = []
  const handlers = new Map()
  for (const [path, handle] of Object.entries(unary ?? {})) {
    const recordingHandler: Unary = (request, call) => {
      if (isProbe(request, call)) return probe(request, call)
      calls.push(call)
      return handle(request, call)
    }
    handlers.set(`/etcdserverpb.${path}`, { kind: 'unary', handle: recordingHandler })
  }
  for (const [path, handle] of Object.entries(streams ?? {})) {
    const recordingHandler = (stream: ServerStream): Promise<void> => {
      calls.push(stream)
      return handle(stream)
    }
    handlers.set(`/etcdserverpb.${path}`, { kind: 'stream', handle: recordingHandler })
  }
  const server = createGrpcServer({
    handlers,
    ...limits,
    receiveMaxBytes: 2 ** 21,
    keepalive: { minTimeMs: 0, permitWithoutStream: true, timeMs: 0, timeoutMs: 0 },
    log: silentLog,
    clock,
  })
  const listenerOptions = { clock: systemClock, log: silentLog, servesHttp2: true }
  const listener = await Listener.open({ host: '127.0.0.1', port }, listenerOptions)
  server.serve(listener)
  return {
    endpoint: `127.0.0.1:${listener.port}`,
    calls,
    [Symbol.asyncDispose]: () => server.close(0),
  }
}

/** Returns a handler that returns or throws `responses` in order, and then repeats the last one. */
export function respondInOrder(...responses: readonly (Uint8Array | Error)[]): Unary {
  let callCount = 0
  return () => {
    const response = responses[Math.min(callCount++, responses.length - 1)]
    if (response instanceof Error) throw response
    return response ?? Buffer.alloc(0)
  }
}

export function status(code: keyof typeof Status, details: string): RpcError {
  const number: StatusCode = Status[code]
  return new RpcError(number, details)
}

/** Resolves when the client cancels the call or disconnects. */
export function untilAborted({ signal }: ServerCall): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve()
    else signal.addEventListener('abort', () => resolve(), { once: true })
  })
}
