// This module collects every server setting of etcd 3.5 to 3.7, both those that this server
// implements and those that have no effect here. The flag parser, the configuration file reader and
// the manual all use these lists, and a test compares them with the flags of the etcd releases.

import type { Setting, SettingDescription } from '../../../server/setting.js'
import { logSettings, settings } from '../../../server/settings.js'
import type { Environment } from '../../command.js'
import { type UnsupportedSetting, unsupportedSettings } from './unsupported-settings.js'

export type {
  Setting,
  SettingDescription,
  SettingValues,
  TokenConfig,
} from '../../../server/setting.js'

import { camelCase } from '../../command-line/arguments/declaration.js'

export type { LogSettings, ServerConfig } from '../../../server/settings.js'
export { logSettings, settings, type UnsupportedSetting, unsupportedSettings }

/** Maps the name of an etcd feature gate to the server setting that it controls. */
export const settingsByGate: ReadonlyMap<string, string> = new Map(
  Object.entries(settings).flatMap(([name, { gate }]) =>
    gate === undefined ? [] : [[gate, name]],
  ),
)

/** The --feature-gates flag, which sets several other settings. */
export const featureGatesSetting: SettingDescription = {
  flag: 'feature-gates',
  about:
    `feature gates as NAME=true,...; ` +
    `known: ${[...settingsByGate.keys()].toSorted().join(', ')}`,
}

export const allSettings: readonly (SettingDescription | Setting | UnsupportedSetting)[] = [
  ...Object.values({ ...settings, ...logSettings }),
  featureGatesSetting,
  ...unsupportedSettings,
]

/** Returns the value specified for the flag `name`, or undefined if there is none. */
export type FlagLookup = (name: string) => string | undefined

/**
 * Combines the command-line flags (keyed by camelCase name) with the ETCD_* variables. A flag takes
 * precedence over its variable. As in etcd, an empty variable counts as unset, so `ETCD_NAME=` in
 * an environment file keeps the default. Each variable is also looked up with a byte-order mark in
 * front of its name. An environment file written on Windows may start with that mark, and container
 * engines treat it as part of the first variable's name.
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
 * Removes surrounding whitespace, including a Windows CR, and one pair of surrounding quotes from a
 * variable's value. Shells and systemd do this when they read an environment file, but container
 * engines do not.
 */
function unquoteEnvValue(value: string): string {
  const text = value.trim()
  return /^(["'])((?!\1).)*\1$/s.test(text) ? text.slice(1, -1) : text
}
