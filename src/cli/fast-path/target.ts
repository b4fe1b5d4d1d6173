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

import { isRegularFile } from '../../platform/files/small-file.js'
import type { Address } from '../../protocol/grpc/address.js'
import type { Environment } from '../command.js'
import type { ProgramName } from '../command-line/arguments/program.js'
import { locateContextsFile, selectContext } from '../command-line/flags/contexts-location.js'
import { loadSelectedContext } from '../runtime/contexts/current.js'
import { findDefaultContext } from '../runtime/contexts/guards.js'
import type { FlagName, SimpleArguments } from './arguments.js'

export interface FastPathEnvironment {
  readonly env: Environment
  readonly program: ProgramName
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
  readonly timeoutMs: number
  /** The addresses of the endpoints after the first. */
  readonly otherAddresses: readonly Address[]
}

const defaultEndpoint = '127.0.0.1:2379'

/**
 * Matches the values of --command-timeout that the fast path accepts: 1s to 10s. A longer wait
 * needs the keepalive pings of the full CLI, which begin after 10 seconds.
 */
const timeoutPattern = /^([1-9]|10)s$/

/** Returns the first endpoint, or undefined if the connection settings need the full CLI. */
export async function findTarget(
  { flags, isRead, isStrict }: SimpleArguments & { isRead: boolean; isStrict: boolean },
  { env, program }: FastPathEnvironment,
): Promise<Target | undefined> {
  if (hasUnsupportedVariables(env)) return undefined
  const parsed = { explicitFlags: new Set(flags.keys()), values: { context: flags.get('context') } }
  const selection = selectContext({ parsed, env, program })
  const isDropIn = program === 'etcdctl' && !isStrict && !flags.has('context')
  // Only the full CLI enforces a guard.
  if (!isRead && !isDropIn && (selection === undefined || selection.isGuardOnly)) {
    const endpoints = endpointsOf(flags, env).split(',')
    if ((await findDefaultContext(endpoints, env))?.guard !== undefined) return undefined
  }
  if (selection === undefined) return createTarget(flags, env)
  try {
    // The full CLI may need to read the file again, which is impossible if it is a pipe.
    if (!isRegularFile(locateContextsFile(env).file ?? '')) return undefined
    const context = await loadSelectedContext(selection, env)
    if (context === undefined) return createTarget(flags, env)
    // The full CLI refuses an empty variable that leaves the choice to this context.
    if ([env.TSCTL_CONTEXT, env.ETCDCTL_ENDPOINTS, env.ETCDCTL_USER].includes('')) return undefined
    if (!isRead && context.guard !== undefined) return undefined
    const { resolveConnectionFlags } = await import('./context-flags.js')
    const resolvedFlags = resolveConnectionFlags(context, { flags, env })
    return resolvedFlags && createTarget(resolvedFlags, {})
  } catch {
    return undefined // The full CLI reports what is wrong with the context.
  }
}

const endpointsOf = (flags: SimpleArguments['flags'], env: Environment): string =>
  flags.get('endpoints') ?? (env.ETCDCTL_ENDPOINTS || defaultEndpoint)

function createTarget(flags: SimpleArguments['flags'], env: Environment): Target | undefined {
  const setting = (flag: FlagName, variable: string): string | undefined =>
    flags.get(flag) ?? (env[variable] || undefined)
  const timeout = timeoutPattern.exec(flags.get('command-timeout') ?? '5s')
  const [endpoint, ...others] = parseSimpleEndpoints(endpointsOf(flags, env))
  if (timeout === null || endpoint === undefined) return undefined
  const timeoutMs = Number(timeout[1]) * 1000
  const cacert = setting('cacert', 'ETCDCTL_CACERT')
  const cert = setting('cert', 'ETCDCTL_CERT')
  const key = setting('key', 'ETCDCTL_KEY')
  const { scheme, address } = endpoint
  const target = { address, timeoutMs, otherAddresses: others.map((it) => it.address) }
  const hasFiles = cacert !== undefined || cert !== undefined || key !== undefined
  if (!hasFiles && scheme !== 'https') return target
  // Leave two cases to the full CLI. One is TLS without --cacert. The other is an http:// endpoint
  // with certificate files, because the full CLI validates those files even though it does not use
  // them.
  if (cacert === undefined || scheme === 'http') return undefined
  if ((cert === undefined) !== (key === undefined)) return undefined
  const hasInlinePem = `${cacert}${cert}${key}`.includes('-----')
  return hasInlinePem ? undefined : { ...target, tls: { cacert, cert, key } }
}

const supportedVariables = [
  'ETCDCTL_ENDPOINTS',
  'ETCDCTL_CACERT',
  'ETCDCTL_CERT',
  'ETCDCTL_KEY',
  'ETCDCTL_API',
  'TSCTL_CONTEXT',
  'TSCTL_STRICT',
]

function hasUnsupportedVariables(env: Environment): boolean {
  for (const name in env) {
    // The names of environment variables are case-insensitive on Windows.
    const upperCase = name.toUpperCase()
    const isSetting = upperCase.startsWith('ETCDCTL_') || upperCase.startsWith('TSCTL_')
    if (isSetting && env[name] !== '' && !supportedVariables.includes(name)) return true
  }
  return env.ETCDCTL_API === '2'
}

interface Endpoint {
  readonly scheme: string | undefined
  readonly address: Address
}

const endpointPattern = /^(?:(https?):\/\/)?([\w.-]+):([0-9]{1,5})$/

/**
 * Returns the comma-separated endpoints, or none unless all of them have a supported form and the
 * same scheme.
 */
function parseSimpleEndpoints(endpoints: string): Endpoint[] {
  const parsed: Endpoint[] = []
  for (const endpoint of endpoints.split(',')) {
    const [, scheme, host, port] = endpointPattern.exec(endpoint) ?? []
    if (host === undefined || Number(port) > 65_535) return []
    parsed.push({ scheme, address: { host, port: Number(port) } })
    if (scheme !== parsed[0]?.scheme) return []
  }
  return parsed
}
