// This module turns the text of an input file of `tsctl import` into keys, with the parser of its
// format. Exports and JSON Lines are read elsewhere, because they need not fit in memory.
import {
  type DocumentNode,
  type FlatSettings,
  flattenMapping,
  type ImportEntry,
  type ListRule,
  type MistakeListener,
  notAMappingMessage,
  SyntaxProblem,
  type WrittenName,
  WrittenProblem,
} from '../../documents/document.js'
import { looksLikeEnv, parseEnv } from '../../documents/env.js'
import { formatOfFileName, type InputFormat } from '../../documents/input-format.js'
import { toVisibleName } from '../../documents/invisible-characters.js'
import { looksLikeJson, tryParseJson } from '../../documents/json.js'
import {
  nestedCharactersMax,
  parseFileText,
  parseYamlText,
  tooLargeMessage,
} from '../../documents/parse-document.js'
import { findTextMistakes } from '../../documents/text-mistakes.js'
import type { KeyEntry } from './entry-source.js'
import {
  mayBeEmptyDump,
  mayBeFilteredList,
  parseConsulExport,
  parseGetDocument,
  parseGetOutput,
  refuseLoneDumpItem,
} from './key-lists.js'

export interface ParsedEntries extends FlatSettings {
  readonly entries: KeyEntry[]
  /** `get` and Consul list the full keys of a store, whereas a person writes names of settings. */
  readonly origin: 'get' | 'consul' | 'settings'
  /** The names at the top level of a file of settings. */
  readonly topNames: readonly WrittenName[]
}

interface ParseOptions {
  readonly file: string
  readonly separator: string
  /** The default is the format that the name of `file` stands for, or else a detected one. */
  readonly format?: InputFormat | undefined
  readonly lists?: ListRule | undefined
  readonly onMistake?: MistakeListener
}

/**
 * Returns the key-value entries of a file, in file order.
 * @throws InputError naming the file, the line and the problem
 */
export function parseEntries(fileText: string, options: ParseOptions): Promise<ParsedEntries> {
  const { file, format = formatOfFileName(file), onMistake } = options
  const formats = 'JSON, YAML, .env or .properties'
  const mayBeToml = format !== 'env' && format !== 'properties'
  return parseFileText(fileText, { file, formats, mayBeToml, holdsKeys: true }, async (text) => {
    const listedKeys = parseGetOutput(text, options)
    if (listedKeys !== undefined) return keyList('get', listedKeys)
    for (const mistake of findTextMistakes(text, { isCrLineEnd: format === 'properties' }))
      onMistake?.(mistake)
    if (format === 'properties') return flatSettings(await parseProperties(text, onMistake))
    if (format === 'env') return flatSettings(parseEnv(text, onMistake))
    if (format === 'yaml') return parseAsYaml(text, options)
    if (format === 'jsonl') onMistake?.(new WrittenProblem(1, notJsonLinesMessage))
    if (format === 'json' || looksLikeJson(text)) return parseAsJson(text, options)
    return parseEnvOrYaml(text, options)
  })
}

const notJsonLinesMessage = 'expected JSON Lines, one {"key":…,"value":…} line per key'

async function parseProperties(text: string, onMistake?: MistakeListener): Promise<ImportEntry[]> {
  return (await import('../../documents/properties.js')).parseProperties(text, onMistake)
}

async function parseAsYaml(text: string, options: ParseOptions): Promise<ParsedEntries> {
  // JSON is also YAML, and its parser is 20 times faster.
  const json = looksLikeJson(text) ? tryParseJson(text) : undefined
  if (json !== undefined && !(json instanceof SyntaxProblem))
    return fromDocument(json, text, options)
  try {
    return fromDocument(await parseYamlText(text, options.onMistake), text, options)
  } catch (error) {
    const mayBeEnv = options.format === undefined && looksLikeEnv(text)
    if (!mayBeEnv || !(error instanceof WrittenProblem)) throw error
    const problem = `${error.message}; if this is a .env file, pass --format env`
    options.onMistake?.(new WrittenProblem(error.line, problem))
    return parseEnvOrYaml(text, options)
  }
}

/** Broken JSON is often valid YAML with other values, so only --format makes it another format. */
async function parseAsJson(text: string, options: ParseOptions): Promise<ParsedEntries> {
  const root = tryParseJson(text)
  if (!(root instanceof SyntaxProblem)) return fromDocument(root, text, options)
  await parseEnvOrYaml(text, { ...options, onMistake: () => undefined }).catch((error: unknown) => {
    // The error of another format would only confuse the author.
    throw error instanceof WrittenProblem ? root : error
  })
  const format = looksLikeEnv(text) ? 'env' : 'yaml'
  const advice = `if the file is not meant as JSON, pass --format ${format}, or name it *.${format}`
  throw new WrittenProblem(root.line, `${root.message}; ${advice}`)
}

/** Detects the format of a text that is not JSON. */
async function parseEnvOrYaml(text: string, options: ParseOptions): Promise<ParsedEntries> {
  const { onMistake } = options
  if (!looksLikeEnv(text)) return fromDocument(await parseYamlText(text, onMistake), text, options)
  const entries = parseEnv(text, onMistake)
  const ambiguous = await findAmbiguousEntry(entries, text)
  const problem =
    'the formats .env and .properties read this value differently; choose one with --format'
  if (ambiguous !== undefined) onMistake?.(new WrittenProblem(ambiguous.line, problem))
  return flatSettings(entries)
}

/**
 * Returns the first entry of a detected `.env` file that Java would read differently, if the text
 * may be a `.properties` file: it has a name with a dot, which no shell accepts.
 */
async function findAmbiguousEntry(
  entries: readonly ImportEntry[],
  text: string,
): Promise<ImportEntry | undefined> {
  if (!entries.some(({ key }) => key.includes('.'))) return undefined
  const properties = await parseProperties(text).catch((error: unknown) => {
    if (error instanceof WrittenProblem) return undefined
    throw error
  })
  if (properties === undefined) return undefined
  return entries.find(({ value }, index) => !properties[index]?.value.equals(value))
}

function fromDocument(root: DocumentNode, text: string, options: ParseOptions): ParsedEntries {
  if (root.kind === 'list') return keyList('consul', parseConsulExport(root))
  if (root.kind === 'text') throw new WrittenProblem(root.line, notAMappingMessage)
  refuseLoneDumpItem(root, options)
  const listedKeys = parseGetDocument(root, options)
  if (listedKeys !== undefined) return keyList('get', listedKeys)
  if (text.length > nestedCharactersMax) throw new WrittenProblem(1, tooLargeMessage)
  const topNames = Array.from(root.nameLines, ([name, line]) => ({ name, line }))
  const { entries, ...names } = flattenMapping(root, options)
  if (mayBeEmptyDump(entries)) {
    const problem = 'the input looks like the output of `get -w json` without any keys'
    options.onMistake?.(new WrittenProblem(root.line, problem))
  }
  if (mayBeFilteredList(root)) {
    const problem =
      'the input looks like a filtered export or `get -w json`, but would be read as settings; ' +
      'keep its header or its revision fields'
    options.onMistake?.(new WrittenProblem(root.line, problem))
  }
  return { entries: entries.map(withoutLease), ...names, origin: 'settings', topNames }
}

const noNames = { emptyNames: [], possibleFields: [], lookalikeNames: [] }

function flatSettings(entries: ImportEntry[]): ParsedEntries {
  const topNames = entries.map(({ key, line }) => ({ name: `${key}`, line }))
  const lookalikeNames = topNames
    .map((it) => ({ ...it, visibleName: toVisibleName(it.name) }))
    .filter(({ name, visibleName }) => visibleName !== '' && visibleName !== name.trim())
  const names = { ...noNames, lookalikeNames }
  return { entries: entries.map(withoutLease), ...names, origin: 'settings', topNames }
}

/** A file of settings has no syntax for a lease. */
const withoutLease = (entry: ImportEntry): KeyEntry => ({ ...entry, lease: 0n })

function keyList(origin: 'get' | 'consul', entries: KeyEntry[]): ParsedEntries {
  return { entries, ...noNames, origin, topNames: [] }
}
