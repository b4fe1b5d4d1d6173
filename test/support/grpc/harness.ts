// This module starts gRPC servers and client channels on free ports for a test, and closes them
// when the test ends.
import { readFileSync } from 'node:fs'
import net from 'node:net'
import { onTestFinished } from 'vitest'
import { silentLog } from '../../../src/platform/log.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import type { ChannelOptions, DialingChannel } from '../../../src/protocol/grpc/client/channel.js'
import { Listener, type ListenTarget } from '../../../src/protocol/grpc/server/listener.js'
import {
  createGrpcServer,
  type GrpcServerOptions,
  type Handler,
} from '../../../src/protocol/grpc/server/server.js'
import { RpcError } from '../../../src/protocol/grpc/status.js'
import { freePorts } from '../network/free-ports.js'
import { openPlainChannel } from '../network/open-plain-channel.js'

const fixture = (name: string): string =>
  readFileSync(new URL(`../../../fixtures/tls/${name}`, import.meta.url), 'utf8')

export const ca = fixture('ca.crt')
export const serverTls = { cert: fixture('server.crt'), key: fixture('server.key'), ca }
export const clientTls = { cert: fixture('client.crt'), key: fixture('client.key'), ca }

export const echo: Handler = { kind: 'unary', handle: (request) => request }
/** A streaming handler that echoes each message. */
export const echoStream: Handler = {
  kind: 'stream',
  handle: async (stream) => {
    for await (const message of stream) await stream.write(message)
  },
}

export const keepalive = {
  minTimeMs: 5000,
  permitWithoutStream: false,
  timeMs: 7_200_000,
  timeoutMs: 20_000,
}

/** Starts a gRPC server with `handlers`, keyed by method path. It is closed when the test ends. */
export async function serve(
  handlers: Record<string, Handler>,
  options: Partial<GrpcServerOptions> & { at?: ListenTarget } = {},
) {
  const { at = { host: '127.0.0.1', port: 0 }, ...rest } = options
  const server = createGrpcServer({
    handlers: new Map(Object.entries(handlers)),
    receiveMaxBytes: 2 * 1024 * 1024,
    keepalive,
    log: silentLog,
    clock: systemClock,
    ...rest,
  })
  const { clock = systemClock, log = silentLog } = rest
  const listener = await Listener.open(at, { clock, log, servesHttp2: true })
  server.serve(listener)
  const { port } = listener
  onTestFinished(() => server.close(0))
  return { server, port, address: { host: '127.0.0.1', port } }
}

/** Opens a client channel that is closed when the test ends. */
export function open(
  address: ChannelOptions['addresses'][number] | ChannelOptions['addresses'],
  options: Partial<ChannelOptions> = {},
): DialingChannel {
  const channel = openPlainChannel(address, options)
  onTestFinished(() => channel.close())
  return channel
}

/**
 * Returns a port on which nothing listens and which will not be assigned to a client as its local
 * port.
 */
export async function deadPort(): Promise<number> {
  const [port = 0] = await freePorts(1)
  return port
}

/** Starts a plain TCP server and returns its port. Its sockets are destroyed when the test ends. */
export async function rawServer(onSocket: (socket: net.Socket) => void): Promise<number> {
  const sockets = new Set<net.Socket>()
  const server = net.createServer((socket) => {
    sockets.add(socket)
    socket.on('error', () => {})
    onSocket(socket)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy()
    return new Promise<void>((resolve) => server.close(() => resolve()))
  })
  return portOf(server)
}

export function portOf(server: net.Server): number {
  const address = server.address()
  if (address === null || typeof address === 'string') throw new Error('no port')
  return address.port
}

/** Returns the `RpcError` with which `call` fails, and throws if it succeeds. */
export async function failure(call: Promise<unknown>): Promise<RpcError> {
  try {
    await call
  } catch (error) {
    if (error instanceof RpcError) return error
    throw error
  }
  throw new Error('the call succeeded')
}

/** Reads a stream to its end and returns its messages as strings. */
export async function collect(messages: AsyncIterable<Buffer>): Promise<string[]> {
  const texts: string[] = []
  for await (const message of messages) texts.push(message.toString())
  return texts
}

/**
 * Returns a promise (`opened`) and the function that resolves it (`open`), so that a test can block
 * and release a handler.
 */
export function gate<T = void>() {
  let open: (value: T) => void = () => {}
  const opened = new Promise<T>((resolve) => {
    open = resolve
  })
  return { open, opened }
}
