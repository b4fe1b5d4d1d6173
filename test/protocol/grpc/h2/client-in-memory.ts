// This module creates an HTTP/2 client connection without a socket for tests, and builds the frames
// that a server would send to it.
import {
  ClientConnection,
  type ClientConnectionOptions,
} from '../../../../src/protocol/grpc/h2/client-connection.js'
import type { Http2ConnectionError } from '../../../../src/protocol/grpc/h2/frames.js'
import type { HeaderField } from '../../../../src/protocol/grpc/h2/literals.js'
import type { Stream } from '../../../../src/protocol/grpc/h2/stream.js'
import { frameBytes, frameType, headerBlock } from '../../../support/network/raw-http2.js'
import { emptySettings, Wire } from './wire.js'

export type ClientInMemory = ReturnType<typeof clientInMemory>

export function clientInMemory(options: Partial<ClientConnectionOptions> = {}) {
  const events: string[] = []
  const faults: Http2ConnectionError[] = []
  const wire = new Wire((transport) => {
    return new ClientConnection(transport, {
      streamWindowBytes: 65_535,
      connectionWindowBytes: 65_535,
      onReady: () => events.push('ready'),
      onCapacity: () => events.push('room'),
      onDraining: () => events.push('draining'),
      onGoaway: (code, debug) => events.push(`goaway ${code} ${debug}`),
      onConnectionError: (fault) => {
        faults.push(fault)
        events.push('fault')
      },
      ...options,
    })
  })
  return Object.assign(wire, { events, faults })
}

/**
 * Returns an in-memory client that has completed the SETTINGS exchange. The frames of that exchange
 * are already consumed.
 */
export async function connectedClient(
  options: Partial<ClientConnectionOptions> = {},
): Promise<ClientInMemory> {
  const client = clientInMemory(options)
  await client.exchange(emptySettings)
  return client
}

export const requestFields: readonly HeaderField[] = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':authority', 'localhost:2379'],
  [':path', '/t.S/Echo'],
  ['content-type', 'application/grpc'],
  ['te', 'trailers'],
]

/**
 * Opens a stream that has sent only its headers. `seen` records the events of the stream in order.
 */
export function request(client: ClientInMemory, fields = requestFields) {
  const stream = client.connection.open(fields)
  return { stream, seen: recordEvents(stream) }
}

/** Attaches listeners to `stream` and returns the array in which its events are recorded. */
export function recordEvents(stream: Stream): string[] {
  const seen: string[] = []
  stream.reader = {
    onHeaders: (headers) => seen.push(`head ${headers[':status']}`),
    onData: (chunk) => seen.push(`data ${chunk}`),
    onTrailers: (headers) => seen.push(`trailers ${headers['grpc-status']}`),
    onEnd: () => seen.push('end'),
    onDrain: () => seen.push('drain'),
  }
  stream.owner = {
    onSent: () => seen.push('sent'),
    onClose: () => seen.push(`close ${stream.resetCode}`),
  }
  return seen
}

type Fields = readonly (readonly [string, string])[]

const responseFields: Fields = [
  [':status', '200'],
  ['content-type', 'application/grpc'],
]

/** Builds the HEADERS frame of a response. */
export function responseHeaders(
  stream: number,
  { flags = 4, fields = responseFields }: { flags?: number; fields?: Fields } = {},
): Buffer {
  return frameBytes(frameType.headers, { flags, stream, payload: headerBlock(fields) })
}

export const trailers = (stream: number, status = '0'): Buffer =>
  responseHeaders(stream, { flags: 5, fields: [['grpc-status', status]] })

export function goaway(lastId: number, code = 0, debug = ''): Buffer {
  const payload = Buffer.alloc(8 + debug.length)
  payload.writeUInt32BE(lastId, 0)
  payload.writeUInt32BE(code, 4)
  payload.write(debug, 8)
  return frameBytes(frameType.goaway, { payload })
}
