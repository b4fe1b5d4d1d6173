// This relay forwards a number of HTTP/2 frames, and then behaves like a frozen member: its kernel
// still accepts connections, but nothing is forwarded or closed. The connections must not use TLS.
import { once } from 'node:events'
import net from 'node:net'
import { connectionPreface } from '../../../src/protocol/grpc/h2/frame-splitter.js'
import { frameHeaderBytes } from '../../../src/protocol/grpc/h2/frames.js'

export interface RelayedFrame {
  readonly from: 'client' | 'server'
  readonly type: number
  readonly streamId: number
  readonly payload: Buffer
}

interface RelayOptions {
  /** How many frames are forwarded, in both directions and on all connections together. */
  readonly frameCount?: number
  onForwarded?(frame: RelayedFrame): void
}

export async function startFreezingRelay(
  target: string,
  { frameCount = Number.POSITIVE_INFINITY, onForwarded }: RelayOptions = {},
) {
  const frames: RelayedFrame[] = []
  const sockets: net.Socket[] = []
  const isFrozen = (): boolean => frames.length >= frameCount

  function forward(source: net.Socket, sink: net.Socket, from: RelayedFrame['from']): void {
    let rest = Buffer.alloc(0)
    // The client's preface travels with its first frame.
    let start = from === 'client' ? connectionPreface.length : 0
    sockets.push(source.on('error', () => {}))
    source.on('close', () => isFrozen() || sink.end())
    source.on('data', (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk])
      while (!isFrozen() && rest.length >= start + frameHeaderBytes) {
        const end = start + frameHeaderBytes + rest.readUIntBE(start, 3)
        if (rest.length < end) return
        const payload = rest.subarray(start + frameHeaderBytes, end)
        const frame = {
          from,
          type: rest[start + 3],
          streamId: rest.readUInt32BE(start + 5),
          payload,
        }
        sink.write(rest.subarray(0, end))
        rest = rest.subarray(end)
        start = 0
        frames.push(frame)
        onForwarded?.(frame)
      }
    })
  }

  const server = net.createServer({ noDelay: true, allowHalfOpen: true }, (client) => {
    const { hostname: host, port } = new URL(`http://${target}`)
    const upstream = net.connect({ host, port: Number(port), noDelay: true })
    forward(client, upstream, 'client')
    forward(upstream, client, 'server')
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    endpoint: `127.0.0.1:${(server.address() as net.AddressInfo).port}`,
    /** The frames that have been forwarded. */
    frames,
    isFrozen,
    [Symbol.dispose]() {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}
