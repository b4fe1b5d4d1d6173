// This module parses the input files of `tsctl import` that are not tsctl exports: JSON or YAML
// objects, `.env` files, the output of `get -w json`, and Consul exports. Nested field names become
// the path segments of a key:
//
//     { "db": { "host": "a", "port": 5432 } }     db/host = a, db/port = 5432
import { UsageError } from '../../framework/command.js'
import {
  type DocumentNode,
  decodeBase64,
  duplicateNameMessage,
  flattenMapping,
  type ImportEntry,
  type ListNode,
  notAMappingMessage,
  SyntaxProblem,
  WrittenProblem,
} from './document.js'
import { looksLikeJson, parseJson } from './json.js'

/**
 * The size limit for JSON objects and YAML documents, in characters. The YAML parser needs about
 * 200 bytes of memory per byte of input.
 */
const nestedCharactersMax = 4 * 1024 * 1024

/**
 * Detects the format of `text` and returns its key-value entries in file order.
 * @throws UsageError naming the file, the line and the problem
 */
export async function parseEntries(
  text: string,
  { file, separator }: { file: string; separator: string },
): Promise<ImportEntry[]> {
  if (text.trim() === '') throw new UsageError(`${file}: the input is empty`, 1)
  // Classic Mac OS files end their lines with CR alone.
  const normalizedText = text.includes('\n') ? text : text.replaceAll('\r', '\n')
  try {
    if (/^\s*```/.test(normalizedText))
      throw new WrittenProblem(1, 'remove the Markdown code fence (```)')
    if (isEnvFile(normalizedText, file)) return parseEnvFile(normalizedText)
    if (isGetJsonOutput(normalizedText)) return parseGetJsonOutput(normalizedText)
    const root = await parseDocument(normalizedText)
    if (root.kind === 'list') return parseConsulExport(root)
    if (root.kind === 'text') throw new WrittenProblem(root.line, notAMappingMessage)
    if (normalizedText.length > nestedCharactersMax) throw new WrittenProblem(1, tooLargeMessage)
    return [...flattenMapping(root, separator)]
  } catch (error) {
    if (!(error instanceof WrittenProblem)) throw error
    if (!hasEnvFileName(file) && looksLikeToml(normalizedText, file))
      throw new UsageError(`${file}: TOML and INI are not supported; use JSON, YAML or .env`, 1)
    throw new UsageError(`${file}, line ${error.line}: ${error.message}`, 1)
  }
}

/** Detects TOML or INI by the file name, or by a `[section]` line and a `name = value` line. */
const looksLikeToml = (text: string, file: string): boolean =>
  /\.(toml|ini)$/i.test(file) ||
  (/^\[\[?[A-Za-z_][\w."' -]*\]\]?[ \t]*(#.*)?$/m.test(text) && /^[\w.-]+[ \t]*=/m.test(text))

const tooLargeMessage =
  'a nested document cannot exceed 4 MB; write one {"key":…,"value":…} line per key'

/**
 * Parses `text` as JSON or YAML. JSON is almost a subset of YAML, but is tried first because it
 * parses 20 times faster.
 */
async function parseDocument(text: string): Promise<DocumentNode> {
  const jsonResult = looksLikeJson(text) ? tryParseJson(text) : undefined
  if (jsonResult !== undefined && !(jsonResult instanceof SyntaxProblem)) return jsonResult
  if (text.length > nestedCharactersMax) throw jsonResult ?? new WrittenProblem(1, tooLargeMessage)
  const { parseYaml } = await import('./yaml.js')
  try {
    return parseYaml(text)
  } catch (error) {
    // If the text looks like JSON, report the JSON error: a YAML error would only confuse its
    // author.
    throw jsonResult ?? error
  }
}

function tryParseJson(text: string): DocumentNode | SyntaxProblem {
  try {
    return parseJson(text)
  } catch (error) {
    if (error instanceof SyntaxProblem) return error
    throw error
  }
}

/**
 * Returns whether `text` is the output of `get -w json`, which starts with a `header` object. A
 * configuration file may also start with a `header` field, so the object must also begin with
 * `cluster_id` or be empty.
 */
export const isGetJsonOutput = (text: string): boolean =>
  /^\s*\{\s*"header"\s*:\s*\{\s*("cluster_id"|\})/.test(text)

/**
 * Parses the output of `get -w json`.
 * @throws WrittenProblem
 */
function parseGetJsonOutput(text: string): ImportEntry[] {
  const decodeField = (kv: unknown, name: string): Buffer => {
    const base64: unknown = (kv as Record<string, unknown> | null)?.[name] ?? ''
    const bytes = typeof base64 === 'string' ? decodeBase64(base64) : undefined
    if (bytes === undefined) throw new WrittenProblem(1, 'not valid output of `get -w json`')
    return bytes
  }
  let response: { kvs?: unknown[] }
  try {
    response = JSON.parse(text)
  } catch (error) {
    throw new WrittenProblem(1, `the output of \`get -w json\` is corrupt: ${error}`)
  }
  const { kvs = [] } = response
  return kvs.map((kv) => ({
    key: decodeField(kv, 'key'),
    value: decodeField(kv, 'value'),
    line: 1,
  }))
}

/**
 * Parses the output of `consul kv export`, `[{"key":"app/host","flags":0,"value":"ZGIx"}]`, or a
 * response of Consul's API, which names the fields `Key`, `Flags` and `Value`.
 * @throws WrittenProblem
 */
function parseConsulExport({ items, line }: ListNode): ImportEntry[] {
  if (items.some(({ kind }) => kind !== 'names')) throw new WrittenProblem(line, notAMappingMessage)
  return items.map((item) => {
    const [key, value] = [consulField(item, 'key'), consulField(item, 'value')]
    if (key === undefined || consulField(item, 'flags') === undefined) {
      const hint = 'write one {"key":…,"value":…} line per key instead'
      throw new WrittenProblem(
        item.line,
        `only exports of Consul can be imported as a list; ${hint}`,
      )
    }
    const bytes = value?.literal === 'null' ? Buffer.alloc(0) : value && decodeBase64(value.text)
    if (key.text !== '' && bytes)
      return { key: Buffer.from(key.text), value: bytes, line: item.line }
    const problem = key.text === '' ? 'the key is empty' : `the value of ${key.text} is not base64`
    throw new WrittenProblem(item.line, problem)
  })
}

function consulField(item: DocumentNode, name: string) {
  if (item.kind !== 'names') return undefined
  const capitalizedName = name.replace(/^./, (letter) => letter.toUpperCase())
  const field = item.values.get(name) ?? item.values.get(capitalizedName)
  return field?.kind === 'text' ? field : undefined
}

const hasEnvFileName = (file: string): boolean => /(^|[/\\])\.env[^/\\]*$|\.env$/.test(file)

const assignmentPattern = /^\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*=(.*)$/

/**
 * Detects a `.env` file, either by its name or because its first non-comment line is NAME=VALUE.
 */
function isEnvFile(text: string, file: string): boolean {
  if (hasEnvFileName(file)) return true
  const [first = ''] = /^(?!\s*(#|$)).*/m.exec(text) ?? []
  return assignmentPattern.test(first)
}

/**
 * The maximum number of lines in a quoted value. A longer value is assumed to lack its closing
 * quote.
 */
const valueLinesMax = 1000

/**
 * Parses a `.env` file.
 * @throws WrittenProblem
 */
function parseEnvFile(text: string): ImportEntry[] {
  const entries = new Map<string, ImportEntry>()
  const lines = text.split(/\r?\n/)
  for (let index = 0; index < lines.length; index++) {
    const lineText = lines[index] ?? ''
    if (lineText.trim() === '' || /^\s*#/.test(lineText)) continue
    const line = index + 1
    const [, name, rest = ''] = assignmentPattern.exec(lineText) ?? []
    if (name === undefined) throw new WrittenProblem(line, 'expected NAME=VALUE')
    if (entries.has(name)) throw new WrittenProblem(line, duplicateNameMessage(name))
    // A quoted value, such as a certificate or a private key, may span many lines.
    const valueLines = [rest]
    let value = parseEnvValue(rest, line)
    while (value === undefined && valueLines.length < valueLinesMax && ++index < lines.length) {
      valueLines.push(lines[index] ?? '')
      if (/['"]/.test(lines[index] ?? '')) value = parseEnvValue(valueLines.join('\n'), line)
    }
    if (value === undefined) throw new WrittenProblem(line, 'missing closing quote')
    entries.set(name, { key: Buffer.from(name), value: Buffer.from(value), line })
  }
  return [...entries.values()]
}

const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' }

/**
 * Parses the text after `NAME=`. Returns undefined if its opening quote has not been closed yet.
 */
function parseEnvValue(text: string, line: number): string | undefined {
  const trimmedText = text.trimStart()
  const [quote] = trimmedText
  // `#` starts a comment only after whitespace, so that a color such as #fff is preserved.
  if (quote !== '"' && quote !== "'") return text.replace(/\s+#.*$/, '').trim()
  const [quotedText, singleQuoted, doubleQuoted = ''] =
    /^(?:'([^']*)'|"((?:[^"\\]|\\[\s\S])*)")/.exec(trimmedText) ?? []
  if (quotedText === undefined) return undefined
  const trailingText = trimmedText.slice(quotedText.length)
  if (!/^\s*(#.*)?$/.test(trailingText)) {
    // Text after the closing quote is rejected because it is ambiguous: a shell concatenates the
    // two parts, while other programs keep the quotes as part of the value.
    const hint = 'quote the entire value'
    throw new WrittenProblem(
      line,
      `there is ${trailingText.trim().slice(0, 20)} after the quote; ${hint}`,
    )
  }
  if (singleQuoted !== undefined) return singleQuoted
  return doubleQuoted.replace(/\\([\s\S])/g, (_all, letter: string) => escapes[letter] ?? letter)
}
