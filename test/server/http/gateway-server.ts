// Starts the server for the tests of the gateway. They depend on the runtime's HTTP server, so they
// use the executable if TSCTL_BINARY names one. Otherwise the server runs in this process.
import type { ServerConfig } from '../../../src/server/config.js'
import { binary } from '../../support/programs/program.js'
import { eventually } from '../../support/servers/cluster.js'
import { type EmbeddedServer, startEmbedded } from '../../support/servers/embedded.js'
import { startServerProcess } from '../../support/servers/server-process.js'

export type GatewayServer = AsyncDisposable &
  Pick<EmbeddedServer, 'endpoint' | 'port' | 'log' | 'stop'>

/** Each field of `config` must have the name of its flag. */
export async function startGateway(config: Partial<ServerConfig> = {}): Promise<GatewayServer> {
  // Only a server with a data directory listens for peers.
  const storage = config.listenPeerUrls === undefined ? 'memory' : 'disk'
  if (binary === undefined) return startEmbedded({ storage, config })
  const flags = Object.entries({ bcryptCost: 4, ...config }).map(
    ([name, value]) => `--${name.replace(/[A-Z]/g, '-$&').toLowerCase()}=${value}`,
  )
  const server = await startServerProcess(flags)
  return {
    ...server,
    stop: async () => void (await server.stop('SIGTERM')),
  }
}

export async function countWatchers({ endpoint }: GatewayServer): Promise<number> {
  const metrics = await (await fetch(`http://${endpoint}/metrics`)).text()
  return Number(/^etcd_debugging_mvcc_watcher_total (\d+)$/m.exec(metrics)?.[1])
}

export const waitForNoWatchers = (server: GatewayServer): Promise<boolean> =>
  eventually('the end of the watch', async () => (await countWatchers(server)) === 0 || undefined)
