// This module parses the input files of `tsctl import` that are not tsctl exports: JSON or YAML
// objects, `.env` files, the output of `get -w json`, and Consul exports. Nested field names become
// the path segments of a key:
//
//     { "db": { "host": "a", "port": 5432 } }     db/host = a, db/port = 5432
import {
  type DocumentNode,
  decodeBase64,
  duplicateNameMessage,
  flattenMapping,
  type ImportEntry,
  type ListNode,
  type MistakeListener,
  notAMappingMessage,
  WrittenProblem,
} from '../../documents/document.js'
import {
  hasEnvFileName,
  nestedCharactersMax,
  parseDocument,
  parseFileText,
  tooLargeMessage,
} from '../../documents/parse-document.js'

export interface ParsedEntries {
  /** The entries in file order. */
  readonly entries: ImportEntry[]
  /** Whether the file lists the keys of a store, as opposed to the names of settings. */
  readonly hasFullKeys: boolean
}

interface ParseOptions {
  readonly file: string
  readonly separator: string
  readonly onMistake?: MistakeListener
}

/**
 * Detects the format of a file and returns its key-value entries.
 * @throws InputError naming the file, the line and the problem
 */
export const parseEntries = (
  fileText: string,
  { file, separator, onMistake }: ParseOptions,
): Promise<ParsedEntries> =>
  parseFileText(fileText, { file, formats: 'JSON, YAML or .env' }, async (text) => {
    if (isEnvFile(text, file)) return { entries: parseEnvFile(text, onMistake), hasFullKeys: false }
    if (isGetJsonOutput(text)) return { entries: parseGetJsonOutput(text), hasFullKeys: true }
    const root = await parseDocument(text, onMistake)
    if (root.kind === 'list') return { entries: parseConsulExport(root), hasFullKeys: true }
    if (root.kind === 'text') throw new WrittenProblem(root.line, notAMappingMessage)
    if (text.length > nestedCharactersMax) throw new WrittenProblem(1, tooLargeMessage)
    return { entries: [...flattenMapping(root, separator)], hasFullKeys: false }
  })

/**
 * Returns whether `text` is the output of `get -w json`, which starts with a `header` object. A
 * configuration file may also start with a `header` field, so the object must also begin with
 * `cluster_id`, be empty, or be followed by the list `kvs`.
 */
export const isGetJsonOutput = (text: string): boolean =>
  /^\s*\{\s*"header"\s*:\s*\{\s*("cluster_id"|\}|[^{}]*\}\s*,\s*"kvs"\s*:\s*\[)/.test(text)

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
  } catch {
    throw new WrittenProblem(1, 'the output of `get -w json` is corrupt: it is not valid JSON')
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
function parseEnvFile(text: string, onMistake?: MistakeListener): ImportEntry[] {
  const entries = new Map<string, ImportEntry>()
  const lines = text.split(/\r?\n/)
  for (let index = 0; index < lines.length; index++) {
    const lineText = lines[index] ?? ''
    if (lineText.trim() === '' || /^\s*#/.test(lineText)) continue
    const line = index + 1
    const [, name, rest = ''] = assignmentPattern.exec(lineText) ?? []
    if (name === undefined) throw new WrittenProblem(line, 'expected NAME=VALUE')
    if (entries.has(name)) throw new WrittenProblem(line, duplicateNameMessage(name))
    // The last line of base64 often ends with `=`, and would then be read as a name.
    if (/^\s*-----BEGIN(?!.*-----END)/.test(rest))
      onMistake?.(new WrittenProblem(line, 'a value of several lines must be quoted'))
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
    throw new WrittenProblem(line, `there is text after the quote; ${hint}`)
  }
  if (singleQuoted !== undefined) return singleQuoted
  return doubleQuoted.replace(/\\([\s\S])/g, (_all, letter: string) => escapes[letter] ?? letter)
}
