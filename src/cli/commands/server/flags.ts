// flags.ts: the flags of a member, with the names, variables (ETCD_*) and texts of etcd. The
// commands that start a server share them.

import type { LogLevel } from '../../../platform/log.js'
import { type ConfigOf, defaultsOf, type Settings } from '../../../server/setting.js'
import { UsageError } from '../../framework/command.js'
import { parseBool, ValueError } from '../../framework/flag-values.js'
import type { ArgsDeclaration } from '../../framework/parse.js'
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
import { formatDefault, helpPlaceholder, parseSettingValue } from './setting-values.js'

export interface ServerSettings {
  /** What was given, by a flag or its variable. */
  overrides: Partial<ServerConfig>
  log: LogSettings
  /** Flags that were given and set nothing here. */
  ignored: readonly string[]
}

/**
 * Declares the flags.
 * @param except those that make no sense for a command that decides by itself. It has defaults of
 * its own, too, so help does not tell those of a server.
 */
export function declareServerFlags<Flags>(
  command: ArgsDeclaration<Flags>,
  { except }: { except?: readonly string[] } = {},
) {
  for (const setting of allSettings) {
    const { flag, about, former = [], isKeyOnly } = setting
    if (isKeyOnly || except?.includes(flag)) continue
    const value =
      'kind' in setting ? helpPlaceholder(setting) : 'isSwitch' in setting ? '' : ' <string>'
    const option = command.createOption(`--${flag}${value}`, about)
    if ('kind' in setting && except === undefined) option.default(undefined, formatDefault(setting))
    // A switch that sets nothing may have any text, as etcd's own ignored flags may.
    if ('isSwitch' in setting) option.argParser((text) => text)
    command.addOption(isUnsupported(setting) ? option.hideHelp() : option)
    for (const item of former)
      command.addOption(command.createOption(`--${item}${value}`, about).hideHelp())
  }
  return command
}

const isUnsupported = (setting: SettingDescription): setting is UnsupportedSetting =>
  unsupportedSettings.includes(setting)

/** @throws UsageError */
export function parseServerSettings(
  texts: FlagLookup,
  { logLevel, except = [] }: { logLevel: LogLevel; except?: readonly string[] },
): ServerSettings {
  const allowedTexts: FlagLookup = (name) => (except.includes(name) ? undefined : texts(name))
  const gates = parseFlagValue(
    featureGatesSetting.flag,
    allowedTexts(featureGatesSetting.flag) ?? '',
    parseFeatureGates,
  )
  return {
    overrides: { ...gates.config, ...parseSettings(settings, allowedTexts) },
    log: {
      ...defaultsOf(logSettings),
      level: logLevel,
      ...parseSettings(logSettings, allowedTexts),
    },
    ignored: [
      ...gates.ignored.map((name) => `${featureGatesSetting.flag}=${name}`),
      ...unsupportedSettings
        .filter((setting) => requestsUnsupportedBehavior(setting, allowedTexts))
        .map(({ flag }) => flag),
    ],
  }
}

/** @throws UsageError */
function parseSettings<T extends Settings>(table: T, texts: FlagLookup): Partial<ConfigOf<T>> {
  const entries = Object.entries(table).flatMap(([name, setting]) => {
    const text = flagValueOf(setting, texts)
    if (text === undefined || (text === '' && setting.isEmptyDefault)) return []
    const parse = (candidate: string) =>
      parseSettingValue(candidate, { setting, otherFlags: texts })
    return [[name, parseFlagValue(setting.flag, text, parse)]]
  })
  return Object.fromEntries(entries) as Partial<ConfigOf<T>> // names and kinds are those of the table
}

/** The text that was given for a setting under any of its names. */
function flagValueOf(
  { flag, former = [] }: SettingDescription,
  texts: FlagLookup,
): string | undefined {
  for (const name of [flag, ...former]) {
    const text = texts(name)
    if (text !== undefined) return text
  }
  return undefined
}

/** @throws UsageError naming the flag whose text cannot be read */
function parseFlagValue<T>(flag: string, text: string, parse: (text: string) => T): T {
  try {
    return parse(text)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new UsageError(`invalid value "${text}" for flag --${flag}: ${error.message}`, 2)
  }
}

/** Whether it asks for something that is not done. @throws UsageError if that is dangerous */
function requestsUnsupportedBehavior(setting: UnsupportedSetting, texts: FlagLookup): boolean {
  const { flag, about, allowedValues, silentValues = [] } = setting
  const rawText = flagValueOf(setting, texts)
  const text = setting.isSwitch ? normalizeBoolean(rawText) : rawText
  if (text === undefined || silentValues.includes(text)) return false
  if (allowedValues === undefined) return true
  if (text === '' || allowedValues.includes(text)) return false
  const allowedSuffix = allowedValues.map((candidate) => `, only ${candidate}`).join('')
  throw new UsageError(`--${flag}=${text} is not supported here${allowedSuffix}: ${about}`, 1)
}

/** A switch has several texts for true and for false. */
function normalizeBoolean(text: string | undefined): string | undefined {
  try {
    return text === undefined ? undefined : String(parseBool(text))
  } catch {
    return text
  }
}

/** What others stand for is not there to be chosen, as with the flags that they were before 3.6. */
const ignoredGates: readonly string[] = [
  'FastLeaseKeepAlive',
  'PriorityRequest',
  'StopGRPCServiceOnDefrag',
  'TxnModeWriteWithSharedBuffer',
]

interface FeatureGates {
  readonly config: Partial<ServerConfig>
  /** Names of those that were given and set nothing here. */
  readonly ignored: readonly string[]
}

/** Errors have the texts of Kubernetes, whose list of gates etcd uses. @throws ValueError */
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
