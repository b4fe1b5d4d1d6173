// own-members.ts: the members of one cluster in this process, each started, killed and configured
// by itself, on real ports and files.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { systemClock } from '../../src/platform/clock.js'
import { systemFiles } from '../../src/platform/files.js'
import { silentLog } from '../../src/platform/log.js'
import { systemRandom } from '../../src/platform/random.js'
import { type ServerConfig, serverConfig } from '../../src/server/config.js'
import { type Server, startServer } from '../../src/server/server.js'
import { freePorts } from './free-ports.js'

export interface OwnMembers extends AsyncDisposable {
  /** Of a member, counted from zero. */
  dirOf(at: number): string
  /** Resolves when it serves. */
  start(at: number, config?: Partial<ServerConfig>): Promise<Server>
  /** All that run, or these. */
  kill(...servers: Server[]): Promise<void>
}

export async function ownMembers(count: number): Promise<OwnMembers> {
  const dir = await mkdtemp(path.join(tmpdir(), 'members-'))
  const urls = (await freePorts(2 * count)).map((port) => `http://127.0.0.1:${port}`)
  const peerUrls = urls.slice(0, count)
  const initialCluster = peerUrls.map((url, at) => `m${at}=${url}`).join()
  const running = new Set<Server>()
  const machine = { files: systemFiles, clock: systemClock, random: systemRandom, log: silentLog }
  const dirOf = (at: number) => `${dir}/m${at}`
  const kill = async (...servers: Server[]) => {
    const killed = servers.length > 0 ? servers : [...running]
    for (const server of killed) running.delete(server)
    await Promise.all(killed.map((server) => server.kill()))
  }
  return {
    dirOf,
    async start(at, config = {}) {
      const own = peerUrls.slice(at, at + 1)
      const given = serverConfig({
        name: `m${at}`,
        dataDir: dirOf(at),
        initialCluster,
        unsafeNoFsync: true,
        listenPeerUrls: own,
        initialAdvertisePeerUrls: own,
        listenClientUrls: urls.slice(count + at, count + at + 1),
        heartbeatIntervalMs: 50,
        electionTimeoutMs: 500,
        ...config,
      })
      const server = await startServer(given, machine)
      running.add(server)
      return server
    },
    kill,
    async [Symbol.asyncDispose]() {
      await kill()
      await rm(dir, { recursive: true, force: true })
    },
  }
}
