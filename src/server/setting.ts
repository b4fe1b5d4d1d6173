// This module defines the type of a server setting and the kinds of values that settings have. The
// kind determines how the text of a flag is parsed and how the value is written to the log.
import type { LogLevel } from '../platform/log.js'

/** The value type of each kind of setting. */
export interface SettingValues {
  text: string
  /** A path, or undefined if there is none. */
  directory: string | undefined
  file: string | undefined
  urls: readonly string[]
  names: readonly string[]
  /** A list of certificate common names, or one comma-separated string. */
  commonNames: string | readonly string[]
  /** The host names that an HTTP client may send. An empty string is a valid element. */
  hosts: readonly string[]
  /** A non-negative integer. */
  int: number
  /** An integer that may be negative. */
  signed: number
  /** Milliseconds, written as a plain number. */
  ms: number
  /** Milliseconds, written as a Go duration such as `5s`. */
  duration: number
  toggle: boolean
  version: string
  /** Milliseconds or a number of revisions, depending on the auto-compaction mode. */
  retention: number
  token: TokenConfig
  json: string
  level: LogLevel
}

/** The kind of token that clients present after they have logged in. */
export type TokenConfig =
  | { kind: 'simple' }
  | {
      kind: 'jwt'
      /** The JWT algorithm, such as RS256, ES384, HS512 or EdDSA. */
      signMethod: string
      ttlMs: number
      privateKeyFile?: string
      publicKeyFile?: string
    }

/**
 * The names and the help text of a setting. This type also describes those settings of etcd that
 * have no effect on this server.
 */
export interface SettingDescription {
  readonly flag: string
  /** The help text. */
  readonly about: string
  /** Former names of the flag. They are accepted, but not shown in the help. */
  readonly former?: readonly string[]
  /**
   * Additional keys for the setting in a configuration file. The flag name always works as a
   * top-level key.
   */
  readonly keys?: readonly string[]
  /** True if etcd accepts the setting only in configuration files. */
  readonly isKeyOnly?: boolean
}

interface SettingOptions extends Partial<SettingDescription> {
  /** True if etcd introduced the flag with the `experimental-` prefix. */
  readonly wasExperimental?: boolean
  /** The allowed values of a `choice` setting. */
  readonly options?: readonly string[]
  /** If true, the names of a `names` setting may be paths. */
  readonly isPath?: boolean
  /** If true, an empty string selects the default. */
  readonly isEmptyDefault?: boolean
  /** If true, zero or a negative number selects the default, because it is not a usable value. */
  readonly isZeroDefault?: boolean
  /** The name of the gate in `--feature-gates` that also sets this setting. */
  readonly gate?: string
  /**
   * Includes the setting in the configuration that is logged at startup, under its flag name
   * (`true`) or under the given name.
   */
  readonly log?: true | string
}

export interface Setting<T = unknown> extends SettingDescription, SettingOptions {
  readonly flag: string
  readonly about: string
  readonly kind: keyof SettingValues | 'choice'
  /** The default value. */
  readonly value: T
}

export type Settings = Readonly<Record<string, Setting>>

/** The type of the configuration object that a table of settings defines. */
export type ConfigOf<T extends Settings> = {
  -readonly [K in keyof T]: T[K] extends Setting<infer V> ? V : never
}

/** A row of a settings table. If it has no `flag`, the flag name is derived from the row's key. */
type SettingRow<T> = Omit<Setting<T>, 'flag'> & { readonly flag?: string }
export type SettingRows = Readonly<Record<string, SettingRow<unknown>>>
export type WithFlags<T extends SettingRows> = {
  readonly [K in keyof T]: T[K] extends SettingRow<infer V> ? Setting<V> : never
}

/**
 * Derives the flag name from a setting's key, without its unit. For example, `heartbeatIntervalMs`
 * becomes `heartbeat-interval`.
 */
const defaultFlagName = (name: string): string =>
  name.replace(/(Ms|Seconds|Years)$/, '').replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

/** Turns rows into settings by filling in each flag name and any former `experimental-` name. */
export function withFlags<T extends SettingRows>(rows: T): WithFlags<T> {
  const settings = Object.entries(rows).map(([name, { wasExperimental, ...rowFields }]) => {
    const { flag = defaultFlagName(name) } = rowFields
    return [
      name,
      { flag, ...(wasExperimental && { former: [`experimental-${flag}`] }), ...rowFields },
    ]
  })
  // The cast is safe, because the keys and the value types are unchanged.
  return Object.fromEntries(settings) as WithFlags<T>
}

type RowFactory<T> = (value: T, about: string, extraOptions?: SettingOptions) => SettingRow<T>

const kind =
  <K extends keyof SettingValues>(
    kind: K,
    kindOptions: SettingOptions = {},
  ): RowFactory<SettingValues[K]> =>
  (value, about, extraOptions) => ({ kind, value, about, ...kindOptions, ...extraOptions })

/** The constructors for the rows of a settings table, one for each kind. */
export const rowFactories: { readonly [K in keyof SettingValues]: RowFactory<SettingValues[K]> } = {
  text: kind('text'),
  directory: kind('directory'),
  file: kind('file'),
  urls: kind('urls'),
  names: kind('names'),
  commonNames: kind('commonNames'),
  hosts: kind('hosts'),
  int: kind('int'),
  signed: kind('signed'),
  ms: kind('ms'),
  duration: kind('duration', { isEmptyDefault: true }),
  toggle: kind('toggle'),
  version: kind('version'),
  retention: kind('retention', { isEmptyDefault: true }),
  token: kind('token', { isEmptyDefault: true }),
  json: kind('json', { isEmptyDefault: true }),
  level: kind('level', { isEmptyDefault: true }),
}

/** Returns a constructor for rows whose value must be one of `options`. */
export const choice =
  <T extends string>(options: readonly T[]) =>
  <D extends T | undefined>(
    value: D,
    about: string,
    extraOptions?: SettingOptions,
  ): SettingRow<T | D> => {
    return { kind: 'choice', options, value, about, isEmptyDefault: true, ...extraOptions }
  }

/** Returns the configuration in which every setting has its default value. */
export const defaultsOf = <T extends Settings>(settings: T): ConfigOf<T> =>
  // Each key maps to the default of its setting, but the compiler cannot track keys through
  // `Object.entries`.
  Object.fromEntries(
    Object.entries(settings).map(([name, { value }]) => [name, value]),
  ) as ConfigOf<T>
