// This module formats commands that tsctl suggests to the user, such as an undo, a remedy or a next
// step. A command that needs a cluster names it explicitly, because the current context or the
// environment may have changed by the time it is pasted:
//
//     tsctl --context prod rollback --changes 26
//     tsctl --endpoints https://10.0.0.7:2379 --user root rollback --changes 26
//
// If a context is in use, the command names it instead of its endpoints, so that the context's
// write restrictions still apply. A suggested command never contains a password.

import { ProxyUrl, parseProxyUrl } from '../../../connection/proxy/proxy-url.js'
import { absolutePath } from '../../../platform/files/absolute-path.js'
import { isBucketPath } from '../../../platform/files/url-scheme.js'
import { isPemText } from '../../../platform/pem-text.js'
import { noSecret } from '../../../platform/secret.js'
import { bytesToArg } from '../arguments/argument.js'
import { absoluteEndpoint } from '../cluster/absolute-endpoint.js'
import { flagsOfFirstCluster } from '../cluster/first-cluster-flags.js'
import type { CommandContext } from '../command.js'
import {
  fileKeys,
  type GlobalFlag,
  type GlobalFlagKey,
  type Setting,
} from '../flags/global-flags.js'
import { hasValue, parseEnvVariable, tlsKeys } from '../flags/settings.js'
import { UserArg } from '../flags/user-arg.js'
import { type Shell, shellQuote } from './shell-quote.js'

/** The part of a command's context that a suggested command repeats. */
export type ClusterSettings = Pick<CommandContext, 'settings' | 'env'>

/**
 * An argument, or a shell variable that the user sets. The command fails if it is not set. With
 * `between`, the argument consists of those texts, with the variable between each two of them.
 */
export type SuggestedArg =
  | string
  | { readonly variable: string; readonly between?: readonly string[] }

type Target = { readonly endpoints: readonly string[] }

/**
 * Formats a tsctl command line for the cluster of `ctx`, or for its members at `target`. Omit `ctx`
 * for commands that need no cluster. With empty `args`, the result is only the start, such as
 * `tsctl --context prod`.
 */
export function formatSuggestedCommand(
  args: readonly SuggestedArg[],
  ctx?: ClusterSettings,
  target?: Target,
): string {
  const cluster = ctx === undefined ? [] : clusterArgs(ctx, target)
  const hasBucket = args.some((arg) => typeof arg === 'string' && isBucketPath(arg))
  const bucket = ctx && hasBucket ? bucketArgs(ctx) : []
  return formatCommandLine(['tsctl', ...cluster, ...bucket, ...args])
}

/** Formats the command of any program for the user's shell. */
export const formatCommandLine = (args: readonly SuggestedArg[]): string =>
  args.map(formatArg).join(' ')

/** Returns `argv` without its secrets and the other flags that `formatSuggestedCommand` adds. */
export function withoutClusterFlags(
  argv: readonly string[],
  { settings }: ClusterSettings,
): string[] {
  const keys = ['endpoints', 'context', ...identityKeys, ...discoveryKeys, ...secretKeys]
  const flags = settings.all
    .map(({ flag }) => flag)
    .filter(({ key, name }) => keys.includes(key) || name.startsWith('s3-'))
  const findFlag = (arg = '') => flags.find(({ name }) => arg === `--${name}`)
  const end = argv.includes('--') ? argv.indexOf('--') : argv.length
  return argv.filter(
    (arg, index) =>
      index >= end ||
      !(findFlag(arg.split('=')[0]) || findFlag(argv[index - 1])?.isBoolean === false),
  )
}

function formatArg(arg: SuggestedArg): string {
  if (typeof arg === 'string') return quoteForLocalShell(arg)
  const { variable, between } = arg
  if (localShell() === 'posix')
    return (between ?? ['', '']).map((it) => it && shellQuote(it)).join(`"\${${variable}:?}"`)
  const value = `(Get-Variable ${variable} -ValueOnly -ErrorAction Stop)`
  const literals = between?.map((text) => `'${text.replace(/['\u2018-\u201b]/g, '$&$&')}'`)
  return literals === undefined ? value : `(${literals.join(', ')} -join ${value})`
}

/**
 * Returns the settings of the same cluster with a different user. The password and the token in the
 * environment belong to the current user, so they are overridden with empty values. The same
 * applies if the user has a new password.
 */
export function settingsAsUser(
  user: string,
  { settings, env }: ClusterSettings,
  { hasNewPassword = false } = {},
): ClusterSettings {
  const isOtherLogin = hasNewPassword || (user !== '' && user !== settings.options.user.name)
  const all = settings.all.map((setting): Setting => {
    const { flag } = setting
    if (flag.key === 'user') return { flag, value: new UserArg(user), origin: 'flag' }
    const isForeign = isOtherLogin && secretKeys.includes(flag.key) && parseEnvVariable(flag, env)
    return isForeign ? { flag, value: noSecret, origin: 'flag' } : setting
  })
  return { settings: { ...settings, all }, env }
}

/** Formats the start of a command line whose endpoints include `endpoint`. */
export function formatCommandAtEndpoint(endpoint: string, ctx: ClusterSettings): string {
  const { settings, env } = ctx
  if (settings.context !== undefined && settings.options.endpoints.includes(endpoint)) {
    return formatSuggestedCommand([], ctx)
  }
  const options = { ...settings.options, endpoints: [endpoint], discoverySrv: '' }
  return formatSuggestedCommand([], { settings: { ...settings, options, context: undefined }, env })
}

/**
 * Returns the settings for a command of `ctx` that also names the cluster `other`. A URL is reached
 * with the flags of the command, but these also override a context. The result is undefined if the
 * context of `ctx` has other values for them.
 */
export function settingsForBoth(
  ctx: ClusterSettings,
  other: ClusterSettings,
): ClusterSettings | undefined {
  if (ctx.settings.context === undefined || other.settings.context !== undefined) return ctx
  const all: Setting[] = []
  for (const own of ctx.settings.all) {
    const { flag } = own
    const isShared = identityKeys.includes(flag.key) && flag.key !== 'tlsServerName'
    const given = other.settings.all.find((setting) => isShared && setting.flag === flag)
    const isNeeded = given !== undefined && (given.origin === 'flag' || own.origin === 'default')
    const isOverride = isNeeded && own.origin === 'context'
    if (isOverride && `${flagArgs(flag, own.value)}` !== `${flagArgs(flag, given.value)}`) return
    all.push(isNeeded ? given : own)
  }
  return { settings: { ...ctx.settings, all }, env: ctx.env }
}

const secretKeys: readonly GlobalFlagKey[] = ['password', 'authJwtToken']
const identityKeys: readonly GlobalFlagKey[] = [...tlsKeys, 'user', 'proxyUrl']
const discoveryKeys: readonly GlobalFlagKey[] = [
  'discoverySrv',
  'discoverySrvName',
  'insecureDiscovery',
]

function clusterArgs(
  { settings, env }: ClusterSettings,
  target: Target | undefined,
): readonly string[] {
  const { all, options, context, guardContext } = settings
  const usesDiscovery = target === undefined && options.discoverySrv !== ''
  const keys = usesDiscovery ? [...discoveryKeys, ...identityKeys] : identityKeys
  const usesContext = target === undefined && context !== undefined
  const isSupplied =
    guardContext?.overridesFor(target ? { ...target, discoverySrv: '' } : options) !== undefined
  const repeatedValue = ({ flag, value, origin }: Setting): unknown => {
    if (origin === 'flag' || origin === 'variable') return value
    const variable = () => parseEnvVariable(flag, env)
    // With --endpoints, a context gives way to variables, and applies only to its own endpoints.
    if (origin === 'context') return usesContext || (isSupplied && !variable()) ? undefined : value
    // An empty flag overrides the proxy that a variable names for another cluster.
    if (flag.key === 'proxyUrl') return variable() && value
    return target && variable()
  }
  // A named context ignores the variables of another cluster, but only without --endpoints.
  const isIgnoredSecret = ({ flag, origin }: Setting): boolean =>
    !usesContext &&
    guardContext !== undefined &&
    secretKeys.includes(flag.key) &&
    (origin === 'context' || origin === 'default') &&
    parseEnvVariable(flag, env) !== undefined
  const userSetting = all.find(({ flag }) => flag.key === 'user')
  const user = new UserArg(`${(userSetting && repeatedValue(userSetting)) ?? ''}`)
  const clearedKeys = target ? flagsOfFirstCluster({ ...options, user }, target.endpoints) : []
  const connectionArgs = all.flatMap((setting) => {
    const { flag, value, origin } = setting
    // The variable is still set when the command is pasted, so an empty flag overrides it.
    if (clearedKeys.includes(flag.key))
      return parseEnvVariable(flag, env) ? [`--${flag.name}=`] : []
    const isClearedSecret = secretKeys.includes(flag.key) && origin === 'flag' && !hasValue(value)
    if (isClearedSecret || isIgnoredSecret(setting)) return [`--${flag.name}=`]
    if (!keys.includes(flag.key)) return []
    const effectiveValue = repeatedValue(setting)
    return effectiveValue === undefined ? [] : flagArgs(flag, effectiveValue)
  })
  if (usesContext) return ['--context', context.name, ...connectionArgs]
  // Only the context has the password of its proxy.
  const hasContextValues = all.some(
    ({ flag, origin }) => origin === 'context' && (isSupplied || flag.key === 'proxyUrl'),
  )
  const isNeeded = guardContext?.guard || guardContext?.backupLocation || hasContextValues
  const guardArgs = guardContext && isNeeded ? ['--context', guardContext.name] : []
  // The variable names the context of another cluster, whose guards must not apply to this one.
  if (guardContext === undefined && env.TSCTL_CONTEXT) guardArgs.push('--context=')
  const endpoints = (target ?? options).endpoints.map(absoluteEndpoint).join(',')
  const endpointArgs = usesDiscovery ? [] : ['--endpoints', endpoints]
  return [...guardArgs, ...endpointArgs, ...connectionArgs]
}

/** Returns the --s3-* flags that a flag or variable set. A context's values need no repeating. */
function bucketArgs({ settings }: Pick<CommandContext, 'settings'>): readonly string[] {
  return settings.all
    .filter(({ flag }) => flag.name.startsWith('s3-'))
    .filter(({ origin }) => origin === 'flag' || origin === 'variable')
    .flatMap(({ flag, value }) => flagArgs(flag, value))
}

function flagArgs({ name, key, isBoolean }: GlobalFlag, value: unknown): readonly string[] {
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

/** Returns the kind of shell that this machine has. */
export const localShell = (): Shell => (process.platform === 'win32' ? 'windows' : 'posix')

/** Quotes an argument for the shell of this machine. */
export const quoteForLocalShell = (text: string): string => shellQuote(text, localShell())

/** A prefix that ends with the separator selects every key that begins with it. */
export function suggestSeparator(prefix: Buffer): string {
  const flag = quoteForLocalShell(`--separator=${[...bytesToArg(prefix)].at(-1)}`)
  return `to include such keys, add ${flag} (the last character of the prefix)`
}
