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
import { UsageError } from '../../framework/context.js'
import { allSettings, type FlagTexts, type Named } from './setting.js'

/** Sections that say who may come in. The last two are Go's own names, which etcd reads, too. */
const guardingSections: readonly string[] = [
  ...['client-transport-security', 'peer-transport-security', 'clienttlsinfo', 'peertlsinfo'],
]

/** By its key in lower case. */
const byKey: ReadonlyMap<string, Named> = new Map(
  allSettings.flatMap((setting) => {
    const { flag, former = [], keys = [] } = setting
    return [flag, ...former, ...keys].map((key) => [key.toLowerCase(), setting] as const)
  }),
)

const isSection = (key: string): boolean =>
  [...byKey.keys()].some((each) => each.startsWith(`${key}.`)) || guardingSections.includes(key)

/** @throws UsageError when the content is not YAML, or a key has a value that it cannot have */
export function readConfigFile(content: string): { texts: FlagTexts; unknown: string[] } {
  const texts = new Map<string, string>()
  const unknown: string[] = []
  const read = (part: unknown, path: readonly string[]): void => {
    for (const [key, value] of Object.entries(mapping(part, path.join('.') || 'the file'))) {
      const inner = [...path, key]
      const place = inner.join('.').toLowerCase()
      const setting = byKey.get(place)
      if (isSection(place)) read(value, inner)
      else if (isNothing(value)) continue
      else if (setting !== undefined) texts.set(setting.flag, textOf(setting, value))
      else if (guardingSections.includes(path[0]?.toLowerCase() ?? '')) throw notObeyed(inner)
      else unknown.push(inner.join('.'))
    }
  }
  read(parsed(content), [])
  return { texts: (name) => texts.get(name), unknown }
}

const isNothing = (value: unknown): boolean =>
  value === null || value === undefined || value === '' || (Array.isArray(value) && !value.length)

function notObeyed(path: readonly string[]): UsageError {
  const key = path.join('.')
  return new UsageError(
    `${key} in the configuration file is not a setting, so it guards nothing`,
    1,
  )
}

function parsed(content: string): unknown {
  try {
    // Of 1.1, as etcd's reader: `yes` and `off` are truth values there.
    return parse(content, { version: '1.1', uniqueKeys: true, intAsBigInt: true })
  } catch (error) {
    const [line] = String(error instanceof Error ? error.message : error).split('\n')
    throw new UsageError(`error converting YAML to JSON: ${line}`, 1)
  }
}

function mapping(value: unknown, what: string): Record<string, unknown> {
  if (value === null || value === undefined) return {}
  if (typeof value === 'object' && !Array.isArray(value)) return { ...value }
  throw new UsageError(`invalid ${what}: not a mapping`, 1)
}

function textOf(setting: Named, value: unknown): string {
  const { flag: name } = setting
  if (Array.isArray(value)) return value.map((each) => element(scalarText(name, each))).join(',')
  // A number without a unit stands for nanoseconds, as in Go's JSON.
  const isBareDuration =
    typeof value === 'bigint' && 'kind' in setting && setting.kind === 'duration'
  return isBareDuration ? `${value}ns` : scalarText(name, value)
}

/** A name may hold a comma of its own, which does not end it in a file. */
const element = (text: string): string =>
  /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text

/** A mapping, or a date without quotes, is not a text that anybody meant. */
function scalarText(name: string, value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value ?? '')
  throw new UsageError(`invalid ${name} in the configuration file: not a text`, 1)
}
