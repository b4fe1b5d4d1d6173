// A WebSocket client for tests. It is written from RFC 6455, independently of our server's
// implementation, and can also violate the protocol on purpose.
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import net from 'node:net'
import tls from 'node:tls'

export interface WebSocketClient {
  /** The status line and headers of the handshake response. */
  readonly head: string
  send(text: string): void
  /** Writes raw bytes without framing them. */
  write(bytes: Uint8Array): void
  /** Resolves with the next message, or undefined when the connection is closed. */
  next(): Promise<string | undefined>
  /**
   * Resolves with the code and reason of the server's close frame, or undefined if the connection
   * ended without one.
   */
  closed(): Promise<{ code: number; reason: string } | undefined>
  /** The payloads of the pongs received so far. */
  readonly pongs: readonly string[]
  readonly socket: net.Socket
}

export async function openWebSocket(
  endpoint: string,
  path: string,
  headers: readonly string[] = [],
  { isTls = false } = {},
): Promise<WebSocketClient> {
  const [host = '', port] = endpoint.split(':')
  const at = { port: Number(port), host }
  const socket = isTls ? tls.connect({ ...at, rejectUnauthorized: false }) : net.connect(at)
  const key = randomBytes(16).toString('base64')
  const lines = [
    `GET ${path} HTTP/1.1`,
    `Host: ${endpoint}`,
    'Connection: keep-alive, Upgrade',
    'Upgrade: websocket',
    'Sec-WebSocket-Version: 13',
    `Sec-WebSocket-Key: ${key}`,
    ...headers,
  ]
  socket.write(`${lines.join('\r\n')}\r\n\r\n`)
  let received = Buffer.alloc(0)
  while (!received.includes('\r\n\r\n')) {
    const [chunk] = (await once(socket, 'data')) as [Buffer]
    received = Buffer.concat([received, chunk])
  }
  const end = received.indexOf('\r\n\r\n') + 4
  const head = received.subarray(0, end).toString()
  const accept = createHash('sha1').update(`${key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`)
  if (!head.includes(`Sec-WebSocket-Accept: ${accept.digest('base64')}\r\n`)) {
    socket.destroy()
    throw new Error(`no handshake: ${received}`)
  }
  return createClient(socket, head, received.subarray(end))
}

function createClient(socket: net.Socket, head: string, initialBytes: Buffer): WebSocketClient {
  const messages: string[] = []
  const pongs: string[] = []
  let closing: { code: number; reason: string } | undefined
  let isClosed = false
  let wake = () => {}
  let rest = Buffer.alloc(0)
  const read = (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk])
    for (let frame = readFrame(rest); frame !== undefined; frame = readFrame(rest)) {
      rest = rest.subarray(frame.end)
      const { opcode, payload } = frame
      if (opcode === 8) {
        const code = payload.length === 0 ? 1005 : payload.readUInt16BE()
        closing = { code, reason: payload.subarray(2).toString() }
        socket.end()
      } else if (opcode === 10) pongs.push(payload.toString())
      else messages.push(payload.toString())
    }
    wake()
  }
  socket.on('data', read)
  socket.on('error', () => {})
  socket.once('close', () => {
    isClosed = true
    wake()
  })
  read(initialBytes)
  const nextEvent = () =>
    new Promise<void>((resolve) => {
      wake = resolve
    })
  return {
    head,
    socket,
    pongs,
    send: (text) => void socket.write(clientFrame(1, Buffer.from(text))),
    write: (bytes) => void socket.write(bytes),
    async next() {
      while (messages.length === 0 && !isClosed) await nextEvent()
      return messages.shift()
    },
    async closed() {
      while (!isClosed) await nextEvent()
      return closing
    },
  }
}

/**
 * Parses one server frame, which must be unfragmented and unmasked. Returns undefined if it is
 * incomplete.
 */
function readFrame(bytes: Buffer): { opcode: number; payload: Buffer; end: number } | undefined {
  if (bytes.length < 2) return undefined
  const [first = 0, second = 0] = bytes
  if ((second & 0x80) !== 0 || (first & 0xf0) !== 0x80) throw new Error('no frame of a server')
  const start = second === 127 ? 10 : second === 126 ? 4 : 2
  if (bytes.length < start) return undefined
  const size =
    second === 127
      ? Number(bytes.readBigUInt64BE(2))
      : second === 126
        ? bytes.readUInt16BE(2)
        : second
  if (bytes.length < start + size) return undefined
  return { opcode: first & 0x0f, payload: bytes.subarray(start, start + size), end: start + size }
}

/**
 * Builds a masked frame, as clients must send. `isLast` is false if more fragments of the message
 * follow.
 */
export function clientFrame(opcode: number, payload: Uint8Array, isLast = true): Buffer {
  const { length } = payload
  const mask = randomBytes(4)
  const head =
    length < 126
      ? Buffer.from([0, length])
      : length < 65_536
        ? Buffer.from([0, 126, length >> 8, length & 0xff])
        : Buffer.from([0, 127, 0, 0, 0, 0, ...lengthBytes(length)])
  head[0] = (isLast ? 0x80 : 0) | opcode
  head[1] = (head[1] ?? 0) | 0x80
  const masked = payload.map((byte, at) => byte ^ (mask[at % 4] ?? 0))
  return Buffer.concat([head, mask, masked])
}

function lengthBytes(length: number): number[] {
  return [(length >>> 24) & 0xff, (length >>> 16) & 0xff, (length >>> 8) & 0xff, length & 0xff]
}
