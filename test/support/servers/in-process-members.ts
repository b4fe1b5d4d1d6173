// This module runs the members of one cluster inside the test process, on real ports and files.
// Each member is configured, started and killed individually.
import assert from 'node:assert'
import { systemFiles } from '../../../src/platform/files/files.js'
import { silentLog } from '../../../src/platform/log.js'
import { systemRandom } from '../../../src/platform/random.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { resolveServerConfig, type ServerConfig } from '../../../src/server/config.js'
import { type Server, startServer } from '../../../src/server/server.js'
import { temporaryDir } from '../disks/temporary-dir.js'
import { freePorts } from '../network/free-ports.js'

export interface InProcessMembers extends AsyncDisposable {
  /** Returns the data directory of the member with this zero-based index. */
  dirOf(at: number): string
  /** Starts a member and resolves when it serves clients. */
  start(at: number, config?: Partial<ServerConfig>): Promise<Server>
  /** Kills the given servers, or all running ones if none is given. */
  kill(...servers: Server[]): Promise<void>
}

export async function createInProcessMembers(count: number): Promise<InProcessMembers> {
  const { dir, removeDir } = temporaryDir('members-')
  const urls = (await freePorts(2 * count)).map((port) => `http://127.0.0.1:${port}`)
  const peerUrls = urls.slice(0, count)
  const initialCluster = peerUrls.map((url, at) => `m${at}=${url}`).join()
  const running = new Set<Server>()
  const platform = { files: systemFiles, clock: systemClock, random: systemRandom, log: silentLog }
  const dirOf = (at: number) => `${dir}/m${at}`
  const kill = async (...servers: Server[]) => {
    const killed = servers.length > 0 ? servers : [...running]
    for (const server of killed) running.delete(server)
    await Promise.all(killed.map((server) => server.kill()))
  }
  return {
    dirOf,
    async start(at, config = {}) {
      const memberPeerUrls = peerUrls.slice(at, at + 1)
      const memberConfig = resolveServerConfig({
        name: `m${at}`,
        dataDir: dirOf(at),
        initialCluster,
        unsafeNoFsync: true,
        listenPeerUrls: memberPeerUrls,
        initialAdvertisePeerUrls: memberPeerUrls,
        listenClientUrls: urls.slice(count + at, count + at + 1),
        heartbeatIntervalMs: 50,
        electionTimeoutMs: 500,
        ...config,
      })
      const server = await startServer(memberConfig, platform)
      running.add(server)
      return server
    },
    kill,
    async [Symbol.asyncDispose]() {
      await kill()
      await removeDir()
    },
  }
}

/** Loses the Raft messages that one member sends to another, until `heal` is called. */
export function dropMessages({ peers }: Server, { memberId }: Server): { heal(): void } {
  assert(peers !== undefined)
  const send = peers.send.bind(peers)
  peers.send = (messages) => send(messages.filter(({ to }) => to !== memberId))
  return {
    heal() {
      peers.send = send
    },
  }
}
