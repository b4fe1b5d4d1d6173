// This module parses an etcd configuration file (--config-file, YAML or JSON) and converts it to
// flag values:
//
//   in the file                         flag                   value
//   name: m1                            name                   m1
//   log-outputs: [stderr]        ──►    log-outputs            stderr
//   client-transport-security:
//     cert-file: server.pem             cert-file              server.pem
//
// Keys are case-insensitive flag names, some of them nested in sections. A key without a value
// keeps the default. As in etcd, the file is the only source of settings: flags and environment
// variables are ignored.
//
// etcd ignores unknown keys, whereas this server logs a warning for each. An unknown key in a TLS
// section prevents the server from starting, because such a key was probably meant to restrict
// access. So does a misplaced special space, or a zero-width character in a key, because either may
// hide such a setting.

import { type Document, isAlias, isPair, isScalar, parseDocument, visit } from 'yaml'
import { normalizeLineEnds } from '../../../data/documents/file-text.js'
import {
  describeInvisible,
  escapeInvisible,
  hasZeroWidth,
} from '../../../data/documents/invisible-characters.js'
import { hasSpecialSpace } from '../../../data/documents/special-spaces.js'
import { findHiddenText } from '../../../data/documents/text-mistakes.js'
import { findSpaceProblem, findSyntaxError, lineAt } from '../../../data/documents/yaml-errors.js'
import { UsageError } from '../../command.js'
import { allSettings, type FlagLookup, type SettingDescription } from './setting.js'

/**
 * The sections that control access. The last two are the Go field names, which etcd also accepts.
 */
const securitySections: readonly string[] = [
  'client-transport-security',
  'peer-transport-security',
  'clienttlsinfo',
  'peertlsinfo',
]

/** The settings, indexed by each of their lowercase configuration keys. */
const settingsByKey: ReadonlyMap<string, SettingDescription> = new Map(
  allSettings.flatMap((setting) => {
    const { flag, former = [], keys = [] } = setting
    return [flag, ...former, ...keys].map((key) => [key.toLowerCase(), setting] as const)
  }),
)

const isSection = (key: string): boolean =>
  [...settingsByKey.keys()].some((item) => item.startsWith(`${key}.`)) ||
  securitySections.includes(key)

export interface ConfigFile {
  readonly flagLookup: FlagLookup
  readonly unknownKeys: readonly string[]
  /** One sentence for each text that YAML has changed by reading it as a number or a boolean. */
  readonly typeWarnings: readonly string[]
}

/**
 * Parses the file into flag values and a list of unknown keys.
 * @throws UsageError if the content is not YAML or a key has an invalid value
 */
export function parseConfigFile(content: string): ConfigFile {
  const text = normalizeLineEnds(content)
  const document = parseYaml(text)
  const valuesByFlag = new Map<string, string>()
  const unknownKeys: string[] = []
  const readSection = (section: unknown, path: readonly string[]): void => {
    for (const [key, value] of Object.entries(
      expectMapping(section, path.join('.') || 'configuration file'),
    )) {
      const keyPath = [...path, key]
      const dottedKey = keyPath.join('.').toLowerCase()
      const setting = settingsByKey.get(dottedKey)
      if (hasZeroWidth(key) || hasSpecialSpace(key)) {
        const line = describeLine(lineAt(text, text.indexOf(key)))
        throw new UsageError(`${line}: ${describeInvisible(key)}`, 'failure')
      }
      if (isSection(dottedKey)) readSection(value, keyPath)
      else if (isEmptyValue(value)) continue
      else if (setting !== undefined) valuesByFlag.set(setting.flag, toFlagValue(setting, value))
      else if (securitySections.includes(path[0]?.toLowerCase() ?? ''))
        throw unknownSecurityKeyError(keyPath)
      else unknownKeys.push(escapeInvisible(keyPath.join('.')))
    }
  }
  readSection(resolveContent(document), [])
  const typeWarnings = describeChangedTexts(document, text)
  return { flagLookup: (name) => valuesByFlag.get(name), unknownKeys, typeWarnings }
}

const describeLine = (line: number): string => `configuration file, line ${line}`

/** The kinds of settings whose values are names or paths. */
const textKinds: readonly string[] = ['text', 'directory', 'file', 'names', 'commonNames']

const isTextSetting = (setting: SettingDescription): boolean =>
  'kind' in setting && textKinds.includes(String(setting.kind))

/**
 * Describes each name or path that YAML has changed, as it changes 010 to 8. The changed text stays
 * in effect, because a member may have stored its data under it.
 */
function describeChangedTexts(document: Document, text: string): string[] {
  const warnings: string[] = []
  visit(document, {
    Node(role, node, ancestors) {
      const scalar = isAlias(node) ? node.resolve(document) : node
      if (role === 'key' || !isScalar(scalar) || typeof scalar.value === 'object') return
      const changed = String(scalar.value)
      if (changed === scalar.source) return
      const keyPath = ancestors.filter(isPair).map(({ key }) => String(key))
      const key = keyPath.filter((name) => name !== '<<').join('.')
      const setting = settingsByKey.get(key.toLowerCase())
      if (!setting || !isTextSetting(setting)) return
      warnings.push(
        `${describeLine(lineAt(text, node.range?.[0] ?? 0))}: YAML reads ${key} as ${changed}, ` +
          `not as ${scalar.source}; put the value in quotes: "${changed}" keeps its present ` +
          'meaning, which a member that already has data needs',
      )
    },
  })
  return warnings
}

const isEmptyValue = (value: unknown): boolean =>
  value === null || value === undefined || value === '' || (Array.isArray(value) && !value.length)

function unknownSecurityKeyError(path: readonly string[]): UsageError {
  const key = escapeInvisible(path.join('.'))
  const problem = 'is not a known TLS setting and would not be enforced'
  return new UsageError(`${key} in the configuration file ${problem}`, 'failure')
}

const invalid = (problem: string): UsageError =>
  new UsageError(`error converting YAML to JSON: ${problem}`, 'failure')

/** The library's own messages are not used, because they may quote a password. */
function parseYaml(content: string): Document {
  // etcd parses YAML 1.1, in which `yes` and `off` are booleans.
  const document = parseDocument(content, { version: '1.1', uniqueKeys: true, intAsBigInt: true })
  const problem =
    findSyntaxError(document, content) ?? findSpaceProblem(content) ?? findHiddenText(content)
  if (problem !== undefined) throw invalid(`line ${problem.line}: ${problem.message}`)
  return document
}

function resolveContent(document: Document): unknown {
  try {
    return document.toJS()
  } catch {
    throw invalid('cannot resolve an alias; quote text that starts with *')
  }
}

function expectMapping(value: unknown, description: string): Record<string, unknown> {
  if (value === null || value === undefined) return {}
  if (typeof value === 'object' && !Array.isArray(value)) return { ...value }
  throw new UsageError(`invalid ${description}: not a mapping`, 'failure')
}

function toFlagValue(setting: SettingDescription, value: unknown): string {
  const { flag: name } = setting
  if (Array.isArray(value))
    return value.map((item) => quoteListItem(scalarText(name, item))).join(',')
  // A duration without a unit is in nanoseconds, as in Go's JSON encoding.
  const isBareDuration =
    typeof value === 'bigint' && 'kind' in setting && setting.kind === 'duration'
  return isBareDuration ? `${value}ns` : scalarText(name, value)
}

/**
 * Quotes a list item that contains a comma or a quote, so that it stays one item in the
 * comma-separated flag value.
 */
const quoteListItem = (text: string): string =>
  /[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text

/**
 * Converts a scalar to text. A mapping or an unquoted date is rejected, because its string form is
 * not what the author intended.
 */
function scalarText(name: string, value: unknown): string {
  if (typeof value !== 'object' || value === null) return String(value ?? '')
  throw new UsageError(`invalid ${name} in the configuration file: not a string`, 'failure')
}
