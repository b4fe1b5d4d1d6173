// `startServer` assembles one member: it creates every component and supplies its dependencies.
// They are closed in reverse order. If a step fails, everything that is already open is closed.

import { hexId } from '../protocol/etcd/ids.js'
import { etcdVersion } from '../protocol/etcd/version.js'
import type { Handler, OpenCounts } from '../protocol/grpc/server/server.js'
import { clientEndpoints, logClientAddresses } from './bound-ports.js'
import { ClientPort, type EmbedOptions } from './client-port.js'
import type { ServerConfig } from './config.js'
import { createCorruptionCheckDeps, runInitialCorruptionCheck } from './corruption.js'
import { Member } from './member.js'
import { fetchPeerMembers } from './membership/join.js'
import { registerPeerMetrics } from './metrics/peers.js'
import { MetricsRegistry } from './metrics/registry.js'
import { createTimedWal } from './metrics/timed-wal.js'
import type { Network } from './network.js'
import { HttpTransport } from './peer/http-transport.js'
import { PeerTraffic } from './peer/traffic.js'
import type { PeerTransport } from './peer/transport.js'
import type { Platform } from './platform.js'
import type { RecoveredMember } from './recovery/recover.js'
import type { ServiceDeps } from './rpc/service-deps.js'
import { prepareMember, startAbortedError } from './start-steps.js'
import type { PortTls } from './tls/port.js'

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
    const { recovered, ports, peerTls } = await prepareMember({ config, platform, options, track })
    const metrics = new MetricsRegistry()
    recovered.wal = createTimedWal(recovered.wal, metrics, platform)
    const { isBackground = false } = options
    const network =
      ports.peer.length === 0
        ? undefined
        : createPeerNetwork(config, recovered, platform, { peerTls, isBackground, metrics })
    const member = track(new Member(config, recovered, platform, network))
    for (const { listener } of ports.peer) member.transport?.serve(listener)
    const port = track(new ClientPort(member.service, metrics, options))
    port.holdConnectionsUntil(member.ready)
    port.serve(ports)
    const endpoints = clientEndpoints(ports)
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
    logClientAddresses(ports, platform.log)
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
    const onAbort = () => resolve(startAbortedError(signal))
    if (signal?.aborted) onAbort()
    else signal?.addEventListener('abort', onAbort, { once: true })
  })
  await Promise.race([
    ready,
    Promise.race([failed, aborted]).then((error) => Promise.reject(error)),
  ])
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

function createPeerNetwork(
  config: ServerConfig,
  { memberId, clusterId }: RecoveredMember,
  { clock, log }: Platform,
  {
    peerTls,
    isBackground,
    metrics,
  }: { peerTls: PortTls | undefined; isBackground: boolean; metrics: MetricsRegistry },
): Network {
  const tls = peerTls === undefined ? {} : { tls: peerTls.dial }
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
