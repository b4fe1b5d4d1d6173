// This module serves the JSON gateway over HTTP POST. The request body holds the RPC's request, and
// the response body holds its response. A streaming RPC writes one line per message.
import { once } from 'node:events'
import type { ServerResponse } from 'node:http'
import type { HttpRequest } from '../../protocol/grpc/h2/http1-adapter.js'
import { type Handler, identifyPeer, type ServerCall } from '../../protocol/grpc/server/server.js'
import { RpcError, Status } from '../../protocol/grpc/status.js'
import {
  findGatewayMethod,
  type GatewayFailure,
  isStreaming,
  rejectOnStop,
  runGatewayCall,
  toGatewayFailure,
} from './gateway.js'
import { jsonContentType } from './reply.js'

export interface GatewayDeps {
  handlers: ReadonlyMap<string, Handler>
  bodyBytesMax: number
  /** The path of the request URL. */
  pathname: string
  /**
   * Aborts when the server stops, which ends streams. Its reason is the error that is sent to the
   * client.
   */
  stopping: AbortSignal
}

export async function serveGateway(
  { handlers, bodyBytesMax, pathname, stopping }: GatewayDeps,
  request: HttpRequest,
  response: ServerResponse,
): Promise<void> {
  let isStream = false
  try {
    const method = findGatewayMethod(pathname, handlers)
    if (request.method !== 'POST') throw new RpcError(Status.unimplemented, 'Method Not Allowed')
    isStream = isStreaming(method)
    const call = createHttpCall(method.path, request, response)
    const respond = isStream
      ? (json: Buffer) => sendLine(response, json, call.signal)
      : (json: Buffer) => sendJson(response, 200, json)
    const callResult = runGatewayCall({
      method,
      call,
      body: bodyChunks(request),
      bodyBytesMax,
      respond,
    })
    await (isStream ? Promise.race([callResult, rejectOnStop(stopping, call.signal)]) : callResult)
    if (isStream) endStream(response)
  } catch (thrown) {
    // The rest of the request body will not be read, so the connection cannot be reused.
    if (!request.complete && !response.headersSent) response.setHeader('Connection', 'close')
    // When the server stops, close the connection after the response, because a client that is
    // streaming requests would otherwise keep it open.
    if (stopping.aborted) response.once('finish', () => request.destroy())
    const failure = toGatewayFailure(thrown, { isStream })
    if (isStream) endStream(response, failure)
    else sendJson(response, failure.status, failure.text)
  }
}

/**
 * Iterates over the body without destroying the request on an early exit, because the response uses
 * the same socket.
 */
const bodyChunks = (request: HttpRequest): AsyncIterable<Buffer> => ({
  [Symbol.asyncIterator]: () => request.iterator({ destroyOnReturn: false }),
})

function createHttpCall(path: string, request: HttpRequest, response: ServerResponse): ServerCall {
  const controller = new AbortController()
  response.once('close', () => {
    controller.abort(new RpcError(Status.canceled, 'context canceled'))
  })
  const { address } = identifyPeer(request.socket)
  return {
    ...createGatewayCall(path, forwardedMetadata(request.rawHeaders), address),
    signal: controller.signal,
  }
}

const metadataHeaderPrefix = 'grpc-metadata-'

/**
 * Returns the gRPC metadata that HTTP headers stand for, by grpc-gateway's rule: `Authorization`
 * keeps its name, and `Grpc-Metadata-NAME` becomes NAME, unless its value is not printable ASCII.
 * etcd reads the first value of a repeated name, so this takes `rawHeaders`, in which Node has not
 * joined the values.
 */
function forwardedMetadata(rawHeaders: readonly string[]): ServerCall['metadata'] {
  const metadata = new Map<string, string>()
  for (let index = 0; index < rawHeaders.length; index += 2) {
    const header = rawHeaders[index]?.toLowerCase() ?? ''
    const hasPrefix = header.startsWith(metadataHeaderPrefix)
    if (!hasPrefix && header !== 'authorization') continue
    const name = hasPrefix ? header.slice(metadataHeaderPrefix.length) : header
    const value = rawHeaders[index + 1] ?? ''
    if (hasPrefix && /[^ -~]/.test(value)) continue
    if (!metadata.has(name)) metadata.set(name, value)
  }
  return Object.fromEntries(metadata)
}

/**
 * Builds the `ServerCall` for a gateway request. It omits the client certificate, which
 * authenticates the client to the gateway but not to the gRPC services.
 */
export function createGatewayCall(
  path: string,
  metadata: ServerCall['metadata'],
  address: string,
): Omit<ServerCall, 'signal'> {
  return { path, metadata: { 'grpcgateway-accept': '*/*', ...metadata }, peer: { address } }
}

function startStream(response: ServerResponse, status: number): void {
  if (response.headersSent) return
  response.setHeader('Content-Type', jsonContentType)
  response.writeHead(status)
}

export const lineBreak: Buffer = Buffer.from('\n')

async function sendLine(response: ServerResponse, json: Buffer, signal: AbortSignal) {
  if (response.writableEnded) throw new RpcError(Status.canceled, 'context canceled')
  startStream(response, 200)
  // Some clients parse each HTTP chunk, so a line is one write.
  if (!response.write(Buffer.concat([json, lineBreak]))) await once(response, 'drain', { signal })
}

function endStream(response: ServerResponse, failure?: GatewayFailure): void {
  startStream(response, failure?.status ?? 200)
  response.end(failure === undefined ? undefined : `${failure.text}\n`)
}

function sendJson(response: ServerResponse, status: number, json: Buffer | string): void {
  response.setHeader('Content-Type', jsonContentType)
  response.statusCode = status
  response.end(json)
}
