// This module creates the gRPC channel of a connection from its options: endpoints, TLS files and
// limits.
import { probePath } from '../../protocol/etcd/probe-path.js'
import {
  type Channel,
  type DialDiagnoser,
  openChannel,
  type TlsOptions,
} from '../../protocol/grpc/client/channel.js'
import { adaptChannel } from '../abilities.js'
import type { ConnectDeps, ConnectOptions, TlsSettings } from '../connection.js'
import { resolveMaxSendBytes } from '../contracts/send-limit.js'
import type { DiagnoseDeps } from '../diagnosis/probe.js'
import { isTlsSet, parseEndpoints } from '../endpoints.js'
import { ConnectionError } from '../errors.js'
import type { KnownServer } from '../kine/known-server.js'
import { probes } from './probes.js'

/**
 * The channel, or undefined if no endpoint is valid. `problems` describes the invalid endpoints.
 */
export interface OpenedChannel {
  channel: Channel | undefined
  server?: KnownServer
  problems: readonly string[]
  endpointCount: number
  isSecure: boolean
  getStreamLimit(): number | undefined
}

const defaultMaxReceiveBytes = 2 ** 31 - 1

/**
 * The shortest interval between keepalive pings, because servers treat more frequent pings as
 * abuse. Go's transport enforces the same minimum.
 */
const minKeepaliveTimeMs = 10_000

export async function createChannel(
  options: ConnectOptions,
  deps: ConnectDeps,
): Promise<OpenedChannel> {
  const { tls, maxSendBytes, maxReceiveBytes, keepaliveTimeMs, keepaliveTimeoutMs } = options
  const { clock, random, lookup } = deps
  const { addresses, secure, problems } = parseEndpoints(options.endpoints, tls)
  // The TLS files are read even for an http:// endpoint, so that a bad file is reported either way.
  const files = await readTlsFiles(tls)
  const sendMaxBytes = resolveMaxSendBytes(maxSendBytes)
  const receiveMaxBytes = maxReceiveBytes > 0 ? maxReceiveBytes : defaultMaxReceiveBytes
  if (maxSendBytes > 0 && maxReceiveBytes > 0 && sendMaxBytes > receiveMaxBytes) {
    const sendLimitText = `send limit (${sendMaxBytes} bytes)`
    throw new ConnectionError(
      `gRPC message recv limit (${receiveMaxBytes} bytes) must be greater than ${sendLimitText}`,
    )
  }
  const endpointInfo = { problems, endpointCount: addresses.length, isSecure: secure }
  if (addresses.length === 0)
    return { channel: undefined, ...endpointInfo, getStreamLimit: () => undefined }

  const tlsOptions = secure ? await addSystemAuthorities(files, deps) : undefined
  const route = options.proxy
    ? (await import('../proxy/tunnel.js')).routeThrough(options.proxy, { lookup })
    : { lookup }
  const channel = openChannel({
    addresses,
    isSpread: options.isSpread === true,
    isPinned: options.isPinned,
    probePath,
    probes,
    authority: secure && !tls.isServerNameDiscovered ? tls.serverName : undefined,
    ...(tlsOptions && { tls: tlsOptions }),
    ...(tlsOptions && (await import('../tls.js')).createTlsReloader(tls, tlsOptions)),
    sendMaxBytes,
    receiveMaxBytes,
    keepaliveTimeoutMs,
    clock,
    random,
    ...route,
    keepaliveTimeMs: keepaliveTimeMs > 0 ? Math.max(keepaliveTimeMs, minKeepaliveTimeMs) : 0,
    ...(options.givesUp && { diagnose: createDialDiagnoser({ tls: tlsOptions, clock, ...route }) }),
  })
  const getStreamLimit = () => channel.streamLimit
  const server = { channel: deps.wrapChannel?.(channel) ?? channel, endpoints: options.endpoints }
  return { channel: adaptChannel(server), server, ...endpointInfo, getStreamLimit }
}

const readTlsFiles = async (tls: TlsSettings): Promise<TlsOptions> =>
  isTlsSet(tls) ? (await import('../tls.js')).readTlsOptions(tls) : {}

const createDialDiagnoser =
  (deps: DiagnoseDeps): DialDiagnoser =>
  async (failures) =>
    (await import('../diagnosis/diagnose-failure.js')).classifyDialFailures(failures, deps)

const addSystemAuthorities = async (
  files: TlsOptions,
  { env = {} }: ConnectDeps,
): Promise<TlsOptions> => (await import('../tls.js')).withAuthorities(files, env)
