// This TCP proxy breaks connections: all of them when `cut()` is called, or each one after a chosen
// number of bytes from the server. It breaks them with a TCP reset, so both ends lose the data in
// flight, as when a machine fails.
import { once } from 'node:events'
import net from 'node:net'

export interface CuttingProxyOptions {
  target: { host: string; port: number }
  /**
   * Returns how many bytes from the server the next connection may carry, or undefined for no
   * limit.
   */
  nextLimitBytes?: () => number | undefined
}

export interface CuttingProxy {
  readonly port: number
  /** The number of connections accepted so far. */
  readonly connectionCount: number
  /** Resets all open connections. */
  cut(): void
  /** Resets all open connections, and every new one until `resume()` is called. */
  refuse(): void
  resume(): void
  /** Leaves the open connections open, but forwards nothing more on them. */
  stall(): void
  /** Discards what the server sends on the open connections, but still forwards the requests. */
  discardResponses(): void
  [Symbol.asyncDispose](): Promise<void>
}

export async function startCuttingProxy(options: CuttingProxyOptions): Promise<CuttingProxy> {
  const { target, nextLimitBytes = () => undefined } = options
  const sockets = new Set<net.Socket>()
  const muted = new WeakSet<net.Socket>()
  let connectionCount = 0
  let isRefusing = false

  const server = net.createServer((client) => {
    if (isRefusing) return void client.resetAndDestroy()
    connectionCount++
    const upstream = net.connect(target)
    let left = nextLimitBytes() ?? Number.POSITIVE_INFINITY
    const cutBoth = (): void => {
      reset(client)
      reset(upstream)
    }
    for (const socket of [client, upstream]) {
      sockets.add(socket)
      socket.on('error', cutBoth)
      socket.on('close', () => {
        sockets.delete(socket)
        cutBoth()
      })
    }
    client.pipe(upstream)
    upstream.on('data', (data) => {
      if (muted.has(upstream)) return
      // The bytes up to the limit are still delivered, so the cut falls inside a frame.
      const forwarded = data.subarray(0, Math.min(left, data.length))
      left -= forwarded.length
      if (left === 0) client.write(forwarded, cutBoth)
      else if (!client.write(forwarded)) {
        upstream.pause()
        client.once('drain', () => upstream.resume())
      }
    })
  })

  const cut = (): void => {
    for (const socket of sockets) reset(socket)
  }
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    port: (server.address() as net.AddressInfo).port,
    get connectionCount() {
      return connectionCount
    },
    cut,
    refuse() {
      isRefusing = true
      cut()
    },
    stall() {
      for (const socket of sockets) socket.unpipe().pause()
    },
    discardResponses() {
      for (const socket of sockets) muted.add(socket)
    },
    resume() {
      isRefusing = false
    },
    async [Symbol.asyncDispose]() {
      server.close()
      cut()
      await once(server, 'close')
    },
  }
}

/**
 * Node cannot reset a socket that is being shut down. It would stay open, and the process would
 * never finish exiting.
 */
function reset(socket: net.Socket): void {
  if (socket.writableEnded) socket.destroy()
  else socket.resetAndDestroy()
}
