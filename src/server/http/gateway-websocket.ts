// gateway-websocket.ts: the JSON gateway over a WebSocket, for pages, whose browsers can neither
// stream a request nor set headers of a WebSocket. Each message of the client is an object that the
// method is asked, each object of the answer is a message. After the last one the server closes.
//
// The handshake is a GET of the method's path. A token comes as the sub-protocol "Bearer, TOKEN" or
// in the cookie `token`, as the proxy in front of etcd's gateway has it.
import type { IncomingMessage } from 'node:http'
import type { Duplex } from 'node:stream'
import type { Clock } from '../../platform/clock.js'
import type { Log } from '../../platform/log.js'
import {
  findGatewayMethod,
  type GatewayMethod,
  isStreaming,
  rejectOnStop,
  runGatewayCall,
  toGatewayFailure,
} from './gateway.js'
import { type GatewayDeps, gatewayCall } from './gateway-http.js'
import {
  acceptHandshake,
  handshakeRejection,
  rejectHandshake,
  type WebSocketConnection,
} from './websocket.js'

/** Why a connection is closed (RFC 6455, section 7.4.1). */
const closeCode = { normal: 1000, goingAway: 1001 } as const

interface WebSocketDeps extends GatewayDeps {
  /** Who is at the other end. */
  address: string
  /** Of an answer by plain HTTP. */
  headers: Readonly<Record<string, string>>
  clock: Clock
  log: Log
}

/** `head` is what came behind the request. */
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
  token: string,
  connection: WebSocketConnection,
): Promise<void> {
  let method: GatewayMethod | undefined
  try {
    method = findGatewayMethod(pathname, handlers)
    const { path } = method
    const callResult = runGatewayCall({
      method,
      call: { ...gatewayCall(path, token, address), signal: connection.signal },
      body: withLineBreaks(connection.messages),
      bodyBytesMax,
      respond: (text) => connection.send(text),
    })
    await Promise.race([callResult, rejectOnStop(stopping, connection.signal)])
  } catch (thrown) {
    if (connection.signal.aborted) return
    const isStream = method !== undefined && isStreaming(method)
    if (isStream || !stopping.aborted) {
      await connection.send(toGatewayFailure(thrown, { isStream }).text)
    }
  }
  if (stopping.aborted) connection.close(closeCode.goingAway, 'server stops')
  else connection.close(closeCode.normal)
}

/** A line break ends each message, so that a word that is no object cannot wait for its end. */
async function* withLineBreaks(
  messages: AsyncIterator<Buffer, undefined>,
): AsyncGenerator<Buffer, void> {
  for (;;) {
    const { value } = await messages.next()
    if (value === undefined) return
    yield Buffer.concat([value, lineBreak])
  }
}

const lineBreak = Buffer.from('\n')

/** As the header Authorization would have it; empty for none. */
export function extractAuthorization({ headers }: Pick<IncomingMessage, 'headers'>): string {
  const [, cookie] = /(?:^|;)\s*token=([^;]*)/.exec(headers.cookie ?? '') ?? []
  if (cookie !== undefined) return `Bearer ${cookie}`
  const [, token] = /Bearer,(.*)$/.exec(headers['sec-websocket-protocol'] ?? '') ?? []
  return token === undefined ? '' : `Bearer ${token.trim()}`
}
