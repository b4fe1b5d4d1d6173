// ports.ts: ports for the members of a cluster, who must know each other's before they listen, and
// come back to their own. They are taken from below those that the system gives to clients: one of
// those may be some client's own by the time a member wants it.
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import path from 'node:path'
import { openPort } from '../../protocol/grpc/server/listener.js'

const portMin = 20_000
/** Linux begins here with ports for clients; other systems higher. */
const portEnd = 32_768
/** More than a program uses as a rule. */
const portsPerProcess = 64

/** Programs that run side by side have different process ids, and so begin apart. */
let nextPort = portMin + ((process.pid * portsPerProcess) % (portEnd - portMin - portsPerProcess))

/** All different, and free a moment ago. @throws Error when there are none */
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

/** Whether it was somebody else's after all. */
export function isPortTaken(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  return ('code' in error && error.code === 'EADDRINUSE') || isPortTaken(error.cause)
}

const peerPortsFile = (dir: string): string => path.join(dir, 'peer-ports.json')

/**
 * The ports by which the members of a cluster know each other, kept beside their data: members
 * that come back have to find each other where they were. One port a member, in their order;
 * undefined: the directory holds no cluster yet.
 */
export async function loadPeerPorts(dir: string): Promise<number[] | undefined> {
  const file = peerPortsFile(dir)
  let text: string
  try {
    text = await readFile(file, 'utf8')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
  const ports: unknown = JSON.parse(text)
  if (Array.isArray(ports) && ports.every((port) => Number.isInteger(port))) return ports
  throw new Error(`${file} holds no ports`)
}

export async function savePeerPorts(dir: string, ports: readonly number[]): Promise<void> {
  await mkdir(dir, { recursive: true })
  await writeFile(peerPortsFile(dir), JSON.stringify(ports))
}

export const deletePeerPorts = (dir: string): Promise<void> =>
  rm(peerPortsFile(dir), { force: true })
