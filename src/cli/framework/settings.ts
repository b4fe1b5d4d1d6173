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
import { durationText } from '../../protocol/etcd/duration.js'
import { type Environment, goQuote, UsageError } from './context.js'
import { namesCluster } from './contexts/location.js'
import {
  type ClusterContext,
  type GlobalFlag,
  type GlobalOptions,
  globalFlags,
  type Key,
  type Origin,
  type Setting,
  type Settings,
  variableOf,
} from './global-flags.js'
import type { Flag, Parsed } from './parse.js'
import { ValueError } from './values.js'

/** One layer of settings. Undefined: it says nothing about the flag. */
interface SettingsLayer {
  readonly origin: Origin
  value(flag: GlobalFlag): unknown
}

/** What is about one cluster, and must not go to another. */
const clusterKeys: ReadonlySet<Key> = new Set([
  ...(['endpoints', 'discoverySrv', 'discoverySrvName', 'insecureDiscovery'] as const),
  ...(['insecureTransport', 'insecureSkipTlsVerify', 'cacert', 'cert', 'key'] as const),
  ...(['user', 'password', 'authJwtToken'] as const),
])

export interface Given {
  readonly parsed: Pick<Parsed, 'given' | 'values'>
  readonly env: Environment
}

export function settingsOf({ parsed, env }: Given, context?: ClusterContext): Settings {
  const flags: SettingsLayer = {
    origin: 'flag',
    value: ({ name, key }) => (parsed.given.has(name) ? parsed.values[key] : undefined),
  }
  const variables: SettingsLayer = { origin: 'variable', value: (flag) => fromVariable(flag, env) }
  if (context === undefined) return settled([flags, variables])
  const own = layerOf(context)
  if (!context.isNamed) return withContext([flags, variables, own], context)
  return withContext([flags, own, namesCluster(env) ? aboutAny(variables) : variables], context)
}

/** For a cluster beside the one that the command is about: it has its own settings or none. */
export function settingsElsewhere({ parsed, env }: Given, context: ClusterContext): Settings {
  const { all } = settingsOf({ parsed, env })
  const given = (origin: Origin): SettingsLayer => ({
    origin,
    value: (flag) => all.find((one) => one.flag === flag && one.origin === origin)?.value,
  })
  const [flags, variables] = [aboutAny(given('flag')), aboutAny(given('variable'))]
  return withContext([flags, layerOf(context), variables], context)
}

const layerOf = ({ values }: ClusterContext): SettingsLayer => ({
  origin: 'context',
  value: ({ key }) => values[key],
})

const without = (layer: SettingsLayer, keys: ReadonlySet<Key>): SettingsLayer => ({
  origin: layer.origin,
  value: (flag) => (keys.has(flag.key) ? undefined : layer.value(flag)),
})

const aboutAny = (layer: SettingsLayer): SettingsLayer => without(layer, clusterKeys)

const identityKeys: ReadonlySet<Key> = new Set(['user', 'password', 'authJwtToken'])

/** The first layer that names a user does so alone; a password without one is for that user. */
function withContext(layers: readonly SettingsLayer[], context: ClusterContext): Settings {
  const namingFlags = globalFlags.filter(({ key }) => key === 'user' || key === 'authJwtToken')
  const isNaming = layers.map((layer) => namingFlags.some((flag) => !!layer.value(flag)))
  const kept = layers.map((layer, at) => {
    const isAnother = isNaming[at] === true && at !== isNaming.indexOf(true)
    return isAnother ? without(layer, identityKeys) : layer
  })
  const isKept = layers.every((layer, at) => layer.origin !== 'context' || kept[at] === layer)
  const passwordCommand = isKept ? context.passwordCommand : undefined
  return { ...settled(kept), context, passwordCommand }
}

function settled(layers: readonly SettingsLayer[]): Settings {
  const all = globalFlags.map((flag): Setting => {
    for (const layer of layers) {
      const value = layer.value(flag)
      if (value !== undefined) return { flag, value, origin: layer.origin }
    }
    return { flag, value: flag.default, origin: 'default' }
  })
  const values: Partial<Record<Key, unknown>> = {}
  for (const { flag, value } of all) values[flag.key] = value
  const timeout = all.find(({ flag }) => flag.key === 'commandTimeoutMs')
  // Each key has a value of the type that its flag reads.
  const options = { ...values, commandTimeoutGiven: timeout?.origin !== 'default' } as GlobalOptions
  return { all, options, context: undefined, passwordCommand: undefined }
}

/** The value that the flag's variable holds; undefined without one, or with an empty one. */
export function fromVariable(flag: Pick<Flag, 'name' | 'read'>, env: Environment): unknown {
  const variable = variableOf(flag.name)
  const text = env[variable]
  if (text === undefined || text === '') return undefined
  try {
    return flag.read(text, undefined)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    const problem = `invalid value ${goQuote(text)} of environment variable ${variable}`
    throw new UsageError(`${problem}: ${error.message}`, 1)
  }
}

/** What --debug says first: one line a flag, by name, as the variable that would set it. */
export function debugLines(
  parsed: Parsed,
  { options, context }: { options: GlobalOptions; context?: { name: string } | undefined },
  env: Environment,
): string {
  const lines = globalFlags
    .map((flag) => `${variableOf(flag.name)}=${shownValue(flag, options[flag.key])}`)
    .sort()
  if (context !== undefined) lines.push(`the context ${context.name} counts`)
  const known = new Set([...globalFlags.map((flag) => variableOf(flag.name)), 'ETCDCTL_API'])
  const strangers = Object.keys(env).filter((name) => name.startsWith('ETCDCTL_'))
  for (const name of strangers.sort()) {
    if (!known.has(name)) lines.push(`${name} is set, but is not the variable of a global flag`)
  }
  for (const flag of globalFlags) {
    if (parsed.given.has(flag.name) && env[variableOf(flag.name)] !== undefined) {
      lines.push(`--${flag.name} was given: ${variableOf(flag.name)} does not count`)
    }
  }
  return lines.map((line) => `${line}\n`).join('')
}

/** A value as the flag would take it, without what is secret. */
export function shownValue(flag: GlobalFlag, value: unknown): string {
  if (flag.isSecret) return value === '' ? '' : '***'
  if (flag.key === 'user') return String(value).replace(/:.*/s, ':***')
  const text = valueText(flag, value)
  return Array.isArray(value) ? `[${text}]` : text
}

export function valueText(flag: GlobalFlag, value: unknown): string {
  if (flag.placeholder === 'duration') return durationText(BigInt(Math.round(Number(value) * 1e6)))
  return Array.isArray(value) ? value.join(',') : String(value ?? '')
}
