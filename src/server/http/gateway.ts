// gateway.ts: the API as JSON: /v3/kv/range and its like. A request becomes the message of the gRPC
// method behind its path and goes to that method's handler; so whatever holds for gRPC (tokens,
// limits, errors) holds here. How the texts travel is not known here: by HTTP (gateway-http.ts) or
// over a WebSocket (gateway-websocket.ts).
//
// One answer is one JSON object. A stream is an object {"result":...} for each message, and a last
// one {"error":...} if it fails. Calls with a stream of requests take objects one after the other.
import { type Json, parseJson } from '../../protocol/etcd/exact-json.js'
import { methods } from '../../protocol/etcd/gen/schema.js'
import {
  type Handler,
  rpcErrorOf,
  type ServerCall,
  type ServerStream,
} from '../../protocol/grpc/server/server.js'
import { RpcError, Status, type StatusCode } from '../../protocol/grpc/status.js'
import { rpcPath } from './gateway-paths.js'
import { decodeToJson, encodeJson } from './json.js'

export interface GatewayMethod {
  path: string
  schema: { kind: string; request: string; response: string }
  handler: Handler
}

/** @throws RpcError notFound */
export function methodAt(pathname: string, handlers: ReadonlyMap<string, Handler>): GatewayMethod {
  const path = rpcPath(pathname)
  const schema = path === undefined ? undefined : methods[path]
  const handler = path === undefined ? undefined : handlers.get(path)
  if (path === undefined || schema === undefined || handler === undefined) {
    throw new RpcError(Status.notFound, 'Not Found')
  }
  return { path, schema, handler }
}

export const isStreamed = ({ schema }: GatewayMethod): boolean => schema.kind !== 'unary'

/** What a client is told in the place of an answer. */
export interface GatewayFailure {
  /** Of HTTP. */
  status: number
  text: string
}

export function failureOf(thrown: unknown, { isStream }: { isStream: boolean }): GatewayFailure {
  const { code, details } = rpcErrorOf(thrown)
  const text = JSON.stringify({ code, message: details })
  return { status: httpStatuses[code] ?? 500, text: isStream ? `{"error":${text}}` : text }
}

/** Bytes become a third longer in base64, and names stand beside them. */
const jsonGrowth = 2

/** The largest text that a request within the limits of gRPC can be. */
export const textBytesMax = (receiveMaxBytes: number): number => receiveMaxBytes * jsonGrowth

interface Exchange {
  method: GatewayMethod
  call: ServerCall
  /** Texts of the client, cut anywhere. */
  body: AsyncIterable<Buffer>
  bodyBytesMax: number
  /** Takes one object of the answer. */
  answer(text: string): Promise<void> | void
}

/** Asks and answers until the handler is done. @throws what failureOf() reads */
export async function exchange({ method, body, bodyBytesMax, ...ends }: Exchange): Promise<void> {
  const values = jsonValues(body, bodyBytesMax)
  const messageBytesMax = bodyBytesMax / jsonGrowth
  const conversation = { method, values, messageBytesMax, ...ends }
  await (isStreamed(method) ? answerStream : answerOnce)(conversation)
}

/** Rejects with the reason of `stopping`, unless the call is over before. */
export function stopped(stopping: AbortSignal, over: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    const stop = () => reject(stopping.reason)
    if (stopping.aborted) stop()
    stopping.addEventListener('abort', stop, { once: true })
    over.addEventListener('abort', () => stopping.removeEventListener('abort', stop))
  })
}

interface Conversation extends Pick<Exchange, 'method' | 'call' | 'answer'> {
  values: ReturnType<typeof jsonValues>
  /** Of a request, as gRPC would have it. */
  messageBytesMax: number
}

function encoded({ method, messageBytesMax }: Conversation, value: Json = new Map()): Buffer {
  const message = Buffer.from(encodeJson(method.schema.request, value))
  if (message.length <= messageBytesMax) return message
  const sizes = `${message.length} vs. ${messageBytesMax}`
  throw new RpcError(Status.resourceExhausted, `grpc: received message larger than max (${sizes})`)
}

async function answerOnce(conversation: Conversation): Promise<void> {
  const { method, call, values, answer } = conversation
  const { path, schema, handler } = method
  const { value } = await values.next()
  const request = encoded(conversation, value)
  if (handler.kind !== 'unary') throw new Error(`${path} is not unary`)
  await answer(decodeToJson(schema.response, await handler.handle(request, call)))
}

async function answerStream(conversation: Conversation): Promise<void> {
  const { call, method, answer } = conversation
  const { path, schema, handler } = method
  if (handler.kind !== 'stream') throw new Error(`${path} is no stream`)
  const stream: ServerStream = {
    path: call.path,
    metadata: call.metadata,
    signal: call.signal,
    peer: call.peer,
    [Symbol.asyncIterator]: () => requests(conversation),
    async write(...messages) {
      for (const message of messages) {
        if (call.signal.aborted) throw new RpcError(Status.canceled, 'context canceled')
        await answer(`{"result":${decodeToJson(schema.response, message)}}`)
      }
    },
  }
  await handler.handle(stream)
}

/** A call with one request takes the first object, and an empty body for an empty one. */
async function* requests(conversation: Conversation): AsyncGenerator<Buffer, void, void> {
  const { method, values } = conversation
  if (method.schema.kind === 'server_stream') {
    const { value } = await values.next()
    yield encoded(conversation, value)
    return
  }
  for await (const value of values) yield encoded(conversation, value)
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

const quote = 0x22
const backslash = 0x5c
const openers: ReadonlySet<number> = new Set([0x7b, 0x5b])
const spaces: ReadonlySet<number> = new Set([0x20, 0x09, 0x0a, 0x0d])
const closers: ReadonlySet<number> = new Set([0x7d, 0x5d])

/**
 * JSON values that follow one another, as a client posts them to a call that takes several:
 * `{"ID":"1"}{"ID":"2"}`, with or without white space between. A value is handed on when it is
 * whole, so that a client may keep the request open.
 * @throws RpcError resourceExhausted for a value over `bytesMax`, invalidArgument for no JSON
 */
async function* jsonValues(
  body: AsyncIterable<Buffer>,
  bytesMax: number,
): AsyncGenerator<Json, undefined> {
  let rest: Buffer = Buffer.alloc(0)
  let at = 0
  let depth = 0
  let isString = false
  for await (const piece of body) {
    rest = Buffer.concat([rest, piece])
    if (rest.length > bytesMax) throw tooLarge(rest.length, bytesMax)
    for (; at < rest.length; at++) {
      const byte = rest[at] ?? 0
      if (isString) {
        if (byte === backslash) at++
        else if (byte === quote) isString = false
      } else if (depth === 0 && spaces.has(byte)) {
        // What stands before it is no object, but white space ends it.
        if (at > 0) yield parsed(rest.subarray(0, at))
        while (spaces.has(rest[at + 1] ?? 0)) at++
        rest = rest.subarray(at + 1)
        at = -1
      } else if (byte === quote) isString = true
      else if (openers.has(byte)) depth++
      else if (closers.has(byte) && --depth <= 0) {
        yield parsed(rest.subarray(0, at + 1))
        rest = rest.subarray(at + 1)
        at = -1
        depth = 0
      }
    }
  }
  if (/\S/.test(rest.toString())) yield parsed(rest)
}

function parsed(bytes: Buffer): Json {
  const value = parseJson(bytes.toString())
  if (value !== undefined) return value
  throw new RpcError(Status.invalidArgument, 'the body is not JSON')
}

function tooLarge(bytes: number, bytesMax: number): RpcError {
  const problem = `grpc: received message larger than max (${bytes} vs. ${bytesMax})`
  return new RpcError(Status.resourceExhausted, problem)
}
