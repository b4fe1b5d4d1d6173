// config.ts: what one member is told when it starts, checked as a whole: what settings.ts has.
// Pure: gives a configuration that can work, or a ConfigError with etcd's text where etcd has one.
import { formatMilliseconds } from '../protocol/etcd/duration.js'
import { type MemberUrl, MemberUrlError, parseMemberUrl } from '../protocol/etcd/member-url.js'
import { InitialClusterError, initialMembers } from '../storage/initial-cluster.js'
import type { MemberRecord } from '../storage/schema.js'
import type { Setting } from './setting.js'
import { defaultConfig, type ServerConfig, settings } from './settings.js'

export type { ServerConfig }

/** A configuration that cannot work. The message is one line for the person who started it. */
export class ConfigError extends Error {
  constructor(message: string, options?: ErrorOptions) {
    super(message, options)
    this.name = 'ConfigError'
  }
}

/** Quota that stands for "not configured": 2 GiB, as in etcd. */
export const defaultQuotaBytes = 2 * 1024 * 1024 * 1024

/** Slack of the gRPC layer on top of maxRequestBytes, so that the server itself refuses. */
export const requestOverheadBytes = 512 * 1024

/**
 * Fills what was not given and checks the whole. What follows from other settings follows them:
 * the data directory from the name, the first cluster from name and peer URLs, advertised client
 * URLs from those listened on.
 * @throws ConfigError
 */
export function serverConfig(overrides: Partial<ServerConfig>): ServerConfig {
  const name = overrides.name ?? defaultConfig.name
  const peerUrls = overrides.initialAdvertisePeerUrls ?? defaultConfig.initialAdvertisePeerUrls
  const config = normalizeConfig({
    ...defaultConfig,
    dataDir: `${name}.etcd`,
    initialCluster: peerUrls.map((url) => `${name}=${url}`).join(','),
    advertiseClientUrls: overrides.listenClientUrls ?? defaultConfig.advertiseClientUrls,
    ...overrides,
  })
  checkTiming(config)
  if (config.leaseCheckpointPersist && !config.leaseCheckpoint) {
    throw new ConfigError(
      'enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint',
    )
  }
  if (config.dataDir === undefined && initialClusterMembers(config).length > 1) {
    throw new ConfigError(
      '--data-dir is empty: such a member keeps nothing on disk, and has to be alone',
    )
  }
  return config
}

/** As etcd: closer together, reports of progress would be most of what a watcher reads. */
const progressIntervalMinMs = 100

/** @throws ConfigError */
function normalizeConfig(rawConfig: ServerConfig): ServerConfig {
  const entries = Object.entries(settings).map(([name, setting]) => {
    const value = rawConfig[name as keyof ServerConfig] // the table's names are those of the type
    if (setting.isZeroDefault && Number(value) <= 0) return [name, setting.value]
    const isUrlList = setting.kind === 'urls' || (name === 'cors' && String(value) !== '*')
    return [name, isUrlList ? normalizeUrls(setting, value as readonly string[]) : value]
  })
  const config: ServerConfig = { ...rawConfig, ...Object.fromEntries(entries) }
  const { watchProgressNotifyIntervalMs: interval, maxRequestBytes } = config
  config.watchProgressNotifyIntervalMs = Math.max(interval, progressIntervalMinMs)
  if (maxRequestBytes <= 0) throw new ConfigError('--max-request-bytes=0 lets no request through')
  return config
}

/** Parts a URL of a listener: a TCP port or a unix socket, plain or with TLS. */
export interface ListenAddress {
  url: string
  isTls: boolean
  at: { host: string; port: number } | { path: string }
}

/** @throws ConfigError on a URL that etcd refuses, and on one that cannot be listened at */
export function parseListenAddress(rawUrl: string): ListenAddress {
  // Copied from a browser a URL ends with a slash, which etcd refuses.
  const url = rawUrl.trim().replace(/^(https?:\/\/[^/]+)\/$/i, '$1')
  const { scheme, host, port } = parseUrl(url)
  const isTls = scheme === 'https' || scheme === 'unixs'
  if (scheme.startsWith('unix')) {
    return { url, isTls, at: { path: url.replace(/^\w+:(\/\/)?/, '') } }
  }
  if (Number(port) > 65_535) throw new ConfigError(`URL has a port above 65535: ${url}`)
  return { url, isTls, at: { host, port: Number(port) } }
}

function parseUrl(url: string): MemberUrl {
  try {
    return parseMemberUrl(url)
  } catch (error) {
    if (!(error instanceof MemberUrlError)) throw error
    throw new ConfigError(error.message, { cause: error })
  }
}

/** The members that a new cluster begins with, by ascending id. @throws ConfigError */
export function initialClusterMembers(config: ServerConfig): MemberRecord[] {
  try {
    return initialMembers({
      name: config.name,
      initialCluster: config.initialCluster,
      initialClusterToken: config.initialClusterToken,
      initialAdvertisePeerUrls: config.initialAdvertisePeerUrls.join(','),
    })
  } catch (error) {
    if (!(error instanceof InitialClusterError)) throw error
    throw new ConfigError(error.message, { cause: error })
  }
}

function normalizeUrls({ flag, isEmptyDefault }: Setting, urls: readonly string[]): string[] {
  if (urls.length === 0 && isEmptyDefault) throw new ConfigError(`--${flag} needs at least one URL`)
  try {
    return urls.map((url) => parseListenAddress(url).url)
  } catch (error) {
    throw new ConfigError(`--${flag}: ${(error as Error).message}`, { cause: error })
  }
}

function checkTiming(config: ServerConfig): void {
  const { heartbeatIntervalMs, electionTimeoutMs, compactHashCheckTimeMs } = config
  if (compactHashCheckTimeMs <= 0) {
    const valueText = formatMilliseconds(compactHashCheckTimeMs)
    throw new ConfigError(`--compact-hash-check-time must be >0 (set to ${valueText})`)
  }
  if (heartbeatIntervalMs <= 0) {
    throw new ConfigError(`--heartbeat-interval must be >0 (set to ${heartbeatIntervalMs}ms)`)
  }
  if (electionTimeoutMs <= 0) {
    throw new ConfigError(`--election-timeout must be >0 (set to ${electionTimeoutMs}ms)`)
  }
  if (electionTimeoutMs < 5 * heartbeatIntervalMs) {
    throw new ConfigError(
      `--election-timeout[${electionTimeoutMs}ms] should be at least as 5 times as ` +
        `--heartbeat-interval[${heartbeatIntervalMs}ms]`,
    )
  }
  if (electionTimeoutMs > 50_000) {
    throw new ConfigError(
      `--election-timeout[${electionTimeoutMs}ms] is too long, and should be set less than 50000ms`,
    )
  }
}
