// This module completes and validates the configuration of a member, whose fields the `settings`
// table defines. It returns a usable configuration or throws a `ConfigError`, with etcd's text
// where etcd has one.

import { errorMessage } from '../platform/error-message.js'
import { OperatingError } from '../platform/operating-error.js'
import type { ResolveDeps } from '../protocol/etcd/compare-urls.js'
import { formatMilliseconds } from '../protocol/etcd/duration.js'
import { type MemberUrl, MemberUrlError, parseMemberUrl } from '../protocol/etcd/member-url.js'
import {
  type BootstrapConfig,
  checkAdvertisedUrls,
  InitialClusterError,
  initialMembers,
} from '../storage/initial-cluster.js'
import type { MemberRecord } from '../storage/schema.js'
import { normalizeOrigin } from './http/origin.js'
import type { Setting } from './setting.js'
import { defaultConfig, type ServerConfig, settings } from './settings.js'

export type { ServerConfig }

/** An invalid configuration. The message is a single line for the user who started the server. */
export class ConfigError extends OperatingError {
  override readonly name = 'ConfigError'
  readonly code = 'invalidConfig'
}

/** The backend quota that applies if `--quota-backend-bytes` is 0: 2 GiB, as in etcd. */
export const defaultQuotaBytes = 2 * 1024 * 1024 * 1024

/**
 * How many bytes the gRPC layer accepts beyond `maxRequestBytes`, so that a slightly oversized
 * request gets etcd's "request is too large" error rather than a gRPC size error.
 */
export const requestOverheadBytes = 512 * 1024

/**
 * Fills in defaults and validates the result. Some defaults derive from other settings: the data
 * directory from the name, the initial cluster from the name and peer URLs, and the advertised
 * client URLs from the listen URLs.
 * @throws ConfigError
 */
export function resolveServerConfig(overrides: Partial<ServerConfig>): ServerConfig {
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
      'a member without a data directory must be the only member of its cluster',
    )
  }
  return config
}

/**
 * The minimum interval between watch progress notifications, as in etcd. More frequent ones would
 * make up most of what a watcher receives.
 */
const progressIntervalMinMs = 100

/**
 * Replaces zeros that stand for a default, validates URLs and enforces minimum values.
 * @throws ConfigError
 */
function normalizeConfig(rawConfig: ServerConfig): ServerConfig {
  const entries = Object.entries(settings).map(([name, setting]) => {
    // `settings` and `ServerConfig` have the same keys.
    const value = rawConfig[name as keyof ServerConfig]
    if (setting.isZeroDefault && Number(value) <= 0) return [name, setting.value]
    const isUrlList = setting.kind === 'urls'
    return [name, isUrlList ? normalizeUrls(setting, value as readonly string[]) : value]
  })
  const config: ServerConfig = { ...rawConfig, ...Object.fromEntries(entries) }
  config.cors = normalizeCors(config.cors)
  const { watchProgressNotifyIntervalMs: interval, maxRequestBytes } = config
  config.watchProgressNotifyIntervalMs = Math.max(interval, progressIntervalMinMs)
  if (maxRequestBytes <= 0)
    throw new ConfigError('--max-request-bytes=0 would reject every request')
  return config
}

/** A parsed listen URL: a TCP port or a Unix socket, with or without TLS. */
export interface ListenAddress {
  url: string
  isTls: boolean
  at: { host: string; port: number } | { path: string }
}

/**
 * Parses a listen URL.
 * @throws ConfigError if etcd would reject the URL or its port is out of range
 */
export function parseListenAddress(rawUrl: string): ListenAddress {
  // A URL copied from a browser ends with a slash, which etcd rejects. Remove the slash.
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

/**
 * Returns the initial members of a new cluster, in ascending order of ID.
 * @throws ConfigError
 */
export function initialClusterMembers(config: ServerConfig): MemberRecord[] {
  try {
    return initialMembers(toBootstrapConfig(config))
  } catch (error) {
    return rethrowAsConfigError(error)
  }
}

/**
 * Checks the flags that describe a new member. It resolves host names if their texts differ.
 * @throws ConfigError
 */
export const checkInitialCluster = (config: ServerConfig, deps: ResolveDeps): Promise<void> =>
  checkAdvertisedUrls(toBootstrapConfig(config), deps).catch(rethrowAsConfigError)

const toBootstrapConfig = (config: ServerConfig): BootstrapConfig => ({
  ...config,
  initialAdvertisePeerUrls: config.initialAdvertisePeerUrls.join(','),
})

function rethrowAsConfigError(error: unknown): never {
  if (!(error instanceof InitialClusterError)) throw error
  throw new ConfigError(error.message, { cause: error })
}

function normalizeUrls({ flag, isEmptyDefault }: Setting, urls: readonly string[]): string[] {
  if (urls.length === 0 && isEmptyDefault) throw new ConfigError(`--${flag} needs at least one URL`)
  try {
    return urls.map((url) => parseListenAddress(url).url)
  } catch (error) {
    throw new ConfigError(`--${flag}: ${errorMessage(error)}`, { cause: error })
  }
}

/** A value that is no web origin must be a URL that etcd accepts, and matches no request. */
function normalizeCors(origins: readonly string[]): readonly string[] {
  if (String(origins) === '*') return origins
  return origins.flatMap((it) => normalizeOrigin(it) ?? normalizeUrls(settings.cors, [it]))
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
