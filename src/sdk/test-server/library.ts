// This module is the entry point of the test server, an etcd-compatible server that runs inside a
// program, usually a test file. One call starts it on a free port, with nothing to download and
// nothing on disk.
//
//     await using server = await startServer()
//     const client = await server.client()      // or any client, with server.endpoint
//     await client.put('a').value('1')
//     await server.clock.advance('30s')         // leases expire now
//     await server.reset()                      // the store is empty again
//
// The server runs in this process on its own timers, and does not keep the process alive. A server
// that was not stopped is reported when the process exits.

import { absolutePath } from '../../platform/files/absolute-path.js'
import { systemFiles } from '../../platform/files/files.js'
import { requireLocalPaths } from '../../platform/files/url-scheme.js'
import { createLineLog, silentLog } from '../../platform/log.js'
import { systemEnvironment } from '../../platform/process/environment.js'
import { systemRandom } from '../../platform/random.js'
import { type Clock, systemClock } from '../../platform/time/clock.js'
import { toMilliseconds } from '../../protocol/etcd/duration.js'
import type { ServerTls } from '../../protocol/grpc/server/server.js'
import { resolveServerConfig, type ServerConfig } from '../../server/config.js'
import { startServer as startMember } from '../../server/server.js'
import { createSelfSignedCertificate } from '../../server/tls/self-signed.js'
import { AdvancingClock } from './clock.js'
import { enableRootAuth, expireLeases, resetInMemory, resetOnDisk } from './control.js'
import { FaultInjector } from './faults.js'
import type { FileLoader } from './load-files.js'
import { type RunningServer, ServerHandle, type StartOptions } from './running-server.js'
import { registerRunning, startedBy } from './shutdown.js'
import { startInThread } from './thread.js'

export {
  type ClusterMember,
  type ClusterOptions,
  type RunningCluster,
  startCluster,
} from './cluster.js'
export type { Failure, Faults } from './faults.js'
export type { KeysInput, LoadOptions, RunningServer, StartOptions } from './running-server.js'
export { type ShareOptions, shareServer } from './thread.js'

/**
 * Starts a server and resolves when it is serving.
 * @throws ConfigError, the error from listening on the port, or the problem with a file of `load`
 */
export async function startServer(options: StartOptions = {}): Promise<RunningServer> {
  const caller = startedBy()
  if (typeof options.storage === 'object') requireLocalPaths(options.storage.dir)
  const server = options.thread ? await startInThread(options) : await startInCurrentThread(options)
  registerRunning(server, { port: server.port, startedBy: caller })
  return server
}

async function startInCurrentThread(options: StartOptions): Promise<RunningServer> {
  const loader = await openFileLoader(options)
  const clock = new AdvancingClock(options.clock ?? systemClock)
  const faults = new FaultInjector(systemClock)
  const tls = createTls(options)
  const server = await startMember(createConfig(options), createPlatform(options, clock), {
    wrap: faults.wrap,
    networkClock: systemClock,
    stopGraceMs: 0,
    isBackground: true,
    ...(tls && { tls }),
  })
  faults.setDropConnections(server.dropConnections)
  if (options.auth !== undefined) await enableRootAuth(server.methods, options.auth.rootPassword)
  const endpoint = server.endpoints[0] ?? ''
  const target = { endpoints: [endpoint], tls }
  await loader?.loadAll(target).catch(async (error: unknown) => {
    await server.close()
    throw error
  })
  const rootPassword = loader?.rootPassword
  const { service } = server
  const initialAuthRecords = service.auth.records()
  return new ServerHandle({
    endpoint,
    ca: selfSignedCa(options, tls),
    auth: rootPassword === undefined ? options.auth : { rootPassword },
    faults,
    clock: {
      now: () => clock.now(),
      async advance(duration) {
        clock.shift(toMilliseconds(duration))
        await expireLeases(service)
        clock.runDueTimers()
      },
    },
    async reset() {
      faults.clear()
      await (service.config.dataDir === undefined
        ? resetInMemory(service, initialAuthRecords)
        : resetOnDisk(service))
      await loader?.loadKeys(target)
    },
    async stopServer() {
      faults.clear()
      await server.close()
    },
  })
}

async function openFileLoader({ load, auth }: StartOptions): Promise<FileLoader | undefined> {
  if (load === undefined) return undefined
  const { readFiles } = await import('./load-files.js')
  // Node adds the label itself.
  const warn = (line: string): void => process.emitWarning(line.replace(/^Warning: /, '').trimEnd())
  const deps = { env: systemEnvironment, files: systemFiles, warn }
  return readFiles({ ...load, rootPassword: auth?.rootPassword }, deps)
}

function createConfig(options: StartOptions): ServerConfig {
  const { port = 0, host = '127.0.0.1', storage = 'memory', tls, cors, limits = {} } = options
  const scheme = tls ? 'https' : 'http'
  const url = `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`
  const { requestBytes, txnOps, quotaBytes } = limits
  const config = resolveServerConfig({
    // Use a low bcrypt cost, because tests wait for password hashing and have no attackers to
    // resist.
    bcryptCost: 4,
    ...options.config,
    // A test may change the working directory while the server runs.
    dataDir: storage === 'memory' ? undefined : absolutePath(storage.dir),
    listenClientUrls: [url],
    ...(cors !== undefined && { cors }),
    ...(requestBytes !== undefined && { maxRequestBytes: requestBytes }),
    ...(txnOps !== undefined && { maxTxnOps: txnOps }),
    ...(quotaBytes !== undefined && { quotaBackendBytes: quotaBytes }),
  })
  // Never listen for peers, so that other cluster members on this machine cannot reach the server.
  return { ...config, listenPeerUrls: [] }
}

function createPlatform({ log }: StartOptions, clock: Clock) {
  const logger =
    log === undefined ? silentLog : createLineLog(log.level, log.write, systemClock.wall)
  return { files: systemFiles, random: systemRandom, clock, log: logger }
}

function createTls({ tls, host = '127.0.0.1' }: StartOptions): ServerTls | undefined {
  if (tls === undefined || tls === false) return undefined
  if (tls !== true) return tls
  const serial = systemRandom.bytes(15)
  return createSelfSignedCertificate([...new Set(['localhost', host])], {
    nowMs: systemClock.wall(),
    serial,
  })
}

const selfSignedCa = (
  { tls }: StartOptions,
  serverTls: ServerTls | undefined,
): string | undefined => (tls === true ? serverTls?.cert.toString() : undefined)
