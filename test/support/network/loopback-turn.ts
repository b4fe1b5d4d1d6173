// This module waits for the packets that are in flight on the loopback interface. Linux delivers
// such a packet during the write, so its reader sees it in the next turn of the event loop. macOS
// queues it for a kernel thread, and any number of turns can pass before that thread runs.
import { once } from 'node:events'
import net, { type AddressInfo } from 'node:net'

interface SocketPair {
  readonly writer: net.Socket
  readonly reader: net.Socket
}

/** All tests of a worker share these sockets, which keep it alive only while a test waits. */
let pair: Promise<SocketPair> | undefined

/** Each entry waits for one byte. */
const waiters: (() => void)[] = []

/**
 * Resolves once the sockets of this process have handled what was sent before the call. It sends a
 * byte, which arrives after the earlier packets. A loop that advances a manual clock beside real
 * sockets needs this instead of `setImmediate`, or its timeouts can overtake the packets.
 */
export async function loopbackTurn(): Promise<void> {
  pair ??= connectPair()
  const { writer, reader } = await pair
  await new Promise<void>((resolve) => {
    waiters.push(resolve)
    reader.ref()
    writer.write('.')
  })
  // Other sockets may have become readable in the same turn.
  await new Promise(setImmediate)
}

async function connectPair(): Promise<SocketPair> {
  const server = net.createServer()
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const writer = net.connect({ host: '127.0.0.1', port, noDelay: true }).unref()
  const [reader] = (await once(server, 'connection')) as [net.Socket]
  server.close()
  reader.on('data', (bytes) => {
    for (const resolve of waiters.splice(0, bytes.length)) resolve()
    if (waiters.length === 0) reader.unref()
  })
  return { writer, reader }
}
