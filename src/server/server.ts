// `startServer` assembles one member: it creates every component and supplies its dependencies. It
// opens the storage first and the listeners last, and they are closed in reverse order. If a step
// fails, everything that is already open is closed.

import { GeneralError } from '../platform/operating-error.js'
import { hexId } from '../protocol/etcd/ids.js'
import { clusterVersion, etcdVersion } from '../protocol/etcd/version.js'
import { compareVersions } from '../protocol/etcd/version-numbers.js'
import type { Handler, OpenCounts } from '../protocol/grpc/server/server.js'
import { openDataDir } from '../storage/data-dir.js'
import { createTokenProvider } from './auth-tokens.js'
import { ClientPort, type EmbedOptions } from './client-port.js'
import {
  ConfigError,
  initialClusterMembers,
  parseListenAddress,
  type ServerConfig,
} from './config.js'
import { createCorruptionCheckDeps, runInitialCorruptionCheck } from './corruption.js'
import { Member } from './member.js'
import { fetchPeerMembers, joinCluster } from './membership/join.js'
import { registerPeerMetrics } from './metrics/peers.js'
import { MetricsRegistry } from './metrics/registry.js'
import { createTimedWal } from './metrics/timed-wal.js'
import type { Network } from './network.js'
import { HttpTransport } from './peer/http-transport.js'
import { PeerTraffic } from './peer/traffic.js'
import type { PeerTransport } from './peer/transport.js'
import type { Platform } from './platform.js'
import {
  bootstrapInMemory,
  createEmptyState,
  type RecoveredMember,
  recoverMember,
} from './recovery/recover.js'
import { defragmentAtStart } from './recovery/state-files.js'
import type { ServiceDeps } from './rpc/service-deps.js'
import { loadClientTls, loadPeerTls, type PortTls } from './tls/port.js'

export interface Server {
  /** The client URLs that the server listens on, each with its actual port. */
  readonly endpoints: readonly string[]
  readonly memberId: bigint
  readonly clusterId: bigint
  /** Resolves with the error if the member fails. The owner must then call `close`. */
  readonly failed: Promise<Error>
  /** The dependencies of the RPC services, for a program that embeds the server. */
  readonly service: ServiceDeps
  /** The RPC handlers, by the full method path that clients call. */
  readonly methods: ReadonlyMap<string, Handler>
  /** The transport to the other members. Undefined for a member without a peer network. */
  readonly peers: PeerTransport | undefined
  /** The counts of what clients currently have open on the gRPC ports. */
  readonly open: OpenCounts
  /** Closes every client connection abruptly. The server keeps running. */
  dropConnections(): void
  /** Stops serving, writes a checkpoint, and releases the data directory. */
  close(): Promise<void>
  /**
   * Stops as if the process had been killed: neither peers nor clients are notified, and no
   * checkpoint is written.
   */
  kill(): Promise<void>
}

/**
 * Starts one member, and resolves when it is serving clients.
 * @throws ConfigError, DataDirError, CorruptionError; an error if a listener or the initial
 * corruption check fails, or if the startup is aborted
 */
export async function startServer(
  config: ServerConfig,
  platform: Platform,
  options: EmbedOptions = {},
): Promise<Server> {
  const closers: (() => Promise<void>)[] = []
  const track = <T extends { close(): Promise<void> }>(resource: T): T => {
    closers.push(() => resource.close())
    return resource
  }
  const close = async () => {
    for (const closeResource of closers.splice(0).reverse()) await closeResource()
  }
  try {
    const metrics = new MetricsRegistry()
    const peerPortTls = await loadPeerTls(config, platform)
    const recovered = await recoverOrBootstrap(config, platform, peerPortTls, track)
    track(recovered.wal)
    checkLearners(recovered)
    checkVersion(recovered)
    recovered.wal = createTimedWal(recovered.wal, metrics, platform)
    const { isBackground = false } = options
    const network = createPeerNetwork(config, recovered, platform, {
      identity: peerPortTls,
      isBackground,
      metrics,
    })
    const member = track(new Member(config, recovered, platform, network))
    await listenForPeers(config, member.transport, peerPortTls)
    const port = track(new ClientPort(member.service, metrics, options))
    port.holdConnectionsUntil(member.ready)
    const endpoints = await port.listen(options.tls ?? (await loadClientTls(config, platform)))
    if (config.initialCorruptCheck)
      await runInitialCorruptionCheck(createCorruptionCheckDeps(member.service))
    member.start(advertisedClientUrls(config, endpoints))
    await waitUntilReady(member, options.signal)
    const { memberId, clusterId } = recovered
    const { service, failed } = member
    const { methods } = port
    const dropConnections = () => port.dropConnections()
    platform.log.info('ready to serve client requests', {
      'etcd-version': etcdVersion,
      'local-member-id': hexId(memberId),
      'cluster-id': hexId(clusterId),
      'client-urls': endpoints,
    })
    port.logAddresses()
    const kill = async () => {
      member.abandon()
      dropConnections()
      await close()
    }
    const { transport: peers } = member
    const parts = { service, methods, peers, dropConnections }
    const ids = { memberId, clusterId }
    return {
      endpoints,
      failed,
      ...ids,
      ...parts,
      close,
      kill,
      get open() {
        return port.open
      },
    }
  } catch (error) {
    await close()
    throw error
  }
}

/**
 * Waits until the member is ready.
 * @throws the member's error if it fails first, or an error whose cause is the reason of the
 * aborted `signal`
 */
async function waitUntilReady({ ready, failed }: Member, signal?: AbortSignal): Promise<void> {
  const aborted = new Promise<Error>((resolve) => {
    const onAbort = () =>
      resolve(new GeneralError('server startup was aborted', { cause: signal?.reason }))
    if (signal?.aborted) onAbort()
    else signal?.addEventListener('abort', onAbort, { once: true })
  })
  await Promise.race([
    ready,
    Promise.race([failed, aborted]).then((error) => Promise.reject(error)),
  ])
}

async function recoverOrBootstrap(
  config: ServerConfig,
  platform: Platform,
  peerPortTls: PortTls | undefined,
  track: <T extends { close(): Promise<void> }>(resource: T) => T,
): Promise<RecoveredMember> {
  const { files, log } = platform
  const tokens = await createTokenProvider(config, platform)
  const newState = (clusterId: bigint) =>
    createEmptyState(config, clusterId, { ...platform, tokens })
  if (config.dataDir === undefined) return bootstrapInMemory(config, newState)
  const { walDir = `${config.dataDir}/member/wal` } = config
  // Validate the initial cluster of a new member before anything is written. Once a WAL exists, the
  // membership is recovered from disk instead.
  if (!(await files.exists(walDir))) initialClusterMembers(config)
  const dataDir = track(await openDataDir(config.dataDir, { files, log, walDir }))
  const join = (joinConfig: ServerConfig) => joinCluster(joinConfig, peerPortTls?.dial)
  const recovered = await recoverMember(config, dataDir, newState, { log, join })
  const guarded = { ...platform, files: dataDir.guard.files }
  await defragmentAtStart(config.bootstrapDefragThresholdMegabytes, recovered, guarded)
  return recovered
}

/**
 * Checks that the cluster has no more learners than `--max-learners` allows, because members with
 * different limits would disagree on whether a learner was added.
 * @throws ConfigError
 */
function checkLearners({ state, remotes }: RecoveredMember): void {
  const { learnerCount, learnersMax } = state.membership
  const remoteLearnerCount = remotes.filter(({ isLearner }) => isLearner).length
  if (Math.max(learnerCount, remoteLearnerCount) <= learnersMax) return
  const problem = 'membership: too many learner members in cluster'
  throw new ConfigError(`${problem}: --max-learners is ${learnersMax}`)
}

/**
 * Rejects a cluster version that is newer than this server, because newer members may have written
 * data that it would misread.
 * @throws ConfigError
 */
function checkVersion({ state }: RecoveredMember): void {
  const { agreedVersion } = state.membership
  if (agreedVersion === undefined || compareVersions(agreedVersion, clusterVersion) <= 0) return
  throw new ConfigError(
    'invalid downgrade; server version is lower than determined cluster version: ' +
      `this server is ${clusterVersion} and the cluster is ${agreedVersion}; ` +
      'downgrade the cluster before you start this member',
  )
}

/**
 * Returns the client URLs to advertise: the configured ones, or the actual endpoints if a
 * configured URL has port 0.
 */
function advertisedClientUrls(
  config: ServerConfig,
  endpoints: readonly string[],
): readonly string[] {
  const hasPortZero = config.advertiseClientUrls.some((url) => /:0\/?$/.test(url))
  return hasPortZero ? endpoints : config.advertiseClientUrls
}

/**
 * Creates the peer network. Returns undefined for a member without peer URLs to listen on, and for
 * one without a data directory, which could not receive a snapshot.
 */
function createPeerNetwork(
  config: ServerConfig,
  { memberId, clusterId }: RecoveredMember,
  { clock, log }: Platform,
  {
    identity: peerPortTls,
    isBackground,
    metrics,
  }: { identity: PortTls | undefined; isBackground: boolean; metrics: MetricsRegistry },
): Network | undefined {
  if (config.dataDir === undefined || config.listenPeerUrls.length === 0) return undefined
  const tls = peerPortTls === undefined ? {} : { tls: peerPortTls.dial }
  const traffic = new PeerTraffic()
  registerPeerMetrics(metrics, traffic, memberId)
  return {
    peerRequestOptions: { ...tls, clusterId },
    // Do not send the cluster ID, because a member that lost its data may have been restarted with
    // different flags.
    fetchMembers: ({ peerUrls }) => fetchPeerMembers(peerUrls, tls),
    createTransport: (handlers) =>
      new HttpTransport({
        localId: memberId,
        clusterId,
        peerUrls: config.initialAdvertisePeerUrls,
        electionTimeoutMs: config.electionTimeoutMs,
        isBackground,
        ...tls,
        clock,
        log,
        traffic,
        handlers,
      }),
  }
}

async function listenForPeers(
  { listenPeerUrls }: ServerConfig,
  transport: PeerTransport | undefined,
  peerPortTls: PortTls | undefined,
): Promise<void> {
  for (const url of listenPeerUrls) {
    const { at, isTls } = parseListenAddress(url)
    if (isTls && peerPortTls === undefined) {
      const flags = '--peer-cert-file and --peer-key-file, or --peer-auto-tls'
      throw new ConfigError(`--listen-peer-urls: TLS needs ${flags}: ${url}`)
    }
    await transport?.listen(isTls && peerPortTls ? { ...at, tls: peerPortTls.listen } : at)
  }
}
