// setting.ts: one setting of a server, and the kinds of values that settings have. A kind says how
// a text is read (commands/server/setting-values.ts) and how the log writes the value.
import type { LogLevel } from '../platform/log.js'

/** The value of each kind of setting. */
export interface SettingValues {
  text: string
  /** Undefined: there is none. */
  directory: string | undefined
  file: string | undefined
  urls: readonly string[]
  names: readonly string[]
  /** As a list, or as text with commas. */
  commonNames: string | readonly string[]
  /** What a browser or another client names as the other end; an empty one is one of them. */
  origins: readonly string[]
  /** At least zero. */
  int: number
  signed: number
  /** Milliseconds, written as such, and as Go writes spans of time. */
  ms: number
  duration: number
  toggle: boolean
  version: string
  /** Milliseconds or revisions, as the mode of compactions says. */
  retention: number
  token: TokenConfig
  json: string
  level: LogLevel
}

/** What clients show after they logged in. */
export type TokenConfig =
  | { kind: 'simple' }
  | {
      kind: 'jwt'
      /** RS256, ES384, HS512, EdDSA, ... */
      signMethod: string
      ttlMs: number
      privateKeyFile?: string
      publicKeyFile?: string
    }

/** How a setting is called and what it is for, whether or not it sets anything here. */
export interface SettingDescription {
  readonly flag: string
  readonly about: string
  /** Flags that it was before. Help does not show them. */
  readonly former?: readonly string[]
  /** Where else a configuration file may have it: at the top under its name is always possible. */
  readonly keys?: readonly string[]
  /** Etcd has it in configuration files alone. */
  readonly isKeyOnly?: boolean
}

interface SettingOptions extends Partial<SettingDescription> {
  /** Etcd had it as an experimental flag first. */
  readonly wasExperimental?: boolean
  /** The texts that a choice allows. */
  readonly options?: readonly string[]
  /** An empty text stands for the default. */
  readonly isEmptyDefault?: boolean
  /** So does zero, because nothing would work with it. */
  readonly isZeroDefault?: boolean
  /** The name among `--feature-gates` that sets it, too. */
  readonly gate?: string
  /** In the first line of the log, under the name of the flag or another one. */
  readonly log?: true | string
}

export interface Setting<T = unknown> extends SettingDescription, SettingOptions {
  readonly flag: string
  readonly about: string
  readonly kind: keyof SettingValues | 'choice'
  /** The default. */
  readonly value: T
}

export type Settings = Readonly<Record<string, Setting>>

/** What a table of settings sets. */
export type ConfigOf<T extends Settings> = {
  -readonly [K in keyof T]: T[K] extends Setting<infer V> ? V : never
}

/** Its flag may follow from its name in the table. */
type SettingRow<T> = Omit<Setting<T>, 'flag'> & { readonly flag?: string }
export type SettingRows = Readonly<Record<string, SettingRow<unknown>>>
export type WithFlags<T extends SettingRows> = {
  readonly [K in keyof T]: T[K] extends SettingRow<infer V> ? Setting<V> : never
}

/** `heartbeatIntervalMs` is --heartbeat-interval. */
const defaultFlagName = (name: string): string =>
  name.replace(/(Ms|Seconds|Years)$/, '').replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)

export function withFlags<T extends SettingRows>(rows: T): WithFlags<T> {
  const settings = Object.entries(rows).map(([name, { wasExperimental, ...row }]) => {
    const { flag = defaultFlagName(name) } = row
    return [name, { flag, ...(wasExperimental && { former: [`experimental-${flag}`] }), ...row }]
  })
  return Object.fromEntries(settings) as WithFlags<T> // the same names, each with its row
}

type RowFactory<T> = (value: T, about: string, extraOptions?: SettingOptions) => SettingRow<T>

const kind =
  <K extends keyof SettingValues>(
    kind: K,
    kindOptions: SettingOptions = {},
  ): RowFactory<SettingValues[K]> =>
  (value, about, extraOptions) => ({ kind, value, about, ...kindOptions, ...extraOptions })

/** Makes a row of a table of settings, by kind. */
export const row: { readonly [K in keyof SettingValues]: RowFactory<SettingValues[K]> } = {
  text: kind('text'),
  directory: kind('directory'),
  file: kind('file'),
  urls: kind('urls'),
  names: kind('names'),
  commonNames: kind('commonNames'),
  origins: kind('origins'),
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

/** A row whose text is one of a few. */
export const choice =
  <T extends string>(options: readonly T[]) =>
  <D extends T | undefined>(
    value: D,
    about: string,
    extraOptions?: SettingOptions,
  ): SettingRow<T | D> => {
    return { kind: 'choice', options, value, about, isEmptyDefault: true, ...extraOptions }
  }

export const defaultsOf = <T extends Settings>(settings: T): ConfigOf<T> =>
  // Each name has the value of its setting; the compiler cannot follow names through entries.
  Object.fromEntries(
    Object.entries(settings).map(([name, { value }]) => [name, value]),
  ) as ConfigOf<T>
