// connecting.ts: the global flags, turned into what a connection wants to know. Who the user is
// may have to be asked, and where the endpoints are may have to be looked up in DNS; everything
// else is a matter of names.
import type { ConnectOptions, TlsSettings } from '../../connection/connect.js'
import type { DiscoveryDeps } from './discovery.js'
import type { GlobalOptions } from './global-flags.js'

export interface ConnectOptionsDeps extends DiscoveryDeps {
  /** The text that a person types at `prompt`, without an echo. */
  password(prompt: string): Promise<string>
}

export async function resolveConnectOptions(
  globals: GlobalOptions,
  deps: ConnectOptionsDeps,
): Promise<ConnectOptions> {
  const { discoverySrv, insecureDiscovery } = globals
  const usesDiscovery = discoverySrv !== ''
  const endpoints = usesDiscovery ? await discoverLazily(globals, deps) : globals.endpoints
  const user = globals.authJwtToken === '' ? await resolveCredentials(globals, deps) : undefined
  return {
    endpoints,
    givesUp: true,
    dialTimeoutMs: globals.dialTimeoutMs,
    keepaliveTimeMs: globals.keepaliveTimeMs,
    keepaliveTimeoutMs: globals.keepaliveTimeoutMs,
    maxSendBytes: globals.maxRequestBytes,
    maxReceiveBytes: globals.maxRecvBytes,
    tls: {
      ...tlsSettings(globals),
      // Records that anyone may have forged must lead to a server of that domain.
      serverName: usesDiscovery && !insecureDiscovery ? discoverySrv : undefined,
    },
    user,
    token: globals.authJwtToken === '' ? undefined : globals.authJwtToken,
  }
}

export const tlsSettings = (globals: GlobalOptions): TlsSettings => ({
  cert: globals.cert,
  key: globals.key,
  cacert: globals.cacert,
  insecureSkipVerify: globals.insecureSkipTlsVerify,
  insecureTransport: globals.insecureTransport,
})

async function discoverLazily(
  globals: GlobalOptions,
  deps: ConnectOptionsDeps,
): Promise<readonly string[]> {
  const { discoverEndpoints } = await import('./discovery.js')
  return discoverEndpoints(globals, deps)
}

/** A user without a password goes unnamed: etcdctl does not authenticate then, and so do we. */
export async function resolveCredentials(
  { user, password }: Pick<GlobalOptions, 'user' | 'password'>,
  deps: Pick<ConnectOptionsDeps, 'password'>,
  prompt = 'Password: ',
): Promise<ConnectOptions['user']> {
  if (user === '') return undefined
  const credentials = password === '' ? splitUser(user) : { name: user, password }
  const name = credentials.name
  const secret = credentials.password ?? (await deps.password(prompt))
  return secret === '' ? undefined : { name, password: secret }
}

/** `name:password` at the first colon; without a colon the password is not known yet. */
function splitUser(user: string): { name: string; password: string | undefined } {
  const colon = user.indexOf(':')
  if (colon < 0) return { name: user, password: undefined }
  return { name: user.slice(0, colon), password: user.slice(colon + 1) }
}
