// settings.ts: where the value of each global flag comes from. Each place is asked in turn:
//
//     flag, context named for this command, variable, context chosen by `use`, default
//
// Credentials stay with the cluster and the user that they were given for, so some values do not
// count although nobody else has one: variables about the cluster, when ETCDCTL_ENDPOINTS says that
// it is another one than the context; the password of one user, when a layer before names another.
// Without a context all is as with etcdctl: value by value.
//
// A variable that cannot be read is an error, unlike in etcdctl: a script that sets a time limit
// means it. Other variables named ETCDCTL_ are not ours to judge (ETCDCTL_API is in every
// tutorial), so only --debug mentions them.
import { formatGoDuration } from '../../protocol/etcd/duration.js'
import { type Environment, goQuote, UsageError } from './command.js'
import { envSelectsCluster } from './contexts/location.js'
import { ValueError } from './flag-values.js'
import {
  type ClusterContext,
  envVariableName,
  type GlobalFlag,
  type GlobalFlagKey,
  type GlobalOptions,
  globalFlags,
  type Setting,
  type SettingOrigin,
  type Settings,
} from './global-flags.js'
import type { Flag, ParsedArgs } from './parse.js'

/** One layer of settings. Undefined: it says nothing about the flag. */
interface SettingsLayer {
  readonly origin: SettingOrigin
  value(flag: GlobalFlag): unknown
}

/** What is about one cluster, and must not go to another. */
const clusterKeys: ReadonlySet<GlobalFlagKey> = new Set([
  ...(['endpoints', 'discoverySrv', 'discoverySrvName', 'insecureDiscovery'] as const),
  ...(['insecureTransport', 'insecureSkipTlsVerify', 'cacert', 'cert', 'key'] as const),
  ...(['user', 'password', 'authJwtToken'] as const),
])

export interface SettingsInput {
  readonly parsed: Pick<ParsedArgs, 'explicitFlags' | 'values'>
  readonly env: Environment
}

export function resolveSettings(
  { parsed, env }: SettingsInput,
  context?: ClusterContext,
): Settings {
  const flags: SettingsLayer = {
    origin: 'flag',
    value: ({ name, key }) => (parsed.explicitFlags.has(name) ? parsed.values[key] : undefined),
  }
  const variables: SettingsLayer = {
    origin: 'variable',
    value: (flag) => parseEnvVariable(flag, env),
  }
  if (context === undefined) return mergeLayers([flags, variables])
  const contextValues = contextLayer(context)
  if (!context.isExplicit) return mergeWithContext([flags, variables, contextValues], context)
  return mergeWithContext(
    [flags, contextValues, envSelectsCluster(env) ? withoutClusterKeys(variables) : variables],
    context,
  )
}

/** For a cluster beside the one that the command is about: it has its own settings or none. */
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

const contextLayer = ({ values }: ClusterContext): SettingsLayer => ({
  origin: 'context',
  value: ({ key }) => values[key],
})

const withoutKeys = (layer: SettingsLayer, keys: ReadonlySet<GlobalFlagKey>): SettingsLayer => ({
  origin: layer.origin,
  value: (flag) => (keys.has(flag.key) ? undefined : layer.value(flag)),
})

const withoutClusterKeys = (layer: SettingsLayer): SettingsLayer => withoutKeys(layer, clusterKeys)

const identityKeys: ReadonlySet<GlobalFlagKey> = new Set(['user', 'password', 'authJwtToken'])

/** The first layer that names a user does so alone; a password without one is for that user. */
function mergeWithContext(layers: readonly SettingsLayer[], context: ClusterContext): Settings {
  const userFlags = globalFlags.filter(({ key }) => key === 'user' || key === 'authJwtToken')
  const namesUser = layers.map((layer) => userFlags.some((flag) => !!layer.value(flag)))
  const filteredLayers = layers.map((layer, index) => {
    const isOverridden = namesUser[index] === true && index !== namesUser.indexOf(true)
    return isOverridden ? withoutKeys(layer, identityKeys) : layer
  })
  const usesContextUser = layers.every(
    (layer, index) => layer.origin !== 'context' || filteredLayers[index] === layer,
  )
  const passwordCommand = usesContextUser ? context.passwordCommand : undefined
  return { ...mergeLayers(filteredLayers), context, passwordCommand }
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
  const timeout = all.find(({ flag }) => flag.key === 'commandTimeoutMs')
  // Each key has a value of the type that its flag reads.
  const options = { ...values, isCommandTimeoutSet: timeout?.origin !== 'default' } as GlobalOptions
  return { all, options, context: undefined, passwordCommand: undefined }
}

/** The value that the flag's variable holds; undefined without one, or with an empty one. */
export function parseEnvVariable(flag: Pick<Flag, 'name' | 'parse'>, env: Environment): unknown {
  const variable = envVariableName(flag.name)
  const text = env[variable]
  if (text === undefined || text === '') return undefined
  try {
    return flag.parse(text, undefined)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    const message = `invalid value ${goQuote(text)} of environment variable ${variable}`
    throw new UsageError(`${message}: ${error.message}`, 1)
  }
}

/** What --debug says first: one line a flag, by name, as the variable that would set it. */
export function formatDebugSettings(
  parsed: ParsedArgs,
  { options, context }: { options: GlobalOptions; context?: { name: string } | undefined },
  env: Environment,
): string {
  const lines = globalFlags
    .map((flag) => `${envVariableName(flag.name)}=${formatMaskedValue(flag, options[flag.key])}`)
    .sort()
  if (context !== undefined) lines.push(`the context ${context.name} counts`)
  const knownVariables = new Set([
    ...globalFlags.map((flag) => envVariableName(flag.name)),
    'ETCDCTL_API',
  ])
  const etcdctlVariables = Object.keys(env).filter((name) => name.startsWith('ETCDCTL_'))
  for (const name of etcdctlVariables.sort()) {
    if (!knownVariables.has(name))
      lines.push(`${name} is set, but is not the variable of a global flag`)
  }
  for (const flag of globalFlags) {
    if (parsed.explicitFlags.has(flag.name) && env[envVariableName(flag.name)] !== undefined) {
      lines.push(`--${flag.name} was given: ${envVariableName(flag.name)} does not count`)
    }
  }
  return lines.map((line) => `${line}\n`).join('')
}

/** A value as the flag would take it, without what is secret. */
export function formatMaskedValue(flag: GlobalFlag, value: unknown): string {
  if (flag.isSecret) return value === '' ? '' : '***'
  if (flag.key === 'user') return String(value).replace(/:.*/s, ':***')
  const text = formatFlagValue(flag, value)
  return Array.isArray(value) ? `[${text}]` : text
}

export function formatFlagValue(flag: GlobalFlag, value: unknown): string {
  if (flag.placeholder === 'duration')
    return formatGoDuration(BigInt(Math.round(Number(value) * 1e6)))
  return Array.isArray(value) ? value.join(',') : String(value ?? '')
}
