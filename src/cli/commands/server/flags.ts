// flags.ts: the flags of a member, with the names, variables (ETCD_*) and texts of etcd. The
// commands that start a server share them.

import type { LogLevel } from '../../../platform/log.js'
import { type ConfigOf, defaultsOf, type Settings } from '../../../server/setting.js'
import { UsageError } from '../../framework/context.js'
import type { Declaration } from '../../framework/parse.js'
import { boolean, ValueError } from '../../framework/values.js'
import {
  allSettings,
  type FlagTexts,
  gates,
  gatesSetting,
  type InertSetting,
  inertSettings,
  type LogSettings,
  logSettings,
  type Named,
  type ServerConfig,
  settings,
} from './setting.js'
import { defaultText, placeholder, settingValue } from './setting-values.js'

export interface ServerSettings {
  /** What was given, by a flag or its variable. */
  given: Partial<ServerConfig>
  log: LogSettings
  /** Flags that were given and set nothing here. */
  inert: readonly string[]
}

/**
 * Declares the flags.
 * @param except those that make no sense for a command that decides by itself. It has defaults of
 * its own, too, so help does not tell those of a server.
 */
export function serverWords<Flags>(
  command: Declaration<Flags>,
  { except }: { except?: readonly string[] } = {},
) {
  for (const setting of allSettings) {
    const { flag, about, former = [], isKeyOnly } = setting
    if (isKeyOnly || except?.includes(flag)) continue
    const value =
      'kind' in setting ? placeholder(setting) : 'isSwitch' in setting ? '' : ' <string>'
    const option = command.createOption(`--${flag}${value}`, about)
    if ('kind' in setting && except === undefined) option.default(undefined, defaultText(setting))
    // A switch that sets nothing may have any text, as etcd's own ignored flags may.
    if ('isSwitch' in setting) option.argParser((text) => text)
    command.addOption(isInert(setting) ? option.hideHelp() : option)
    for (const each of former)
      command.addOption(command.createOption(`--${each}${value}`, about).hideHelp())
  }
  return command
}

const isInert = (setting: Named): setting is InertSetting => inertSettings.includes(setting)

/** @throws UsageError */
export function serverSettings(
  texts: FlagTexts,
  { logLevel, except = [] }: { logLevel: LogLevel; except?: readonly string[] },
): ServerSettings {
  const asked: FlagTexts = (name) => (except.includes(name) ? undefined : texts(name))
  const gates = checked(gatesSetting.flag, asked(gatesSetting.flag) ?? '', featureGates)
  return {
    given: { ...gates.config, ...values(settings, asked) },
    log: { ...defaultsOf(logSettings), level: logLevel, ...values(logSettings, asked) },
    inert: [
      ...gates.inert.map((name) => `${gatesSetting.flag}=${name}`),
      ...inertSettings.filter((setting) => isMissed(setting, asked)).map(({ flag }) => flag),
    ],
  }
}

/** @throws UsageError */
function values<T extends Settings>(table: T, texts: FlagTexts): Partial<ConfigOf<T>> {
  const given = Object.entries(table).flatMap(([name, setting]) => {
    const text = textOf(setting, texts)
    if (text === undefined || (text === '' && setting.isEmptyDefault)) return []
    const read = (one: string) => settingValue(one, { setting, others: texts })
    return [[name, checked(setting.flag, text, read)]]
  })
  return Object.fromEntries(given) as Partial<ConfigOf<T>> // names and kinds are those of the table
}

/** The text that was given for a setting under any of its names. */
function textOf({ flag, former = [] }: Named, texts: FlagTexts): string | undefined {
  for (const name of [flag, ...former]) {
    const text = texts(name)
    if (text !== undefined) return text
  }
  return undefined
}

/** @throws UsageError naming the flag whose text cannot be read */
function checked<T>(flag: string, text: string, read: (text: string) => T): T {
  try {
    return read(text)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new UsageError(`invalid value "${text}" for flag --${flag}: ${error.message}`, 2)
  }
}

/** Whether it asks for something that is not done. @throws UsageError if that is dangerous */
function isMissed(setting: InertSetting, texts: FlagTexts): boolean {
  const { flag, about, only, same = [] } = setting
  const given = textOf(setting, texts)
  const text = setting.isSwitch ? plain(given) : given
  if (text === undefined || same.includes(text)) return false
  if (only === undefined) return true
  if (text === '' || only.includes(text)) return false
  const taken = only.map((one) => `, only ${one}`).join('')
  throw new UsageError(`--${flag}=${text} is not supported here${taken}: ${about}`, 1)
}

/** A switch has several texts for true and for false. */
function plain(text: string | undefined): string | undefined {
  try {
    return text === undefined ? undefined : String(boolean(text))
  } catch {
    return text
  }
}

/** What others stand for is not there to be chosen, as with the flags that they were before 3.6. */
const inertGates: readonly string[] = [
  ...['FastLeaseKeepAlive', 'PriorityRequest', 'StopGRPCServiceOnDefrag'],
  'TxnModeWriteWithSharedBuffer',
]

interface FeatureGates {
  readonly config: Partial<ServerConfig>
  /** Names of those that were given and set nothing here. */
  readonly inert: readonly string[]
}

/** Errors have the texts of Kubernetes, whose list of gates etcd uses. @throws ValueError */
export function featureGates(text: string): FeatureGates {
  const config: Record<string, boolean> = {}
  const inert: string[] = []
  for (const gate of text.split(',').filter((each) => each !== '')) {
    const [name = '', value] = gate.split('=', 2)
    if (value === undefined) throw new ValueError(`missing bool value for ${name}`)
    const setting = gates.get(name)
    if (setting === undefined && !inertGates.includes(name)) {
      throw new ValueError(`unrecognized feature gate: ${name}`)
    }
    const isOn = truth(name, value)
    if (setting === undefined) inert.push(name)
    else config[setting] = isOn
  }
  return { config, inert }
}

function truth(name: string, value: string): boolean {
  try {
    return boolean(value)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    throw new ValueError(`invalid value of ${name}=${value}, err: ${error.message}`)
  }
}
