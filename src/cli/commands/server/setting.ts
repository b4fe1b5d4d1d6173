// setting.ts: every setting of etcd's server from 3.5 to 3.7: those that our server's table has,
// and those that set nothing here. The parser of flags, the reader of configuration files and the
// manual go by these lists, and a test holds them against the lists of the releases.

import type { Setting, SettingDescription } from '../../../server/setting.js'
import { logSettings, settings } from '../../../server/settings.js'
import type { Environment } from '../../framework/command.js'
import { type UnsupportedSetting, unsupportedSettings } from './unsupported-settings.js'

export type {
  Setting,
  SettingDescription,
  SettingValues,
  TokenConfig,
} from '../../../server/setting.js'
export type { LogSettings, ServerConfig } from '../../../server/settings.js'
export { logSettings, settings, type UnsupportedSetting, unsupportedSettings }

/** The settings of a member that etcd has as features, too, by the names of those. */
export const settingsByGate: ReadonlyMap<string, string> = new Map(
  Object.entries(settings).flatMap(([name, { gate }]) =>
    gate === undefined ? [] : [[gate, name]],
  ),
)

/** Sets several others. */
export const featureGatesSetting: SettingDescription = {
  flag: 'feature-gates',
  about: `name=true,...; known: ${[...settingsByGate.keys()].toSorted().join(', ')}`,
}

export const allSettings: readonly (SettingDescription | Setting | UnsupportedSetting)[] = [
  ...Object.values({ ...settings, ...logSettings }),
  featureGatesSetting,
  ...unsupportedSettings,
]

/** What was given for a flag, by its name; undefined: nothing. */
export type FlagLookup = (name: string) => string | undefined

/**
 * Flags as typed, by their camel case name, and variables; a flag beats its variable. An empty
 * variable is none, as in etcd: what a file of variables leaves empty keeps its default.
 */
export function createFlagLookup(
  flags: Readonly<Record<string, unknown>>,
  env: Environment,
): FlagLookup {
  return (name) => {
    const value = flags[camelCase(name)]
    if (value !== undefined) return String(value)
    const variable = `ETCD_${name.toUpperCase().replaceAll('-', '_')}`
    return unquoteEnvValue(env[variable] ?? env[`\ufeff${variable}`] ?? '') || undefined
  }
}

/**
 * A file of variables is read by a shell, by systemd, or by a container engine. The last leaves in
 * the value what the others take away: blanks and the CR of Windows at its end, and one pair of
 * quotes around it. The byte-order mark of Windows stays in front of the first name.
 */
function unquoteEnvValue(value: string): string {
  const text = value.trim()
  return /^(["'])((?!\1).)*\1$/s.test(text) ? text.slice(1, -1) : text
}

const camelCase = (name: string): string =>
  name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())
