// This module allocates ports for servers that need to know their port before they start, or that
// restart on the same port. The ports are below the ephemeral range, because another process could
// take an ephemeral port before the server binds it.
//
// Test files and test runs execute in parallel. To reserve a TCP port against them, this process
// holds the UDP port of the same number. No UDP traffic is sent.
import { randomInt } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import net from 'node:net'

// `fetch` and browsers refuse the port 10080.
const portMin = 10_100
/** The port range of the SDK's test clusters starts here. */
const portEnd = 20_000

/**
 * The scheduled tests use more ports than the range has, so a process keeps only its latest
 * reservations. With this number, the range is enough for the largest pool of workers.
 */
const reservationsMax = 600
const reservations: Socket[] = []

/** A random starting point makes collisions between parallel runs rare. */
let next = randomInt(portMin, portEnd)

/** Returns distinct free ports that are reserved for this process. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = []
  for (let triedCount = 0; ports.length < count; triedCount++) {
    if (triedCount === portEnd - portMin) throw new Error('all ports for tests are taken')
    const port = next
    next = port + 1 < portEnd ? port + 1 : portMin
    if ((await tryReserve(port)) && (await isFree(port))) ports.push(port)
  }
  return ports
}

/** Tries to reserve the port for this process and returns whether that succeeded. */
async function tryReserve(port: number): Promise<boolean> {
  const socket = createSocket('udp4').unref()
  try {
    socket.bind({ port, address: '127.0.0.1', exclusive: true })
    await once(socket, 'listening')
    if (reservations.push(socket) > reservationsMax) reservations.shift()?.close()
    return true
  } catch {
    socket.close()
    return false
  }
}

async function isFree(port: number): Promise<boolean> {
  const server = net.createServer()
  try {
    server.listen(port, '127.0.0.1')
    await once(server, 'listening')
    return true
  } catch {
    return false
  } finally {
    server.close()
  }
}
