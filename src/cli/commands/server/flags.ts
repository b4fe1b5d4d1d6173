// This module declares and parses the server flags, using etcd's flag names, ETCD_* variables and
// error messages. `tsctl server` and `tsctl run` share it.

import type { LogLevel } from '../../../platform/log.js'
import { listWithoutUserInfo } from '../../../platform/user-info.js'
import { type ConfigOf, defaultsOf, type Settings } from '../../../server/setting.js'
import { UsageError } from '../../command.js'
import type { ArgsDeclaration } from '../../command-line/arguments/declaration.js'
import {
  anyText,
  emptyMeans,
  parseBool,
  textOf,
  ValueError,
} from '../../command-line/arguments/flag-values.js'
import {
  allSettings,
  type FlagLookup,
  featureGatesSetting,
  type LogSettings,
  logSettings,
  type ServerConfig,
  type SettingDescription,
  settings,
  settingsByGate,
  type UnsupportedSetting,
  unsupportedSettings,
} from './setting.js'
import { formatDefault, helpPlaceholder, parseSettingValue, valueKindOf } from './setting-values.js'

export interface ServerSettings {
  /** The settings that were specified by a flag or an environment variable. */
  overrides: Partial<ServerConfig>
  log: LogSettings
  /** The flags that were specified but have no effect in this server. */
  ignored: readonly string[]
}

/**
 * Declares the server flags on `command`, omitting those in `except`. A command that passes
 * `except` (`tsctl run`) has its own defaults, so its help does not show the server's defaults.
 */
export function declareServerFlags<Flags>(
  command: ArgsDeclaration<Flags>,
  { except }: { except?: readonly string[] } = {},
) {
  for (const setting of allSettings) {
    const { flag, about, former = [], isKeyOnly } = setting
    if (isKeyOnly || except?.includes(flag)) continue
    const placeholder =
      'kind' in setting ? helpPlaceholder(setting) : 'isSwitch' in setting ? '' : ' <string>'
    const option = command.createOption(`--${flag}${placeholder}`, about)
    if ('kind' in setting && except === undefined) option.default(undefined, formatDefault(setting))
    const valueKind = 'kind' in setting ? valueKindOf(setting) : undefined
    const parse = emptyMeans('as in etcd', valueKind === undefined ? anyText : textOf(valueKind))
    if (placeholder !== '') option.argParser(parse)
    // An unsupported boolean flag accepts any value instead of only a boolean, like the flags that
    // etcd itself ignores.
    if ('isSwitch' in setting) option.argParser(parse)
    command.addOption(isUnsupported(setting) ? option.hideHelp() : option)
    for (const formerFlag of former) {
      const formerOption = command.createOption(`--${formerFlag}${placeholder}`, about).hideHelp()
      command.addOption(placeholder === '' ? formerOption : formerOption.argParser(parse))
    }
  }
  return command
}

const isUnsupported = (setting: SettingDescription): setting is UnsupportedSetting =>
  unsupportedSettings.includes(setting)

/**
 * Parses the server and log settings from flag values, skipping the flags in `except`.
 * @throws UsageError
 */
export function parseServerSettings(
  flagLookup: FlagLookup,
  { logLevel, except = [] }: { logLevel: LogLevel; except?: readonly string[] },
): ServerSettings {
  const allowedFlagLookup: FlagLookup = (name) =>
    except.includes(name) ? undefined : flagLookup(name)
  const gates = parseFlagValue(
    featureGatesSetting.flag,
    allowedFlagLookup(featureGatesSetting.flag) ?? '',
    parseFeatureGates,
  )
  return {
    overrides: { ...gates.config, ...parseSettings(settings, allowedFlagLookup) },
    log: {
      ...defaultsOf(logSettings),
      level: logLevel,
      ...parseSettings(logSettings, allowedFlagLookup),
    },
    ignored: [
      ...gates.ignored.map((name) => `${featureGatesSetting.flag}=${name}`),
      ...unsupportedSettings
        .filter((setting) => requestsUnsupportedBehavior(setting, allowedFlagLookup))
        .map(({ flag }) => flag),
    ],
  }
}

/**
 * Parses the settings in `table` that have a value.
 * @throws UsageError
 */
function parseSettings<T extends Settings>(table: T, flagLookup: FlagLookup): Partial<ConfigOf<T>> {
  const entries = Object.entries(table).flatMap(([name, setting]) => {
    const text = flagValueOf(setting, flagLookup)
    if (text === undefined || (text === '' && setting.isEmptyDefault)) return []
    const parse = (candidate: string) =>
      parseSettingValue(candidate, { setting, otherFlags: flagLookup })
    return [[name, parseFlagValue(setting.flag, text, parse)]]
  })
  // The cast is safe: the entries have the names of the settings in `table`, and each value was
  // parsed according to its setting.
  return Object.fromEntries(entries) as Partial<ConfigOf<T>>
}

/** Returns the value of a setting under its current name or a former one. */
function flagValueOf(
  { flag, former = [] }: SettingDescription,
  flagLookup: FlagLookup,
): string | undefined {
  for (const name of [flag, ...former]) {
    const text = flagLookup(name)
    if (text !== undefined) return text
  }
  return undefined
}

/**
 * Parses a flag value with `parse`.
 * @throws UsageError naming the flag if the value is invalid
 */
function parseFlagValue<T>(flag: string, text: string, parse: (text: string) => T): T {
  try {
    return parse(text)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new UsageError(
      `invalid value "${text}" for flag --${flag}: ${error.message}`,
      'invalidServerFlag',
    )
  }
}

/**
 * Returns whether an unsupported setting was given a value that this server ignores, which calls
 * for a warning.
 * @throws UsageError if ignoring the value would be unsafe
 */
function requestsUnsupportedBehavior(setting: UnsupportedSetting, flagLookup: FlagLookup): boolean {
  const { flag, about, allowedValues, silentValues = [] } = setting
  const rawText = flagValueOf(setting, flagLookup)
  const text = setting.isSwitch ? normalizeBoolean(rawText) : rawText
  if (text === undefined || silentValues.includes(text)) return false
  if (allowedValues === undefined) return true
  if (text === '' || allowedValues.includes(text)) return false
  const allowedSuffix = allowedValues.map((candidate) => `, only ${candidate}`).join('')
  const given = `--${flag}=${listWithoutUserInfo(text)}`
  throw new UsageError(
    `${given} is not supported by this server${allowedSuffix}: ${about}`,
    'failure',
  )
}

/**
 * Normalizes the various spellings of a boolean to `true` or `false`. Other text is returned
 * unchanged.
 */
function normalizeBoolean(text: string | undefined): string | undefined {
  try {
    return text === undefined ? undefined : String(parseBool(text))
  } catch {
    return text
  }
}

/**
 * The feature gates that are accepted but have no effect in this server. The flags that they
 * replaced in etcd 3.6 have no effect either.
 */
const ignoredGates: readonly string[] = [
  'FastLeaseKeepAlive',
  'PriorityRequest',
  'StopGRPCServiceOnDefrag',
  'TxnModeWriteWithSharedBuffer',
]

interface FeatureGates {
  readonly config: Partial<ServerConfig>
  /** The names of the gates that were specified but have no effect in this server. */
  readonly ignored: readonly string[]
}

/**
 * Parses --feature-gates. The error messages are those of Kubernetes, whose feature gate library
 * etcd uses.
 * @throws ValueError
 */
export function parseFeatureGates(text: string): FeatureGates {
  const config: Record<string, boolean> = {}
  const ignored: string[] = []
  for (const gate of text.split(',').filter((item) => item !== '')) {
    const [name = '', value] = gate.split('=', 2)
    if (value === undefined) throw new ValueError(`missing bool value for ${name}`)
    const setting = settingsByGate.get(name)
    if (setting === undefined && !ignoredGates.includes(name)) {
      throw new ValueError(`unrecognized feature gate: ${name}`)
    }
    const isEnabled = parseGateValue(name, value)
    if (setting === undefined) ignored.push(name)
    else config[setting] = isEnabled
  }
  return { config, ignored }
}

function parseGateValue(name: string, value: string): boolean {
  try {
    return parseBool(value)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new ValueError(`invalid value of ${name}=${value}, err: ${error.message}`)
  }
}
