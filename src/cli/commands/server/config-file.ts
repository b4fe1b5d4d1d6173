// config-file.ts: a configuration file of etcd (--config-file), YAML or JSON, as texts of flags:
//
//   name: m1                            name                   m1
//   log-outputs: [stderr]        ──►    log-outputs            stderr
//   client-transport-security:
//     cert-file: server.pem             cert-file              server.pem
//
// Keys are names of flags, in capitals or not; some stand in sections. A key without a value leaves
// the default. As with etcd the file is the only source: no flag and no variable adds to it.
//
// Etcd passes over keys that it does not know. Here the log warns of them, and inside a section
// about TLS they stop the server: whoever wrote one there wanted to keep somebody out.
import { parse } from 'yaml'
import { UsageError } from '../../framework/command.js'
import { allSettings, type FlagLookup, type SettingDescription } from './setting.js'

/** Sections that say who may come in. The last two are Go's own names, which etcd reads, too. */
const securitySections: readonly string[] = [
  'client-transport-security',
  'peer-transport-security',
  'clienttlsinfo',
  'peertlsinfo',
]

/** By its key in lower case. */
const settingsByKey: ReadonlyMap<string, SettingDescription> = new Map(
  allSettings.flatMap((setting) => {
    const { flag, former = [], keys = [] } = setting
    return [flag, ...former, ...keys].map((key) => [key.toLowerCase(), setting] as const)
  }),
)

const isSection = (key: string): boolean =>
  [...settingsByKey.keys()].some((item) => item.startsWith(`${key}.`)) ||
  securitySections.includes(key)

/** @throws UsageError when the content is not YAML, or a key has a value that it cannot have */
export function readConfigFile(content: string): { texts: FlagLookup; unknownKeys: string[] } {
  const texts = new Map<string, string>()
  const unknownKeys: string[] = []
  const readSection = (section: unknown, path: readonly string[]): void => {
    for (const [key, value] of Object.entries(
      expectMapping(section, path.join('.') || 'the file'),
    )) {
      const keyPath = [...path, key]
      const dottedKey = keyPath.join('.').toLowerCase()
      const setting = settingsByKey.get(dottedKey)
      if (isSection(dottedKey)) readSection(value, keyPath)
      else if (isEmptyValue(value)) continue
      else if (setting !== undefined) texts.set(setting.flag, toFlagValue(setting, value))
      else if (securitySections.includes(path[0]?.toLowerCase() ?? ''))
        throw unknownSecurityKeyError(keyPath)
      else unknownKeys.push(keyPath.join('.'))
    }
  }
  readSection(parseYaml(content), [])
  return { texts: (name) => texts.get(name), unknownKeys }
}

const isEmptyValue = (value: unknown): boolean =>
  value === null || value === undefined || value === '' || (Array.isArray(value) && !value.length)

function unknownSecurityKeyError(path: readonly string[]): UsageError {
  const key = path.join('.')
  return new UsageError(
    `${key} in the configuration file is not a setting, so it guards nothing`,
    1,
  )
}

function parseYaml(content: string): unknown {
  try {
    // Of 1.1, as etcd's reader: `yes` and `off` are truth values there.
    return parse(content, { version: '1.1', uniqueKeys: true, intAsBigInt: true })
  } catch (error) {
    const [line] = String(error instanceof Error ? error.message : error).split('\n')
    throw new UsageError(`error converting YAML to JSON: ${line}`, 1)
  }
}

function expectMapping(value: unknown, description: string): Record<string, unknown> {
  if (value === null || value === undefined) return {}
  if (typeof value === 'object' && !Array.isArray(value)) return { ...value }
  throw new UsageError(`invalid ${description}: not a mapping`, 1)
}

function toFlagValue(setting: SettingDescription, value: unknown): string {
  const { flag: name } = setting
  if (Array.isArray(value))
    return value.map((item) => quoteListItem(scalarText(name, item))).join(',')
  // A number without a unit stands for nanoseconds, as in Go's JSON.
  const isBareDuration =
    typeof value === 'bigint' && 'kind' in setting && setting.kind === 'duration'
  return isBareDuration ? `${value}ns` : scalarText(name, value)
}

/** A name may hold a comma of its own, which does not end it in a file. */
const quoteListItem = (text: string): string =>
  /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text

/** A mapping, or a date without quotes, is not a text that anybody meant. */
function scalarText(name: string, value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value ?? '')
  throw new UsageError(`invalid ${name} in the configuration file: not a text`, 1)
}
