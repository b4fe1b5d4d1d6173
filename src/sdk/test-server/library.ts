// library.ts: a server inside a program, most often inside a test file: one call starts it on a
// free port, with nothing to download and nothing on disk.
//
//     await using server = await startServer()
//     const client = await server.client()      // or any client, with server.endpoint
//     await client.put('a').value('1')
//     await server.clock.advance('30s')         // leases run out now
//     await server.reset()                      // an empty store again
//
// It runs in this process, on its own timers, and does not keep the process alive. One that was not
// stopped is named when the process ends.

import { type Clock, systemClock } from '../../platform/clock.js'
import { systemFiles } from '../../platform/files.js'
import { lineLog, silentLog } from '../../platform/log.js'
import { systemRandom } from '../../platform/random.js'
import { millisecondsOf } from '../../protocol/etcd/duration.js'
import type { ServerTls } from '../../protocol/grpc/server/server.js'
import { type ServerConfig, serverConfig } from '../../server/config.js'
import { startServer as startMember } from '../../server/server.js'
import { selfSigned } from '../../server/tls/self-signed.js'
import { AdvancingClock } from './clock.js'
import { addRoot, expireLeases, resetInMemory, resetOnDisk } from './control.js'
import { noteRunning, startedBy } from './ending.js'
import { LibraryFaults } from './faults.js'
import { Running, type RunningServer, type StartOptions } from './running-server.js'
import { startInThread } from './thread.js'

export {
  type ClusterMember,
  type ClusterOptions,
  type RunningCluster,
  startCluster,
} from './cluster.js'
export type { Failure, Faults } from './faults.js'
export type { RunningServer, StartOptions } from './running-server.js'
export { type ShareOptions, shareServer } from './thread.js'

/** Starts a server; it serves when this resolves. @throws ConfigError, and what listening throws */
export async function startServer(options: StartOptions = {}): Promise<RunningServer> {
  const by = startedBy()
  const running = options.thread ? await startInThread(options) : await startHere(options)
  noteRunning(running, { port: running.port, startedBy: by })
  return running
}

async function startHere(options: StartOptions): Promise<RunningServer> {
  const clock = new AdvancingClock(options.clock ?? systemClock)
  const faults = new LibraryFaults(systemClock)
  const tls = tlsOf(options)
  const server = await startMember(configOf(options), platformOf(options, clock), {
    wrap: faults.wrap,
    networkClock: systemClock,
    stopGraceMs: 0,
    isBackground: true,
    ...(tls && { tls }),
  })
  faults.onDrop(server.dropConnections)
  const { auth } = options
  if (auth !== undefined) await addRoot(server.methods, auth.rootPassword)
  const { service } = server
  const firstUsers = service.auth.records()
  return new Running({
    ...{ endpoint: server.endpoints[0] ?? '', ca: ownCa(options, tls), auth, faults },
    clock: {
      now: () => clock.now(),
      async advance(duration) {
        clock.shift(millisecondsOf(duration))
        await expireLeases(service)
        clock.runDue()
      },
    },
    async reset() {
      faults.clear()
      await (service.config.dataDir === undefined
        ? resetInMemory(service, firstUsers)
        : resetOnDisk(service))
    },
    async end() {
      faults.clear()
      await server.close()
    },
  })
}

function configOf(options: StartOptions): ServerConfig {
  const { port = 0, host = '127.0.0.1', storage = 'memory', tls, limits = {} } = options
  const scheme = tls ? 'https' : 'http'
  const url = `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`
  const { requestBytes, txnOps, quotaBytes } = limits
  const config = serverConfig({
    // The tests of its users wait for passwords to be hashed, and nobody attacks them.
    bcryptCost: 4,
    ...options.config,
    dataDir: storage === 'memory' ? undefined : storage.dir,
    listenClientUrls: [url],
    ...(requestBytes !== undefined && { maxRequestBytes: requestBytes }),
    ...(txnOps !== undefined && { maxTxnOps: txnOps }),
    ...(quotaBytes !== undefined && { quotaBackendBytes: quotaBytes }),
  })
  // It stays alone, whatever else on this machine may be a member of something.
  return { ...config, listenPeerUrls: [] }
}

function platformOf({ log }: StartOptions, clock: Clock) {
  const lines = log === undefined ? silentLog : lineLog(log.level, log.write, systemClock.wall)
  return { files: systemFiles, random: systemRandom, clock, log: lines }
}

function tlsOf({ tls, host = '127.0.0.1' }: StartOptions): ServerTls | undefined {
  if (tls === undefined || tls === false) return undefined
  if (tls !== true) return tls
  const serial = systemRandom.bytes(15)
  return selfSigned([...new Set(['localhost', host])], { nowMs: systemClock.wall(), serial })
}

const ownCa = ({ tls }: StartOptions, made: ServerTls | undefined): string | undefined =>
  tls === true ? made?.cert.toString() : undefined
