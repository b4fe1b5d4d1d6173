// This module implements the JSON gateway to the gRPC API, which serves paths such as /v3/kv/range.
// It converts a JSON request to the protobuf message of the matching gRPC method and calls that
// method's handler, so tokens, limits and errors behave as they do in gRPC. It does not depend on
// the transport, which is HTTP (`serveGateway`) or a WebSocket (`serveWebSocket`).
//
// A unary response is one JSON object. A stream is one {"result":...} object per message, followed
// by an {"error":...} object if it fails. A client-streaming call takes a sequence of JSON objects.
import type { Json } from '../../protocol/etcd/exact-json.js'
import { methods } from '../../protocol/etcd/gen/schema.js'
import {
  type Handler,
  type ServerCall,
  type ServerStream,
  toRpcError,
} from '../../protocol/grpc/server/server.js'
import { RpcError, Status, type StatusCode } from '../../protocol/grpc/status.js'
import { toRpcPath } from './gateway-paths.js'
import { encodeFromJson } from './json.js'
import { decodeToJson } from './json-response.js'
import { parseJsonValues } from './json-values.js'

/**
 * The gRPC method that a gateway path maps to. `path` is its gRPC path, and `schema` names its kind
 * (such as `unary`) and its message types.
 */
export interface GatewayMethod {
  path: string
  schema: { kind: string; request: string; response: string }
  handler: Handler
}

/**
 * Returns the gRPC method for a gateway path.
 * @throws RpcError notFound
 */
export function findGatewayMethod(
  pathname: string,
  handlers: ReadonlyMap<string, Handler>,
): GatewayMethod {
  const path = toRpcPath(pathname)
  const schema = path === undefined ? undefined : methods[path]
  const handler = path === undefined ? undefined : handlers.get(path)
  if (path === undefined || schema === undefined || handler === undefined) {
    throw new RpcError(Status.notFound, 'Not Found')
  }
  return { path, schema, handler }
}

export const isStreaming = ({ schema }: GatewayMethod): boolean => schema.kind !== 'unary'

/** The error response to a failed gateway call. */
export interface GatewayFailure {
  /** The HTTP status code. */
  status: number
  /** The JSON body of the response. */
  text: string
}

/** Converts an error to the HTTP status and JSON text that the gateway sends for it. */
export function toGatewayFailure(
  thrown: unknown,
  { isStream }: { isStream: boolean },
): GatewayFailure {
  const { code, details } = toRpcError(thrown)
  const text = JSON.stringify({ code, message: details })
  return { status: httpStatuses[code] ?? 500, text: isStream ? `{"error":${text}}` : text }
}

/**
 * The factor by which JSON may exceed protobuf in size: base64 adds a third, and field names add
 * more.
 */
const jsonSizeFactor = 2

/** Returns the size limit for a JSON request that corresponds to the gRPC message size limit. */
export const jsonBytesMax = (receiveMaxBytes: number): number => receiveMaxBytes * jsonSizeFactor

interface GatewayCallParams {
  method: GatewayMethod
  call: ServerCall
  /** The client's JSON text, in chunks that may be split anywhere. */
  body: AsyncIterable<Buffer>
  bodyBytesMax: number
  /** Sends one JSON object of the response, in UTF-8. */
  respond(json: Buffer): Promise<void> | void
}

/**
 * Runs one RPC: passes the requests to the handler and sends its responses. Errors are thrown for
 * `toGatewayFailure` to format.
 */
export async function runGatewayCall({
  method,
  body,
  bodyBytesMax,
  ...callAndResponder
}: GatewayCallParams): Promise<void> {
  const values = parseJsonValues(body, bodyBytesMax)
  const messageBytesMax = bodyBytesMax / jsonSizeFactor
  const context = { method, values, messageBytesMax, ...callAndResponder }
  await (isStreaming(method) ? runStream : runUnary)(context)
}

/**
 * Rejects with the abort reason when the `stopping` signal aborts, unless `callEnded` has aborted
 * first.
 */
export function rejectOnStop(stopping: AbortSignal, callEnded: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    const stop = () => reject(stopping.reason)
    if (stopping.aborted) stop()
    stopping.addEventListener('abort', stop, { once: true })
    callEnded.addEventListener('abort', () => stopping.removeEventListener('abort', stop))
  })
}

interface CallContext extends Pick<GatewayCallParams, 'method' | 'call' | 'respond'> {
  values: ReturnType<typeof parseJsonValues>
  /** The gRPC size limit for one encoded request. */
  messageBytesMax: number
}

function encodeRequest({ method, messageBytesMax }: CallContext, value: Json = new Map()): Buffer {
  const message = Buffer.from(encodeFromJson(method.schema.request, value))
  if (message.length <= messageBytesMax) return message
  const sizes = `${message.length} vs. ${messageBytesMax}`
  throw new RpcError(Status.resourceExhausted, `grpc: received message larger than max (${sizes})`)
}

async function runUnary(context: CallContext): Promise<void> {
  const { method, call, values, respond } = context
  const { path, schema, handler } = method
  // A variable here would keep the parsed JSON on the heap for as long as the call waits.
  const request = await values.next().then(({ value }) => encodeRequest(context, value))
  if (handler.kind !== 'unary') throw new Error(`internal error: ${path} is not unary`)
  await respond(decodeToJson(schema.response, await handler.handle(request, call)))
}

async function runStream(context: CallContext): Promise<void> {
  const { call, method, respond } = context
  const { path, schema, handler } = method
  if (handler.kind !== 'stream')
    throw new Error(`internal error: ${path} is not a streaming method`)
  const stream: ServerStream = {
    path: call.path,
    metadata: call.metadata,
    signal: call.signal,
    peer: call.peer,
    [Symbol.asyncIterator]: () => encodedRequests(context),
    async write(...messages) {
      for (const message of messages) {
        if (call.signal.aborted) throw new RpcError(Status.canceled, 'context canceled')
        await respond(decodeToJson(schema.response, message, { prefix: '{"result":', suffix: '}' }))
      }
    },
  }
  await handler.handle(stream)
}

/**
 * Yields the encoded requests of a streaming call. A server-streaming call takes only the first
 * object, and treats an empty body as an empty request.
 */
async function* encodedRequests(context: CallContext): AsyncGenerator<Buffer, void, void> {
  const { method, values } = context
  if (method.schema.kind === 'server_stream') {
    const { value } = await values.next()
    yield encodeRequest(context, value)
    return
  }
  for await (const value of values) yield encodeRequest(context, value)
}

const httpStatuses: Partial<Record<StatusCode, number>> = {
  [Status.ok]: 200,
  [Status.canceled]: 499,
  [Status.invalidArgument]: 400,
  [Status.deadlineExceeded]: 504,
  [Status.notFound]: 404,
  [Status.alreadyExists]: 409,
  [Status.permissionDenied]: 403,
  [Status.unauthenticated]: 401,
  [Status.resourceExhausted]: 429,
  [Status.failedPrecondition]: 400,
  [Status.aborted]: 409,
  [Status.outOfRange]: 400,
  [Status.unimplemented]: 501,
  [Status.unavailable]: 503,
}
