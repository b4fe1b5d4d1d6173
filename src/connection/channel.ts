// channel.ts: from the settings of a connection to its channel: endpoints, TLS files, limits.
import {
  type Channel,
  type Judge,
  openChannel,
  type TlsOptions,
} from '../protocol/grpc/client/channel.js'
import type { ConnectOptions, ConnectParts, TlsSettings } from './connection.js'
import { isTlsSet, parseEndpoints } from './endpoints.js'
import { ConnectionError } from './errors.js'

export interface OpenedChannel {
  channel: Channel | undefined
  problems: readonly string[]
  endpointCount: number
}

const sendMaxBytesDefault = 2 * 1024 * 1024
const receiveMaxBytesDefault = 2 ** 31 - 1

/** Servers take more frequent pings for an attack; Go's transport raises shorter times, too. */
const keepaliveTimeMsMin = 10_000

export async function channelOf(
  options: ConnectOptions,
  parts: ConnectParts,
): Promise<OpenedChannel> {
  const { tls, maxSendBytes, maxReceiveBytes, keepaliveTimeMs, keepaliveTimeoutMs } = options
  const { clock, random, lookup } = parts
  const { addresses, secure, problems } = parseEndpoints(options.endpoints, tls)
  // The files are read even for an http:// endpoint, because a bad file is a mistake either way.
  const files = await readFiles(tls)
  const sendMaxBytes = maxSendBytes || sendMaxBytesDefault
  const receiveMaxBytes = maxReceiveBytes || receiveMaxBytesDefault
  if (maxSendBytes > 0 && maxReceiveBytes > 0 && sendMaxBytes > receiveMaxBytes) {
    const sent = `send limit (${sendMaxBytes} bytes)`
    throw new ConnectionError(
      `gRPC message recv limit (${receiveMaxBytes} bytes) must be greater than ${sent}`,
    )
  }
  const found = { problems, endpointCount: addresses.length }
  if (addresses.length === 0) return { channel: undefined, ...found }

  const trusted = secure ? await trusting(files, parts) : undefined
  const channel = openChannel({
    addresses,
    isSpread: options.isSpread === true,
    ...(trusted && { tls: trusted }),
    renewedTls: trusted && parts.renewingTls?.(tls, trusted),
    ...{ sendMaxBytes, receiveMaxBytes, keepaliveTimeoutMs, clock, random, lookup },
    keepaliveTimeMs: keepaliveTimeMs > 0 ? Math.max(keepaliveTimeMs, keepaliveTimeMsMin) : 0,
    ...(options.givesUp && { judge: judgeFor(trusted, parts) }),
  })
  return { channel: parts.through?.(channel) ?? channel, ...found }
}

const readFiles = async (tls: TlsSettings): Promise<TlsOptions> =>
  isTlsSet(tls) ? (await import('./tls.js')).readTls(tls) : {}

const judgeFor =
  (tls: TlsOptions | undefined, { clock, lookup }: ConnectParts): Judge =>
  async (failures) =>
    (await import('./diagnosis/evidence.js')).judged(failures, { tls, clock, lookup })

const trusting = async (files: TlsOptions, { env = {} }: ConnectParts): Promise<TlsOptions> =>
  (await import('./tls.js')).withAuthorities(files, env)
