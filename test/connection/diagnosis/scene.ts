// scene.ts: what a broken situation is made of, on loopback, and how the tool runs there.
import { chmod, mkdtemp, readFile, rm } from 'node:fs/promises'
import net from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import type { Symptom } from '../../../src/connection/diagnosis/diagnosis.js'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { type Run, run, type Surroundings } from '../../cli/framework/run.js'
import { tlsFixture } from '../../support/tls-fixture.js'

export interface Situation {
  readonly name: string
  /** The command that fails there, where it is not `get k`. */
  readonly words?: readonly string[]
  /** What stands above its error; undefined: it works. */
  readonly get: Symptom | undefined
  /** Its exit code, where it is not 1. */
  readonly code?: number
  /** It goes on until its time limit: somebody may start the server meanwhile. */
  readonly waits?: true
  /** Among the findings. */
  readonly doctor: Symptom
  /** It ends with 0 all the same, and with 1 for --strict. */
  readonly isWarning?: true
  /** Needs a real etcd. */
  readonly isEtcds?: true
  /** Runs as a user who may little, as does the whole process meanwhile. */
  readonly isNobody?: true
  readonly setUp: (scene: Scene) => Promise<Scenery>
}

/** How to call the tool there, and what the one who follows the remedy knows or does. */
export interface Scenery extends Surroundings {
  readonly flags: readonly string[]
  readonly isNobody?: boolean
  /** By the flag that the remedy prints with a place for it: `--cacert=FILE`. */
  readonly fill?: Readonly<Record<string, string>>
  /** For remedies that are not for a shell: a server is started. What changes in the scenery. */
  readonly byHand?: () => Promise<Partial<Scenery> | undefined>
  /** Why the remedy is not carried out here, or that there is none. */
  readonly untried?: string
}

/** It goes away with the test. */
export class Scene implements AsyncDisposable {
  readonly #ends: (() => unknown)[] = []

  /** Closed at the end. */
  own<T extends AsyncDisposable>(part: T): T {
    this.#ends.push(() => part[Symbol.asyncDispose]())
    return part
  }

  /** An etcd that is well: where people meant to go. */
  async home(): Promise<string> {
    return this.own(await startServer()).endpoint
  }

  async dir(): Promise<string> {
    const dir = await mkdtemp(path.join(tmpdir(), 'situation-'))
    this.#ends.push(() => rm(dir, { recursive: true }))
    await chmod(dir, 0o755)
    return dir
  }

  /** A port where each connection is treated like this. */
  async port(onSocket: (socket: net.Socket) => void): Promise<string> {
    return this.listening(net.createServer(onSocket))
  }

  async listening(server: net.Server, at: string | number = 0): Promise<string> {
    const sockets = new Set<net.Socket>()
    server.on('connection', (socket: net.Socket) => {
      sockets.add(socket.on('error', () => {}))
    })
    await new Promise<void>((resolve) => {
      if (typeof at === 'string') server.listen(at, resolve)
      else server.listen(at, '127.0.0.1', resolve)
    })
    this.#ends.push(() => {
      for (const socket of sockets) socket.destroy()
      return new Promise((resolve) => server.close(resolve))
    })
    const address = server.address()
    return address === null || typeof address === 'string' ? '' : `127.0.0.1:${address.port}`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const end of this.#ends.reverse()) await end()
  }
}

export const at = (...endpoints: string[]): readonly string[] => [
  `--endpoints=${endpoints.join(',')}`,
]

export async function pem(...names: string[]): Promise<string> {
  return (await Promise.all(names.map((name) => readFile(tlsFixture(name), 'utf8')))).join('')
}

/** Of a user who may read what all may read. */
const nobodyId = 65_534

/** Runs the tool there; as nobody where the situation is about what one may not. */
export async function runIn(words: readonly string[], scenery: Scenery): Promise<Run> {
  const { flags, isNobody, fill, byHand, untried, ...around } = scenery
  const isRoot = process.geteuid?.() === 0
  if (isNobody && isRoot) process.seteuid?.(nobodyId)
  try {
    return await run([...words, ...flags], { connection: 'real', ...around })
  } finally {
    if (isNobody && isRoot) process.seteuid?.(0)
  }
}
