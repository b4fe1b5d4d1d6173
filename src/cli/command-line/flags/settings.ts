// This module resolves the value of each global flag. The value comes from the first of these
// layers that sets it (a context is a saved cluster configuration):
//
//   1. the flag on the command line
//   2. the context that --context or TSCTL_CONTEXT names
//   3. the flag's environment variable
//   4. the context that `context use` selected
//   5. the default
//
// Credentials must stay with the cluster and user that they were given for. When a context is in
// use, some values are therefore ignored even if no other layer sets the flag. First, if a context
// is named while ETCDCTL_ENDPOINTS or ETCDCTL_DISCOVERY_SRV is set, the environment describes
// another cluster, so the variables of the flags in `clusterKeys` are ignored. Second, a layer's
// user and password are ignored if an earlier layer also names a user. Without a context, each
// value is resolved independently, as in etcdctl.
//
// If a flag selects the endpoints, a named context is not a layer. For its own endpoints, it still
// supplies TLS, the login and the proxy, after the variables.
//
// Unlike in etcdctl, a variable that cannot be parsed is an error, so that a timeout set by a
// script is never silently dropped. Unknown ETCDCTL_ variables are common, so only --debug mentions
// those that resemble no flag.

import { ProxyUrl, parseProxyUrl } from '../../../connection/proxy/proxy-url.js'
import { isPemText } from '../../../platform/pem-text.js'
import { formatGoDuration } from '../../../protocol/etcd/duration.js'
import { UsageError } from '../../errors.js'
import { goQuote } from '../arguments/argument.js'
import { ValueError } from '../arguments/flag-values.js'
import type { Flag, ParsedArgs } from '../arguments/parse.js'
import type { Environment } from '../arguments/program.js'
import { envSelectsCluster } from './contexts-location.js'
import {
  type ClusterContext,
  envVariableName,
  fileKeys,
  type GlobalFlag,
  type GlobalFlagKey,
  type GlobalOptions,
  globalFlags,
  type Setting,
  type SettingOrigin,
  type Settings,
} from './global-flags.js'
import { UserArg } from './user-arg.js'

/** One layer of settings. `value` returns undefined if the layer does not set the flag. */
interface SettingsLayer {
  readonly origin: SettingOrigin
  value(flag: GlobalFlag): unknown
}

export const tlsKeys: readonly GlobalFlagKey[] = [
  ...(['insecureTransport', 'insecureSkipTlsVerify', 'tlsServerName'] as const),
  ...fileKeys,
]
export const loginKeys: readonly GlobalFlagKey[] = ['user', 'password', 'authJwtToken']

/** The flags that say how to reach a cluster's members, and as whom. */
const accessKeys: readonly GlobalFlagKey[] = [...tlsKeys, ...loginKeys, 'proxyUrl']

/** The flags that are specific to one cluster and must not be applied to another. */
const clusterKeys: ReadonlySet<GlobalFlagKey> = new Set([
  ...(['endpoints', 'discoverySrv', 'discoverySrvName', 'insecureDiscovery'] as const),
  ...accessKeys,
])

/** The parsed command line and the environment, from which settings are resolved. */
export interface SettingsInput {
  readonly parsed: Pick<ParsedArgs, 'explicitFlags' | 'values'>
  readonly env: Environment
}

/**
 * Resolves every global flag from the command line, the environment, `context` and the defaults.
 */
export function resolveSettings(
  { parsed, env }: SettingsInput,
  context?: ClusterContext,
): Settings {
  const isEnvForOtherCluster = context?.isExplicit && !context.isGuardOnly && envSelectsCluster(env)
  // An empty flag that means "not given" leaves the setting to the context. It still overrides its
  // variable, on which printed commands rely.
  const isLeftToContext = ({ name, key, parse }: GlobalFlag): boolean =>
    parse.emptyMeaning === 'not given' &&
    parsed.explicitFlags.has(name) &&
    !hasValue(parsed.values[key]) &&
    hasValue(context?.values[key])
  const flags: SettingsLayer = {
    origin: 'flag',
    value(flag) {
      if (!parsed.explicitFlags.has(flag.name) || isLeftToContext(flag)) return undefined
      const value = parsed.values[flag.key]
      if (value instanceof ProxyUrl)
        return withSavedPassword(value, [env.ETCDCTL_PROXY_URL, context?.values.proxyUrl])
      if (!(value instanceof UserArg) || isEnvForOtherCluster) return value
      if (hasValue(parsed.values.password) || env.ETCDCTL_PASSWORD) return value
      // A suggested command has `--user NAME`, which must keep the password of `NAME:PASSWORD`.
      const userOfEnv = new UserArg(env.ETCDCTL_USER ?? '')
      return !value.isEmpty && userOfEnv.name === value.reveal() ? userOfEnv : value
    },
  }
  const variables: SettingsLayer = {
    origin: 'variable',
    value: (flag) => (isLeftToContext(flag) ? undefined : parseEnvVariable(flag, env)),
  }
  if (context === undefined || context.isGuardOnly) {
    const settings = { ...mergeLayers([flags, variables]), guardContext: context }
    const overrides = context?.overridesFor(settings.options)
    if (context === undefined || overrides === undefined) return settings
    const values = { ...context.values, ...overrides }
    const access: SettingsLayer = {
      origin: 'context',
      value: ({ key }) => (accessKeys.includes(key) ? values[key] : undefined),
    }
    return { ...mergeWithContext([flags, variables, access], context), context: undefined }
  }
  const contextValues = contextLayer(context)
  if (!context.isExplicit) return mergeWithContext([flags, variables, contextValues], context)
  return mergeWithContext(
    [flags, contextValues, isEnvForOtherCluster ? withoutClusterKeys(variables) : variables],
    context,
  )
}

/** A suggested command omits the proxy's password, so it is taken from a saved form of the URL. */
function withSavedPassword(url: ProxyUrl, savedUrls: readonly unknown[]): ProxyUrl {
  const candidates = savedUrls.map((it) =>
    it instanceof ProxyUrl ? it : new ProxyUrl(`${it ?? ''}`),
  )
  return candidates.find((it) => parseProxyUrl(it)?.urlWithoutPassword === url.reveal()) ?? url
}

/**
 * Resolves the settings for a second cluster. Its cluster-specific settings come only from
 * `context`.
 */
export function resolveOtherClusterSettings(
  { parsed, env }: SettingsInput,
  context: ClusterContext,
): Settings {
  const { all } = resolveSettings({ parsed, env })
  const layerFrom = (origin: SettingOrigin): SettingsLayer => ({
    origin,
    value: (flag) =>
      all.find((setting) => setting.flag === flag && setting.origin === origin)?.value,
  })
  const [flags, variables] = [
    withoutClusterKeys(layerFrom('flag')),
    withoutClusterKeys(layerFrom('variable')),
  ]
  return mergeWithContext([flags, contextLayer(context), variables], context)
}

/** Returns the settings that the command would have if no layer had a token. */
export function settingsWithoutToken(settings: Settings, env: Environment): Settings {
  const { all, guardContext: context } = settings
  const flags = all.filter(({ flag, origin }) => origin === 'flag' && flag.key !== 'authJwtToken')
  const parsed = {
    explicitFlags: new Set(flags.map(({ flag }) => flag.name)),
    values: Object.fromEntries(flags.map(({ flag, value }) => [flag.key, value])),
  }
  return resolveSettings(
    { parsed, env: { ...env, ETCDCTL_AUTH_JWT_TOKEN: undefined } },
    context && { ...context, values: { ...context.values, authJwtToken: undefined } },
  )
}

/** Returns whether the value of a flag is set and not empty. */
export const hasValue = (value: unknown): boolean => value !== undefined && `${value}` !== ''

const contextLayer = ({ values }: ClusterContext): SettingsLayer => ({
  origin: 'context',
  value: ({ key }) => values[key],
})

const withoutKeys = (layer: SettingsLayer, keys: ReadonlySet<GlobalFlagKey>): SettingsLayer => ({
  origin: layer.origin,
  value: (flag) => (keys.has(flag.key) ? undefined : layer.value(flag)),
})

const withoutClusterKeys = (layer: SettingsLayer): SettingsLayer => withoutKeys(layer, clusterKeys)

const identityKeys: ReadonlySet<GlobalFlagKey> = new Set(loginKeys)

/**
 * Merges layers, one of which is a context. If several layers name a user or a token, only the
 * credentials of the first are used. A layer that has only a password is kept, and its password
 * applies to that user.
 */
function mergeWithContext(layers: readonly SettingsLayer[], context: ClusterContext): Settings {
  const userFlags = globalFlags.filter(({ key }) => key === 'user' || key === 'authJwtToken')
  const namesUser = layers.map((layer) => userFlags.some((flag) => hasValue(layer.value(flag))))
  const filteredLayers = layers.map((layer, index) => {
    const isOverridden = namesUser[index] === true && index !== namesUser.indexOf(true)
    return isOverridden ? withoutKeys(layer, identityKeys) : layer
  })
  const usesContextUser = layers.every(
    (layer, index) => layer.origin !== 'context' || filteredLayers[index] === layer,
  )
  const passwordCommand = usesContextUser ? context.passwordCommand : undefined
  return { ...mergeLayers(filteredLayers), context, guardContext: context, passwordCommand }
}

function mergeLayers(layers: readonly SettingsLayer[]): Settings {
  const all = globalFlags.map((flag): Setting => {
    for (const layer of layers) {
      const value = layer.value(flag)
      if (value !== undefined) return { flag, value, origin: layer.origin }
    }
    return { flag, value: flag.default, origin: 'default' }
  })
  const values: Partial<Record<GlobalFlagKey, unknown>> = {}
  for (const { flag, value } of all) values[flag.key] = value
  const isCommandTimeoutSet = originOf('commandTimeoutMs', { all }) !== 'default'
  // The cast is safe because each value was produced by the parser or the default of its flag.
  const options = { ...values, isCommandTimeoutSet } as GlobalOptions
  return { all, options, context: undefined, guardContext: undefined, passwordCommand: undefined }
}

/** Parses the flag's environment variable. Returns undefined if it is unset or empty. */
export function parseEnvVariable(flag: Pick<Flag, 'name' | 'parse'>, env: Environment): unknown {
  const variable = envVariableName(flag.name)
  const text = env[variable]
  if (text === undefined || text === '') return undefined
  try {
    return flag.parse(text, undefined)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    const shownValue = goQuote(error.shownValue ?? text)
    const message = `invalid value ${shownValue} of environment variable ${variable}`
    throw new UsageError(`${message}: ${error.message}`, 'failure')
  }
}

/** Returns the names that begin like those of tsctl's variables, but belong to no global flag. */
export const findUnknownVariables = (env: Environment): string[] =>
  Object.keys(env)
    .filter((name) => /^(ETCD|TS)CTL_/i.test(name) && name !== 'ETCDCTL_API')
    .filter((name) => !globalFlags.some((flag) => envVariableName(flag.name) === name))
    .sort()

/**
 * Formats the settings for --debug: one line per flag, sorted, in the form of its environment
 * variable.
 */
export function formatDebugSettings(
  { parsed, env }: SettingsInput,
  { options, context }: Settings,
): string {
  const lines = globalFlags
    .map((flag) => `${envVariableName(flag.name)}=${formatSetting(flag, options[flag.key])}`)
    .sort()
  if (context !== undefined) lines.push(`using context ${context.name}`)
  for (const name of findUnknownVariables(env)) {
    if (name.startsWith('ETCDCTL_'))
      lines.push(`${name} is set, but does not correspond to any global flag`)
  }
  for (const flag of globalFlags) {
    if (parsed.explicitFlags.has(flag.name) && env[envVariableName(flag.name)] !== undefined) {
      lines.push(`--${flag.name} is set, so ${envVariableName(flag.name)} is ignored`)
    }
  }
  return lines.map((line) => `${line}\n`).join('')
}

/** Returns the layer that a setting comes from. */
export const originOf = (
  key: GlobalFlagKey,
  { all }: Pick<Settings, 'all'>,
): SettingOrigin | undefined => all.find(({ flag }) => flag.key === key)?.origin

/** Names the flag, the variable or the context that a setting comes from. */
export function describeOrigin(key: GlobalFlagKey, { all, guardContext }: Settings): string {
  const setting = all.find(({ flag }) => flag.key === key)
  if (setting?.origin === 'context') return `context ${guardContext?.name}`
  if (setting?.origin === 'variable') return envVariableName(setting.flag.name)
  return setting?.origin === 'flag' ? `--${setting.flag.name}` : 'default'
}

/** Formats a flag's value for display. */
export function formatSetting(flag: GlobalFlag, value: unknown): string {
  const text = formatFlagValue(flag, value)
  if (isPemText(text)) return '***'
  return Array.isArray(value) ? `[${text}]` : text
}

/** Formats a value in the syntax that the flag accepts, unless it is a secret. */
export function formatFlagValue(flag: GlobalFlag, value: unknown): string {
  if (flag.placeholder === 'duration')
    return formatGoDuration(BigInt(Math.round(Number(value) * 1e6)))
  return Array.isArray(value) ? value.join(',') : String(value ?? '')
}
