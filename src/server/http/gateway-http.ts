// gateway-http.ts: the JSON gateway as a POST: the body of the request is what the method is asked,
// the body of the answer what it says, a line for each message of a stream.
import { once } from 'node:events'
import type { IncomingMessage, ServerResponse } from 'node:http'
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
  /** Of the request. */
  pathname: string
  /** Ends streams, with the last word to the client as its reason. */
  stopping: AbortSignal
}

export async function serveGateway(
  { handlers, bodyBytesMax, pathname, stopping }: GatewayDeps,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  let isStream = false
  try {
    const method = findGatewayMethod(pathname, handlers)
    if (request.method !== 'POST') throw new RpcError(Status.unimplemented, 'Method Not Allowed')
    isStream = isStreaming(method)
    const call = httpCall(method.path, request, response)
    const respond = isStream
      ? (text: string) => sendLine(response, text, call.signal)
      : (text: string) => sendJson(response, { status: 200, text })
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
    // What the client still sends is not read, so nothing can follow it on this connection.
    if (!request.complete && !response.headersSent) response.setHeader('Connection', 'close')
    // A client that may ask for more would otherwise be listened to after its answer has ended.
    if (stopping.aborted) response.once('finish', () => request.destroy())
    const failure = toGatewayFailure(thrown, { isStream })
    if (isStream) endStream(response, failure)
    else sendJson(response, failure)
  }
}

/** The request must outlive an iteration that fails: it shares its socket with the answer. */
const bodyChunks = (request: IncomingMessage): AsyncIterable<Buffer> => ({
  [Symbol.asyncIterator]: () => request.iterator({ destroyOnReturn: false }),
})

function httpCall(path: string, request: IncomingMessage, response: ServerResponse): ServerCall {
  const controller = new AbortController()
  response.once('close', () => {
    controller.abort(new RpcError(Status.canceled, 'context canceled'))
  })
  const { address } = identifyPeer(request.socket)
  return { ...gatewayCall(path, request.headers.authorization, address), signal: controller.signal }
}

/** A certificate proves who the gateway's client is to the gateway, not to the services behind. */
export function gatewayCall(
  path: string,
  authorization: string | undefined,
  address: string,
): Omit<ServerCall, 'signal'> {
  const authMetadata = authorization === undefined || authorization === '' ? {} : { authorization }
  return { path, metadata: { 'grpcgateway-accept': '*/*', ...authMetadata }, peer: { address } }
}

function startStream(response: ServerResponse, status: number): void {
  if (response.headersSent) return
  response.setHeader('Content-Type', jsonContentType)
  response.writeHead(status)
}

async function sendLine(response: ServerResponse, text: string, signal: AbortSignal) {
  if (response.writableEnded) throw new RpcError(Status.canceled, 'context canceled')
  startStream(response, 200)
  if (!response.write(`${text}\n`)) await once(response, 'drain', { signal })
}

function endStream(response: ServerResponse, failure?: GatewayFailure): void {
  startStream(response, failure?.status ?? 200)
  response.end(failure === undefined ? undefined : `${failure.text}\n`)
}

function sendJson(response: ServerResponse, { status, text }: GatewayFailure): void {
  response.setHeader('Content-Type', jsonContentType)
  response.statusCode = status
  response.end(text)
}
