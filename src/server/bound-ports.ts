// This module binds all ports of a member. `ClientPort` and the peer transport serve them later.
import { errorMessage } from '../platform/error-message.js'
import type { Log } from '../platform/log.js'
import type { Clock } from '../platform/time/clock.js'
import { Listener, type ListenTarget } from '../protocol/grpc/server/listener.js'
import type { ServerTls } from '../protocol/grpc/server/server.js'
import { ConfigError, type ListenAddress, parseListenAddress, type ServerConfig } from './config.js'

const clientTlsRequirement = 'TLS needs --cert-file and --key-file, or --auto-tls'

const portKinds = {
  peer: {
    flag: '--listen-peer-urls',
    tlsRequirement: 'TLS needs --peer-cert-file and --peer-key-file, or --peer-auto-tls',
  },
  client: { flag: '--listen-client-urls', tlsRequirement: clientTlsRequirement },
  http: { flag: '--listen-client-http-urls', tlsRequirement: clientTlsRequirement },
  metrics: {
    flag: '--listen-metrics-urls',
    // The text begins with etcd's.
    tlsRequirement:
      'client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url, ' +
      'or --auto-tls',
  },
} as const

type PortKind = keyof typeof portKinds

export interface BoundPort extends AddressGroup {
  readonly flag: string
  readonly listener: Listener
}

export interface BoundPorts extends Readonly<Record<PortKind, readonly BoundPort[]>> {
  close(): Promise<void>
}

interface BindOptions {
  clientTls: ServerTls | undefined
  peerTls: ServerTls | undefined
  /** If true, the ports do not keep the process alive. */
  isBackground: boolean
  clock: Clock
  log: Log
}

/**
 * Binds every port, or none.
 * @throws ConfigError
 */
export async function bindPorts(config: ServerConfig, options: BindOptions): Promise<BoundPorts> {
  const { listenClientUrls, listenClientHttpUrls } = config
  const sharedUrl = listenClientUrls.find((url) => listenClientHttpUrls.includes(url))
  if (sharedUrl !== undefined) {
    const flags = '--listen-client-urls and --listen-client-http-urls'
    throw new ConfigError(`cannot bind both ${flags} on the same url ${sharedUrl}`)
  }
  const ports: Record<PortKind, BoundPort[]> = { peer: [], client: [], http: [], metrics: [] }
  async function bind(kind: PortKind, urls: readonly string[]): Promise<void> {
    for (const address of groupByAddress(urls))
      ports[kind].push(await bindPort(kind, address, options))
  }
  async function close(): Promise<void> {
    for (const { listener } of Object.values(ports).flat()) listener.stop()
  }
  try {
    // A member without a data directory has no peers, because it could not receive a snapshot.
    if (config.dataDir !== undefined) await bind('peer', config.listenPeerUrls)
    await bind('client', listenClientUrls)
    await bind('http', listenClientHttpUrls)
    await bind('metrics', config.listenMetricsUrls)
  } catch (error) {
    await close()
    throw error
  }
  return { ...ports, close }
}

async function bindPort(
  kind: PortKind,
  address: AddressGroup,
  { clientTls, peerTls, isBackground, clock, log }: BindOptions,
): Promise<BoundPort> {
  const { flag } = portKinds[kind]
  const target = toListenTarget(kind, address, kind === 'peer' ? peerTls : clientTls)
  const options = { clock, log, isForMembers: kind === 'peer', servesHttp2: kind === 'client' }
  const listener = await Listener.open(target, options).catch((error: unknown) => {
    throw new ConfigError(`${flag}: ${errorMessage(error)}`, { cause: error })
  })
  if (isBackground) listener.unref()
  return { ...address, flag, listener }
}

function toListenTarget(
  kind: PortKind,
  { at, urls, isTls, isPlain }: AddressGroup,
  tls: ServerTls | undefined,
): ListenTarget {
  if (!isTls) return at
  const { flag, tlsRequirement } = portKinds[kind]
  const url = urls.find((each) => parseListenAddress(each).isTls)
  if (tls === undefined) throw new ConfigError(`${flag}: ${tlsRequirement}: ${url}`)
  // Only certificates authenticate members, so a plaintext connection would bypass that check.
  if (isPlain && kind === 'peer')
    throw new ConfigError(`${flag}: a URL without TLS has the same address as ${url}`)
  return { ...at, tls, allowsPlaintext: isPlain }
}

/** Returns the client URLs, with the bound port in place of port 0. */
export const clientEndpoints = ({ client }: BoundPorts): string[] =>
  client.flatMap(({ urls, listener }) =>
    urls.map((url) => url.replace(/:0\/?$/, `:${listener.port}`)),
  )

/** Logs the lines that etcd logs at the end of its startup, because start scripts wait for them. */
export function logClientAddresses({ client, http }: BoundPorts, log: Log): void {
  function logAddress({ at, listener, isPlain, isTls }: BoundPort, traffic: string): void {
    const fields = { traffic, address: 'path' in at ? at.path : `${at.host}:${listener.port}` }
    if (isPlain)
      log.info('serving client traffic insecurely; this is strongly discouraged!', fields)
    if (isTls) log.info('serving client traffic securely', fields)
  }
  for (const port of client) logAddress(port, http.length > 0 ? 'grpc' : 'grpc+http')
  for (const port of http) logAddress(port, 'http')
}

/**
 * A listen address together with the URLs that share it. An http and an https URL may share a port.
 */
interface AddressGroup {
  at: ListenAddress['at']
  urls: readonly string[]
  isTls: boolean
  isPlain: boolean
}

function groupByAddress(urls: readonly string[]): AddressGroup[] {
  const groups = new Map<string, AddressGroup>()
  for (const url of urls) {
    const { at, isTls } = parseListenAddress(url)
    // Each URL with port 0 gets a port of its own.
    const key = 'port' in at && at.port === 0 ? `${groups.size}` : JSON.stringify(at)
    const existing = groups.get(key)
    groups.set(key, {
      at,
      urls: [...(existing?.urls ?? []), url],
      isTls: isTls || existing?.isTls === true,
      isPlain: !isTls || existing?.isPlain === true,
    })
  }
  return [...groups.values()]
}
