// This module relays TCP connections to the members of a cluster over one link with a round trip
// and a bandwidth. It records the gRPC calls that reach the members, which must not use TLS.
import { once } from 'node:events'
import net from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import { FrameSplitter } from '../../../src/protocol/grpc/h2/frame-splitter.js'
import { frameType } from '../../../src/protocol/grpc/h2/frames.js'
import { HpackDecoder } from '../../../src/protocol/grpc/h2/hpack-decoder.js'

export interface LinkShape {
  readonly roundTripMs?: number
  /** The limit of each direction, which all connections share. */
  readonly bytesPerSecond?: number
}

export interface RelayedCall {
  /** The index of the member among the relays. */
  readonly member: number
  /** Such as `Range`. */
  readonly method: string
  /** The first message of the request, as far as it fits into one frame. */
  request?: Buffer
  /** When the request reached the member. */
  readonly receivedAtMs: number
  /** When the start of the response reached the client. */
  respondedAtMs?: number
}

export interface SlowLink extends Disposable {
  readonly calls: readonly RelayedCall[]
}

/** Connections take turns on the link with chunks of this size, so that none starves the others. */
const chunkBytes = 16_384

const grpcPrefixBytes = 5

/** The link listens on the loopback `port` of each relay, and forwards to its `target`. */
export async function startSlowLink(
  relays: readonly { port: number; target: string }[],
  shape: LinkShape,
): Promise<SlowLink> {
  const calls: RelayedCall[] = []
  const sockets: net.Socket[] = []
  const upload = createDirection(shape)
  const download = createDirection(shape)
  const servers = relays.map(({ port, target }, member) =>
    net
      .createServer({ noDelay: true }, (client) => {
        const url = new URL(`http://${target}`)
        const upstream = net.connect({ host: url.hostname, port: Number(url.port), noDelay: true })
        sockets.push(client, upstream)
        for (const socket of [client, upstream]) socket.on('error', () => {})
        const { requests, responses } = recordCalls(member, calls)
        void upload(client, upstream, (chunk) => requests.push(chunk))
        void download(upstream, client, (chunk) => responses.push(chunk))
      })
      .listen(port, '127.0.0.1'),
  )
  await Promise.all(servers.map((server) => once(server, 'listening')))
  return {
    calls,
    [Symbol.dispose]() {
      for (const server of servers) server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}

/** Returns a function that forwards one direction of a connection until it closes. */
function createDirection({ roundTripMs = 0, bytesPerSecond }: LinkShape) {
  let idleAtMs = 0
  async function waitForTurn(sizeBytes: number): Promise<void> {
    if (bytesPerSecond === undefined) return
    // A late timer may catch up a little, or a busy machine would narrow the link.
    idleAtMs = Math.max(idleAtMs, performance.now() - 50) + (1000 * sizeBytes) / bytesPerSecond
    await delay(Math.max(0, idleAtMs - performance.now()))
  }
  return async (from: net.Socket, to: net.Socket, observe: (chunk: Buffer) => void) => {
    let isHttp2 = true
    const deliver = (chunk: Buffer): void => {
      to.write(chunk)
      try {
        if (isHttp2) observe(chunk)
      } catch {
        isHttp2 = false // For example, a request for /metrics.
      }
    }
    try {
      for await (const data of from as AsyncIterable<Buffer>) {
        for (let at = 0; at < data.length && !to.destroyed; at += chunkBytes) {
          const chunk = data.subarray(at, at + chunkBytes)
          await waitForTurn(chunk.length)
          setTimeout(deliver, roundTripMs / 2, chunk)
        }
      }
    } catch {
      // A reset ends the connection like a close.
    }
    setTimeout(() => to.end(), roundTripMs / 2)
  }
}

/** Returns the parsers of both directions of a connection, which append its calls to `calls`. */
function recordCalls(member: number, calls: RelayedCall[]) {
  const byStream = new Map<number, RelayedCall>()
  const decoder = new HpackDecoder({ maxHeaderListBytes: 1 << 20 })
  const requests = new FrameSplitter({
    expectsPreface: true,
    onFrame({ type, streamId }, bytes, start, end) {
      const call = byStream.get(streamId)
      if (type === frameType.headers) {
        const { headers } = decoder.decode(bytes, start, end)
        const method = headers[':path']?.split('/').at(-1) ?? ''
        const opened = { member, method, receivedAtMs: performance.now() }
        byStream.set(streamId, opened)
        calls.push(opened)
      } else if (type === frameType.data && call !== undefined) {
        call.request ??= bytes.subarray(start + grpcPrefixBytes, end)
      }
      return true
    },
  })
  const responses = new FrameSplitter({
    expectsPreface: false,
    onFrame({ type, streamId }) {
      const call = byStream.get(streamId)
      if (type === frameType.headers && call !== undefined) call.respondedAtMs ??= performance.now()
      return true
    },
  })
  return { requests, responses }
}
