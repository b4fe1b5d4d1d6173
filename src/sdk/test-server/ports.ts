// This module allocates ports for the members of a test cluster, which must know each other's ports
// before they listen and must get the same ports back after a restart. The ports are chosen below
// the ephemeral range, because within that range an outgoing connection could take a port before
// the member binds it.

import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import path from 'node:path'
import { hasErrorCode } from '../../platform/operating-error.js'
import { openPort } from '../../protocol/grpc/server/listener.js'

const portMin = 20_000
/**
 * The exclusive upper limit of the ports, which is the start of the ephemeral port range on Linux.
 * That range starts higher on other systems.
 */
const portEnd = 32_768
/**
 * The spacing between the first ports of different processes. It is more than a program typically
 * uses.
 */
const portsPerProcess = 64

/**
 * The next port to try. It starts at an offset derived from the process ID, so that concurrent
 * processes try different ports.
 */
let nextPort = portMin + ((process.pid * portsPerProcess) % (portEnd - portMin - portsPerProcess))

/**
 * Returns `count` distinct ports that were free when checked.
 * @throws Error if there are not enough
 */
export async function findFreePorts(count: number): Promise<number[]> {
  const ports: number[] = []
  for (let tried = portMin; tried < portEnd && ports.length < count; tried++) {
    const port = nextPort
    nextPort = port + 1 < portEnd ? port + 1 : portMin
    if (await isFree(port)) ports.push(port)
  }
  if (ports.length < count) throw new Error(`no free port between ${portMin} and ${portEnd}`)
  return ports
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer()
  try {
    await openPort(server, { host: '127.0.0.1', port })
    return true
  } catch {
    return false
  } finally {
    server.close()
  }
}

/** Returns whether `error`, or one of its causes, is EADDRINUSE. */
export function isPortTaken(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  return hasErrorCode(error, 'EADDRINUSE') || isPortTaken(error.cause)
}

const peerPortsFile = (dir: string): string => path.join(dir, 'peer-ports.json')

/**
 * Reads the peer ports that are saved with a cluster's data, one per member in member order.
 * Restarted members must use the same ports to find each other. Returns undefined if `dir` holds no
 * cluster yet.
 */
export async function loadPeerPorts(dir: string): Promise<number[] | undefined> {
  const file = peerPortsFile(dir)
  let text: string
  try {
    text = await readFile(file, 'utf8')
  } catch (error) {
    if (hasErrorCode(error, 'ENOENT')) return undefined
    throw error
  }
  const ports: unknown = JSON.parse(text)
  if (Array.isArray(ports) && ports.every((port) => Number.isInteger(port))) return ports
  throw new Error(`${file} does not contain a list of ports`)
}

export async function savePeerPorts(dir: string, ports: readonly number[]): Promise<void> {
  await mkdir(dir, { recursive: true })
  await writeFile(peerPortsFile(dir), JSON.stringify(ports))
}

export const deletePeerPorts = (dir: string): Promise<void> =>
  rm(peerPortsFile(dir), { force: true })
