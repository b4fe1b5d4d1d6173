// This module runs a TCP load balancer on loopback, which connects to each member in turn.
import { once } from 'node:events'
import net from 'node:net'
import { freePorts } from '../network/free-ports.js'
import type { ClusterMember } from '../servers/cluster.js'

export async function startBalancer(members: readonly ClusterMember[]) {
  const sockets = new Set<net.Socket>()
  let count = 0
  const server = net.createServer({ noDelay: true }, (socket) => {
    const port = Number(members[count++ % members.length]?.endpoint.split(':').at(-1))
    const upstream = net.connect({ host: '127.0.0.1', port, noDelay: true })
    for (const end of [socket, upstream]) {
      sockets.add(end)
      end.on('error', () => {})
      end.on('close', () => {
        socket.destroy()
        upstream.destroy()
      })
    }
    socket.pipe(upstream).pipe(socket)
  })
  const [port] = await freePorts(1)
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return {
    endpoint: `127.0.0.1:${port}`,
    [Symbol.dispose]() {
      server.close()
      for (const socket of sockets) socket.destroy()
    },
  }
}
