// This module converts the global flags to `ConnectOptions`. It may have to prompt for a password
// or look up the endpoints in DNS; all other options are copied from the flags.
import type { ConnectOptions, TlsSettings } from '../../../connection/connect.js'
import { parseProxyUrl } from '../../../connection/proxy/proxy-url.js'
import { Secret } from '../../../platform/secret.js'
import type { GlobalOptions } from '../../command-line/flags/global-flags.js'
import type { DiscoveryDeps } from './discovery.js'

/** The I/O that `resolveConnectOptions` needs. */
export interface ConnectOptionsDeps extends DiscoveryDeps {
  /** Prompts for a password without echoing it. */
  password(prompt: string): Promise<string>
}

/** Returns the connection options that the global flags describe. */
export async function resolveConnectOptions(
  globals: GlobalOptions,
  deps: ConnectOptionsDeps,
): Promise<ConnectOptions> {
  const usesDiscovery = globals.discoverySrv !== ''
  const endpoints = usesDiscovery ? await discoverLazily(globals, deps) : globals.endpoints
  const user = globals.authJwtToken.isEmpty ? await resolveCredentials(globals, deps) : undefined
  return {
    endpoints,
    givesUp: true,
    dialTimeoutMs: globals.dialTimeoutMs,
    keepaliveTimeMs: globals.keepaliveTimeMs,
    keepaliveTimeoutMs: globals.keepaliveTimeoutMs,
    maxSendBytes: globals.maxRequestBytes,
    maxReceiveBytes: globals.maxRecvBytes,
    ...transportFromFlags(globals),
    user,
    token: globals.authJwtToken.isEmpty ? undefined : globals.authJwtToken,
  }
}

/** Returns the TLS settings and the proxy, which every gRPC or HTTP request to a member needs. */
export const transportFromFlags = (globals: GlobalOptions) => ({
  tls: tlsSettingsFromFlags(globals),
  proxy: parseProxyUrl(globals.proxyUrl),
})

/** Returns the TLS settings that the global flags describe. */
export const tlsSettingsFromFlags = (globals: GlobalOptions): TlsSettings => ({
  cert: globals.cert,
  key: globals.key,
  cacert: globals.cacert,
  insecureSkipVerify: globals.insecureSkipTlsVerify,
  insecureTransport: globals.insecureTransport,
  serverName: globals.tlsServerName || discoveryServerName(globals),
  ...(!globals.tlsServerName && globals.discoverySrv !== '' && { isServerNameDiscovered: true }),
})

/** DNS records can be forged, so the server must have a certificate for the discovery domain. */
const discoveryServerName = ({ discoverySrv, insecureDiscovery }: GlobalOptions) =>
  discoverySrv !== '' && !insecureDiscovery ? discoverySrv : undefined

async function discoverLazily(
  globals: GlobalOptions,
  deps: ConnectOptionsDeps,
): Promise<readonly string[]> {
  const { discoverEndpoints } = await import('./discovery.js')
  return discoverEndpoints(globals, deps)
}

/**
 * Returns the user name and password, prompting for the password if necessary. Returns undefined if
 * --user or the password is empty, because etcdctl does not authenticate in that case.
 */
export async function resolveCredentials(
  { user, password }: UserOptions,
  deps: Pick<ConnectOptionsDeps, 'password'>,
  prompt = 'Password: ',
): Promise<ConnectOptions['user']> {
  if (user.isEmpty) return undefined
  const name = loginNameOf({ user, password })
  const secret = password.isEmpty
    ? (user.password ?? new Secret(await deps.password(prompt)))
    : password
  return secret.isEmpty ? undefined : { name, password: secret }
}

type UserOptions = Pick<GlobalOptions, 'user' | 'password'>

/**
 * Returns the name with which the user logs in. As in etcdctl, that is all of --user if a password
 * is given apart. Do not print it: the user may have meant `NAME:PASSWORD`.
 */
export const loginNameOf = ({ user, password }: UserOptions): string =>
  password.isEmpty ? user.name : user.reveal()

/** Returns the user's name for messages. */
export const userNameOf = ({ user, password }: UserOptions): string =>
  password.isEmpty ? user.name : `${user}`

/** Returns whether --user has a password, or a colon in the name, and a password is given apart. */
export const hasTwoPasswords = ({ user, password }: UserOptions): boolean =>
  user.password !== undefined && !password.isEmpty

/** Returns how long to wait for a status in a command whose --command-timeout may be minutes. */
export const shortTimeoutMs = ({ dialTimeoutMs }: GlobalOptions): number => dialTimeoutMs || 2000
