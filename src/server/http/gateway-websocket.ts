// This module serves the JSON gateway over a WebSocket. It is meant for browsers, which can neither
// stream a request body nor set headers on a WebSocket. Each message from the client is one JSON
// request, and each JSON response is one message. The server closes the connection after the last
// response.
//
// The handshake is a GET request for the method's path. The auth token is passed as the subprotocol
// "Bearer, TOKEN" or in the `token` cookie, as with the WebSocket proxy in front of etcd's gateway.
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { Log } from '../../platform/log.js'
import type { Clock } from '../../platform/time/clock.js'
import {
  findGatewayMethod,
  type GatewayMethod,
  isStreaming,
  rejectOnStop,
  runGatewayCall,
  toGatewayFailure,
} from './gateway.js'
import { createGatewayCall, type GatewayDeps, lineBreak } from './gateway-http.js'
import {
  acceptHandshake,
  handshakeRejection,
  rejectHandshake,
  type WebSocketConnection,
} from './websocket.js'

/** The WebSocket close codes (RFC 6455, section 7.4.1). */
const closeCode = { normal: 1000, goingAway: 1001 } as const

interface WebSocketDeps extends GatewayDeps {
  /** The client's network address. */
  address: string
  /** The headers to add to the HTTP response if the handshake is rejected. */
  headers: Readonly<Record<string, string>>
  clock: Clock
  log: Log
}

/**
 * Performs the handshake and serves one RPC. `head` holds the bytes that were received after the
 * request headers.
 */
export async function serveWebSocket(
  deps: WebSocketDeps,
  request: IncomingMessage,
  socket: Duplex,
  head: Buffer,
): Promise<void> {
  const offeredProtocols = request.headers['sec-websocket-protocol'] ?? ''
  const protocol = offeredProtocols.startsWith('Bearer') ? 'Bearer' : undefined
  const { clock, log, bodyBytesMax: messageBytesMax, address } = deps
  const onFailure = ({ message }: Error) =>
    log.debug('websocket failed', { peer: address, error: message })
  const rejection = handshakeRejection(request, deps.headers)
  if (rejection !== undefined) {
    rejectHandshake(socket, rejection, { clock, onFailure })
    return
  }
  const options = { clock, messageBytesMax, protocol, onFailure }
  const connection = await acceptHandshake(request, socket, head, options)
  await serveCall(deps, extractAuthorization(request), connection)
}

async function serveCall(
  { handlers, bodyBytesMax, pathname, address, stopping }: WebSocketDeps,
  authorization: string,
  connection: WebSocketConnection,
): Promise<void> {
  let method: GatewayMethod | undefined
  try {
    method = findGatewayMethod(pathname, handlers)
    const { path } = method
    const metadata = authorization === '' ? {} : { authorization }
    const callResult = runGatewayCall({
      method,
      call: { ...createGatewayCall(path, metadata, address), signal: connection.signal },
      body: withLineBreaks(connection.messages),
      bodyBytesMax,
      respond: (json) => connection.send(json),
    })
    await Promise.race([callResult, rejectOnStop(stopping, connection.signal)])
  } catch (thrown) {
    if (connection.signal.aborted) return
    const isStream = method !== undefined && isStreaming(method)
    if (isStream || !stopping.aborted) {
      await connection.send(toGatewayFailure(thrown, { isStream }).text)
    }
  }
  if (stopping.aborted) connection.close(closeCode.goingAway, 'server is stopping')
  else connection.close(closeCode.normal)
}

/**
 * Appends a line break to each message. Without it, the JSON parser could not detect the end of a
 * value such as a number, and would wait for more input.
 */
async function* withLineBreaks(
  messages: AsyncIterator<Buffer, undefined>,
): AsyncGenerator<Buffer, void> {
  for (;;) {
    const { value } = await messages.next()
    if (value === undefined) return
    yield Buffer.concat([value, lineBreak])
  }
}

/**
 * Returns the token from the cookie or the subprotocol in the form of an Authorization header, or
 * '' if there is none.
 */
export function extractAuthorization({ headers }: Pick<IncomingMessage, 'headers'>): string {
  const [, cookie] = /(?:^|;)\s*token=([^;]*)/.exec(headers.cookie ?? '') ?? []
  if (cookie !== undefined) return `Bearer ${cookie}`
  const [, token] = /Bearer,(.*)$/.exec(headers['sec-websocket-protocol'] ?? '') ?? []
  return token === undefined ? '' : `Bearer ${token.trim()}`
}
