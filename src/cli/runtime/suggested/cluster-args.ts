// This module chooses the global flags with which a suggested command reaches its cluster. They
// name the cluster in the first of these ways that applies:
//
//   1. --endpoints, if the command is for certain members (a `Target`)
//   2. --context, if a context has selected the cluster
//   3. --discovery-srv, if it is set
//   4. --endpoints
//
// Except in case 2, `guardArgs()` may add a context. `settingArgs()` adds the flags of case 3, and
// those for the login, TLS and the proxy.

import { ProxyUrl, parseProxyUrl } from '../../../connection/proxy/proxy-url.js'
import { absolutePath } from '../../../platform/files/absolute-path.js'
import { isPemText } from '../../../platform/pem-text.js'
import type { CommandContext } from '../../command.js'
import { isPlainTextCommand } from '../../command-line/checks/plain-text.js'
import {
  fileKeys,
  type GlobalFlag,
  type GlobalFlagKey,
  type Setting,
} from '../../command-line/flags/global-flags.js'
import { hasValue, parseEnvVariable, tlsKeys } from '../../command-line/flags/settings.js'
import { UserArg } from '../../command-line/flags/user-arg.js'
import { absoluteEndpoint } from '../cluster/absolute-endpoint.js'
import { flagsOfFirstCluster } from '../cluster/first-cluster-flags.js'

/** The part of a command's context that a suggested command repeats. */
export type ClusterSettings = Pick<CommandContext, 'settings' | 'env'>

export type Target = { readonly endpoints: readonly string[] }

export const secretKeys: readonly GlobalFlagKey[] = ['password', 'authJwtToken']
export const identityKeys: readonly GlobalFlagKey[] = [...tlsKeys, 'user', 'proxyUrl']
export const discoveryKeys: readonly GlobalFlagKey[] = [
  'discoverySrv',
  'discoverySrvName',
  'insecureDiscovery',
]

/** How the suggested command names its cluster. */
interface Route extends ClusterSettings {
  readonly target: Target | undefined
  /** Whether --context alone selects the cluster. */
  readonly usesContext: boolean
  readonly usesDiscovery: boolean
  /** Whether the named context supplies its settings even beside --endpoints. */
  readonly isSuppliedByContext: boolean
}

export function clusterArgs(
  { settings, env }: ClusterSettings,
  { target, command }: { target: Target | undefined; command: unknown },
): readonly string[] {
  const { all, options, context, guardContext } = settings
  const usesContext = target === undefined && context !== undefined
  const usesDiscovery = target === undefined && options.discoverySrv !== ''
  const cluster = target ? { ...target, discoverySrv: '' } : options
  const isSuppliedByContext = guardContext?.overridesFor(cluster) !== undefined
  const route = { settings, env, target, usesContext, usesDiscovery, isSuppliedByContext }
  const foreignKeys = findForeignKeys(route)
  const unusedKeys = isPlainTextCommand(command, cluster) ? fileKeys : []
  const connectionArgs = all
    .filter(({ flag }) => !unusedKeys.includes(flag.key))
    .flatMap((setting) => settingArgs(setting, route, foreignKeys))
  if (usesContext) return ['--context', context.name, ...connectionArgs]
  const endpoints = cluster.endpoints.map(absoluteEndpoint).join(',')
  const endpointArgs = usesDiscovery ? [] : ['--endpoints', endpoints]
  return [...guardArgs(route), ...endpointArgs, ...connectionArgs]
}

/** Names the context whose guards, backup or settings the command needs beside its endpoints. */
function guardArgs({ settings, env, isSuppliedByContext }: Route): readonly string[] {
  const { all, guardContext } = settings
  // The variable names the context of another cluster, whose guards must not apply to this one.
  if (guardContext === undefined) return env.TSCTL_CONTEXT ? ['--context='] : []
  // Only the context has the password of its proxy.
  const hasContextValues = all.some(
    ({ flag, origin }) => origin === 'context' && (isSuppliedByContext || flag.key === 'proxyUrl'),
  )
  // Without the context, the guard of the default context could refuse the command.
  const replacesGuard = guardContext.isExplicit && isSuppliedByContext
  const isNeeded =
    guardContext.guard || guardContext.backupLocation || hasContextValues || replacesGuard
  return isNeeded ? ['--context', guardContext.name] : []
}

/** Returns the settings of the running command that must not be used for the target. */
function findForeignKeys(route: Route): readonly GlobalFlagKey[] {
  const { settings, target } = route
  if (target === undefined) return []
  const userSetting = settings.all.find(({ flag }) => flag.key === 'user')
  const user = new UserArg(`${(userSetting && repeatedValue(userSetting, route)) ?? ''}`)
  return flagsOfFirstCluster({ ...settings.options, user }, target.endpoints)
}

/**
 * Returns the arguments for one setting, by the first rule that applies. Variables are still set
 * when the command is pasted, so an empty flag overrides one that must not be used.
 */
function settingArgs(
  setting: Setting,
  route: Route,
  foreignKeys: readonly GlobalFlagKey[],
): readonly string[] {
  const { flag } = setting
  const emptyFlag = [`--${flag.name}=`]
  if (foreignKeys.includes(flag.key)) return parseEnvVariable(flag, route.env) ? emptyFlag : []
  if (secretKeys.includes(flag.key)) return mustClearSecret(setting, route) ? emptyFlag : []
  const isRepeated =
    identityKeys.includes(flag.key) || (route.usesDiscovery && discoveryKeys.includes(flag.key))
  const value = isRepeated ? repeatedValue(setting, route) : undefined
  return value === undefined ? [] : flagArgs(flag, value)
}

function mustClearSecret({ flag, value, origin }: Setting, route: Route): boolean {
  if (origin === 'flag') return !hasValue(value)
  if (origin === 'variable') return false
  // A named context ignores the variables of another cluster, but only without --endpoints.
  const hasContextAndEndpoints = route.settings.guardContext !== undefined && !route.usesContext
  return hasContextAndEndpoints && parseEnvVariable(flag, route.env) !== undefined
}

/** Returns the value to repeat as a flag, or undefined if the command needs none. */
function repeatedValue({ flag, value, origin }: Setting, route: Route): unknown {
  if (origin === 'flag' || origin === 'variable') return value
  const variable = () => parseEnvVariable(flag, route.env)
  // With --endpoints, a context gives way to variables, and applies only to its own endpoints.
  if (origin === 'context')
    return route.usesContext || (route.isSuppliedByContext && !variable()) ? undefined : value
  // An empty flag overrides the proxy that a variable names for another cluster.
  if (flag.key === 'proxyUrl') return variable() && value
  return route.target && variable()
}

export function flagArgs({ name, key, isBoolean }: GlobalFlag, value: unknown): readonly string[] {
  if (isBoolean) return [value === true ? `--${name}` : `--${name}=${value}`]
  if (value instanceof UserArg) return value.isEmpty ? [] : [`--${name}`, value.name]
  const text = String(
    value instanceof ProxyUrl ? (parseProxyUrl(value)?.urlWithoutPassword ?? '') : value,
  )
  if (text === '') return [`--${name}=`]
  // The text of a key is a secret, and that of a certificate is too long to repeat.
  if (isPemText(text)) return []
  // Make paths absolute, because the command may be pasted in another directory.
  return [`--${name}`, fileKeys.includes(key) ? absolutePath(text) : text]
}
