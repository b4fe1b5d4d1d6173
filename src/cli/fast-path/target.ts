// This module finds the server to connect to on the fast path, which runs the simplest commands
// without loading the full CLI. The rules are those of `parseEndpoints()`, restricted to the most
// common forms:
//
//     endpoint              transport
//     HOST:PORT             plain text, or TLS if certificate files are given
//     http://HOST:PORT      plain text
//     https://HOST:PORT     TLS
//
// TLS is supported only with --cacert.
import type { Address } from '../../protocol/grpc/address.js'
import type { FlagName, SimpleArguments } from './arguments.js'

export interface FastPathEnvironment {
  readonly env: Readonly<Record<string, string | undefined>>
  /**
   * Returns true if there is a contexts file (saved cluster configurations), which may select a
   * cluster other than the default.
   */
  hasContexts(): boolean
}

/** The paths of PEM files. `cert` and `key` are either both set or both undefined. */
export interface TlsFiles {
  readonly cacert: string
  readonly cert: string | undefined
  readonly key: string | undefined
}

export interface Target {
  readonly address: Address
  /** The connection uses plain text if this is absent. */
  readonly tls?: TlsFiles
}

const defaultEndpoint = '127.0.0.1:2379'

/** Returns the first endpoint, or undefined if the connection settings need the full CLI. */
export function findTarget(
  flags: SimpleArguments['flags'],
  { env, hasContexts }: FastPathEnvironment,
): Target | undefined {
  if (hasUnsupportedVariables(env)) return undefined
  const setting = (flag: FlagName, variable: string): string | undefined =>
    flags.get(flag) ?? (env[variable] || undefined)
  const endpoints = setting('endpoints', 'ETCDCTL_ENDPOINTS')
  if (endpoints === undefined && hasContexts()) return undefined
  const endpoint = firstEndpoint(endpoints ?? defaultEndpoint)
  if (endpoint === undefined) return undefined
  const cacert = setting('cacert', 'ETCDCTL_CACERT')
  const cert = setting('cert', 'ETCDCTL_CERT')
  const key = setting('key', 'ETCDCTL_KEY')
  const { scheme, address } = endpoint
  const hasFiles = cacert !== undefined || cert !== undefined || key !== undefined
  if (!hasFiles && scheme !== 'https') return { address }
  // Leave two cases to the full CLI. One is TLS without --cacert. The other is an http:// endpoint
  // with certificate files, because the full CLI validates those files even though it does not use
  // them.
  if (cacert === undefined || scheme === 'http') return undefined
  if ((cert === undefined) !== (key === undefined)) return undefined
  const hasInlinePem = `${cacert}${cert}${key}`.includes('-----')
  return hasInlinePem ? undefined : { address, tls: { cacert, cert, key } }
}

const supportedVariables = [
  'ETCDCTL_ENDPOINTS',
  'ETCDCTL_CACERT',
  'ETCDCTL_CERT',
  'ETCDCTL_KEY',
  'ETCDCTL_API',
]

function hasUnsupportedVariables(env: FastPathEnvironment['env']): boolean {
  for (const name in env) {
    // The names of environment variables are case-insensitive on Windows.
    const upperCase = name.toUpperCase()
    const isSetting = upperCase.startsWith('ETCDCTL_') || upperCase.startsWith('TSCTL_')
    if (isSetting && env[name] !== '' && !supportedVariables.includes(name)) return true
  }
  return false
}

interface Endpoint {
  readonly scheme: string | undefined
  readonly address: Address
}

const endpointPattern = /^(?:(https?):\/\/)?([\w.-]+):([0-9]{1,5})$/

/**
 * Returns the first of the comma-separated endpoints, or undefined unless all of them have a
 * supported form and the same scheme.
 */
function firstEndpoint(endpoints: string): Endpoint | undefined {
  let first: Endpoint | undefined
  for (const endpoint of endpoints.split(',')) {
    const [, scheme, host, port] = endpointPattern.exec(endpoint) ?? []
    if (host === undefined || Number(port) > 65_535) return undefined
    first ??= { scheme, address: { host, port: Number(port) } }
    if (scheme !== first.scheme) return undefined
  }
  return first
}
