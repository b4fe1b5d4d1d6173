// This module creates an HTTP/2 server connection without a socket for tests, and builds the frames
// that a client would send to it.
import type { Http2ConnectionError } from '../../../../src/protocol/grpc/h2/frames.js'
import {
  ServerConnection,
  type ServerConnectionOptions,
} from '../../../../src/protocol/grpc/h2/server-connection.js'
import type { Stream } from '../../../../src/protocol/grpc/h2/stream.js'
import { createManualClock } from '../../../support/clocks/manual-clock.js'
import { frameBytes, frameType, headerBlock } from '../../../support/network/raw-http2.js'
import { emptySettings, preface, Wire } from './wire.js'

export type ServerInMemory = ReturnType<typeof serverInMemory>

export function serverInMemory(options: Partial<ServerConnectionOptions> = {}) {
  const clock = createManualClock()
  const streams: Stream[] = []
  const faults: Http2ConnectionError[] = []
  const wire = new Wire((transport) => {
    return new ServerConnection(transport, {
      maxConcurrentStreams: 100,
      streamWindowBytes: 65_535,
      connectionWindowBytes: 65_535,
      maxHeaderListBytes: 65_536,
      clock,
      onStream: (stream) => streams.push(stream),
      onPing: () => server.pings++,
      onConnectionError: (fault) => faults.push(fault),
      ...options,
    })
  })
  const server = Object.assign(wire, { clock, streams, faults, pings: 0 })
  return server
}

/** Returns an in-memory server that has received the client preface and SETTINGS. */
export async function connectedServer(
  options: Partial<ServerConnectionOptions> = {},
): Promise<ServerInMemory> {
  const server = serverInMemory(options)
  await server.exchange(preface, emptySettings)
  return server
}

const defaultFields = [
  [':method', 'POST'],
  [':scheme', 'http'],
  [':path', '/t.S/Echo'],
  ['content-type', 'application/grpc'],
] as const

/** Builds the HEADERS frame of a gRPC request. */
export function requestHeaders(
  stream: number,
  { flags = 4, fields = defaultFields as readonly (readonly [string, string])[] } = {},
): Buffer {
  return frameBytes(frameType.headers, { flags, stream, payload: headerBlock(fields) })
}

/** Returns the default request header fields followed by `extraFields`. */
export const withFields = (...extraFields: readonly (readonly [string, string])[]) => [
  ...defaultFields,
  ...extraFields,
]
