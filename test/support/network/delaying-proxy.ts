// This module is a TCP proxy on the loopback interface that adds a round-trip time.
import { once } from 'node:events'
import net from 'node:net'

/** With a round trip of 0, it returns the target's own port. */
export async function startDelayingProxy(
  targetPort: number,
  roundTripMs: number,
): Promise<Disposable & { port: number }> {
  if (roundTripMs === 0) return { port: targetPort, [Symbol.dispose]() {} }
  const forward = (from: net.Socket, to: net.Socket): void => {
    from.setNoDelay()
    from.on('data', (chunk) => setTimeout(() => to.write(chunk), roundTripMs / 2))
    from.on('error', () => {})
    from.on('close', () => setTimeout(() => to.destroy(), roundTripMs / 2))
  }
  const server = net.createServer((client) => {
    const upstream = net.connect(targetPort, '127.0.0.1')
    forward(client, upstream)
    forward(upstream, client)
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as net.AddressInfo
  return { port, [Symbol.dispose]: () => void server.close() }
}
