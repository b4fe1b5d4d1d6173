// This TCP proxy counts the DATA frames that an HTTP/2 server sends. A test uses it to learn that a
// client which prints nothing has received a response, for example that its watch was created or
// that it is waiting for a lock. Only frame headers are parsed.
import { once } from 'node:events'
import net from 'node:net'

export interface ResponseCountingProxy {
  readonly port: number
  /** The number of non-empty DATA frames received from the server so far. */
  readonly responseCount: number
  /** Called after each counted frame. */
  onAnswer: () => void
  [Symbol.asyncDispose](): Promise<void>
}

export async function startResponseCountingProxy(target: number): Promise<ResponseCountingProxy> {
  const sockets = new Set<net.Socket>()
  const server = net.createServer((client) => {
    const upstream = net.connect({ host: '127.0.0.1', port: target })
    const countFrames = frameCounter(() => {
      proxy.responseCount++
      proxy.onAnswer()
    })
    const closeBoth = (): void => {
      client.destroy()
      upstream.destroy()
    }
    for (const socket of [client, upstream]) {
      sockets.add(socket)
      socket.setNoDelay()
      socket.on('error', closeBoth)
      socket.on('close', () => {
        sockets.delete(socket)
        closeBoth()
      })
    }
    client.pipe(upstream)
    upstream.pipe(client)
    upstream.on('data', countFrames)
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const proxy = {
    port: (server.address() as net.AddressInfo).port,
    responseCount: 0,
    onAnswer: (): void => undefined,
    async [Symbol.asyncDispose]() {
      server.close()
      for (const socket of sockets) socket.destroy()
      await once(server, 'close')
    },
  }
  return proxy
}

const frameHeaderBytes = 9

/**
 * Returns a function that consumes the bytes of one connection, in chunks of any size, and calls
 * `report` for each non-empty DATA frame.
 */
function frameCounter(report: () => void): (data: Buffer) => void {
  const head: number[] = []
  let left = 0 // Payload bytes that remain in the current frame.
  return (data) => {
    for (let at = 0; at < data.length; ) {
      if (left > 0) {
        const skipped = Math.min(left, data.length - at)
        left -= skipped
        at += skipped
        continue
      }
      head.push(data[at++] ?? 0)
      if (head.length < frameHeaderBytes) continue
      const [high = 0, middle = 0, low = 0, type] = head
      left = (high << 16) | (middle << 8) | low
      if (type === 0 && left > 0) report()
      head.length = 0
    }
  }
}
