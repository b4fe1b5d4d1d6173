// This module exposes the low-level connection to library users: etcd's services as typed messages,
// using the system clock and network. `Etcd` is built on it, and programs can use it directly for
// anything that `Etcd` does not offer.

import {
  type CallAttempt,
  type Channel,
  createObservedChannel,
} from '../../connection/channel/observed-channel.js'
import { connect as connectWith } from '../../connection/connect.js'
import type {
  ConnectDeps,
  Connection,
  ConnectOptions as InternalOptions,
  TlsSettings,
} from '../../connection/connection.js'
import { usesTls } from '../../connection/endpoints.js'
import { ProxyUrl, parseProxyUrl, proxyUrlRule } from '../../connection/proxy/proxy-url.js'
import { systemEnvironment } from '../../platform/process/environment.js'
import { systemRandom } from '../../platform/random.js'
import { Secret } from '../../platform/secret.js'
import { systemClock } from '../../platform/time/clock.js'
import { CallReport } from './call-report.js'
import { warnOnError } from './callbacks.js'

/** All settings of a connection. */
export interface ConnectOptions extends Omit<InternalOptions, 'user' | 'token' | 'proxy'> {
  /** A proxy for all connections: `socks5://HOST:PORT` or `http://HOST:PORT`. */
  proxyUrl?: string | undefined
  user?: { name: string; password: string } | undefined
  /** An existing auth token. If it is set, `user` is ignored. */
  token?: string | undefined
}

/** Options for `connect()`. Only `endpoints` is required. */
export type ClientOptions = Pick<ConnectOptions, 'endpoints'> &
  Partial<ConnectOptions> & {
    /** Cancels every call and stream of the connection when aborted. */
    signal?: AbortSignal
    /** Called after every attempt of every call, for tracing and metrics. */
    onCall?: ((call: CallReport) => void) | undefined
  }

/**
 * Creates a connection to a cluster. It does not dial until the first call, unless `user` is set
 * and has to be authenticated.
 */
export async function connect(options: ClientOptions): Promise<Connection> {
  if (options.tls) checkTlsIsUsed(options.endpoints, options.tls)
  return openConnection(options, {})
}

/** @internal Throws a TypeError if `tls` has a value, but the connection would be plain text. */
export function checkTlsIsUsed(endpoints: readonly string[], tls: TlsSettings): void {
  const hasValue =
    tls.cacert || tls.cert || tls.key || tls.serverName || tls.insecureTransport === false
  if (!hasValue || usesTls({ endpoints, tls })) return
  throw new TypeError('`tls` has no effect on an http:// endpoint; use https://, or remove `tls`')
}

/** Like `connect()`, with the dependencies that only `Etcd` sets. */
export async function openConnection(
  { signal, onCall, ...options }: ClientOptions,
  clientDeps: Pick<ConnectDeps, 'logsInLazily' | 'seenRevision'>,
): Promise<Connection> {
  const defaults: Omit<ConnectOptions, 'endpoints'> = {
    isSpread: true,
    dialTimeoutMs: 2000,
    keepaliveTimeMs: 10_000,
    keepaliveTimeoutMs: 6000,
    maxSendBytes: 0,
    maxReceiveBytes: 0,
    tls: { insecureSkipVerify: false, insecureTransport: true },
  }
  const wrapChannel = onCall && ((channel: Channel) => withCallReports(channel, onCall))
  const system = { clock: systemClock, random: systemRandom, env: systemEnvironment }
  const deps = { ...system, ...clientDeps, signal, wrapChannel }
  return connectWith(withSecrets({ ...defaults, ...options }), deps)
}

/** @internal Converts the passwords and the token to a form that cannot be printed. */
export const withSecrets = ({
  user,
  token,
  proxyUrl,
  ...options
}: ConnectOptions): InternalOptions => ({
  ...options,
  proxy: toProxy(proxyUrl),
  user: user && { name: user.name, password: new Secret(user.password ?? '') },
  token: token ? new Secret(token) : undefined,
})

/** @internal Throws a TypeError, which does not quote the URL, if the URL is invalid. */
export function toProxy(url: string | undefined): InternalOptions['proxy'] {
  const proxy = parseProxyUrl(new ProxyUrl(url ?? ''))
  if (url && proxy === undefined) throw new TypeError(`proxyUrl ${proxyUrlRule}`)
  return proxy
}

const withCallReports = (channel: Channel, onCall: (call: CallReport) => void): Channel =>
  createObservedChannel(channel, {
    clock: systemClock,
    onAttempt: warnOnError((attempt: CallAttempt) => onCall(new CallReport(attempt))),
  })
