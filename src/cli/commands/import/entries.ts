// entries.ts: keys out of files that people have anyway: an object of JSON or YAML, whose nested
// names become levels; a file of variables (`.env`); and what other tools print.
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

/** The parser of YAML takes some 200 bytes of memory for each byte of the text. */
const nestedCharactersMax = 4 * 1024 * 1024

/** In the order of the file. @throws UsageError naming the file, the line and what is wrong */
export async function parseEntries(
  text: string,
  { file, separator }: { file: string; separator: string },
): Promise<ImportEntry[]> {
  if (text.trim() === '') throw new UsageError(`${file}: it is empty`, 1)
  // The line ends of old Macs.
  const normalizedText = text.includes('\n') ? text : text.replaceAll('\r', '\n')
  try {
    if (/^\s*```/.test(normalizedText))
      throw new WrittenProblem(1, 'the ``` of Markdown is no part of it')
    if (isEnvFile(normalizedText, file)) return parseEnvFile(normalizedText)
    if (isGetJsonOutput(normalizedText)) return parseGetJsonOutput(normalizedText)
    const root = await parseDocument(normalizedText)
    if (root.kind === 'list') return parseConsulExport(root)
    if (root.kind === 'text') throw new WrittenProblem(root.line, notAMappingMessage)
    if (normalizedText.length > nestedCharactersMax) throw new WrittenProblem(1, tooLargeMessage)
    return [...flattenMapping(root, separator)]
  } catch (error) {
    if (!(error instanceof WrittenProblem)) throw error
    throw new UsageError(`${file}, line ${error.line}: ${error.message}`, 1)
  }
}

const tooLargeMessage =
  'it is over 4 MB, too large for nested names; write a line {"key":…,"value":…} for each'

/** JSON is nearly YAML, and read in a twentieth of the time. */
async function parseDocument(text: string): Promise<DocumentNode> {
  const jsonResult = looksLikeJson(text) ? tryParseJson(text) : undefined
  if (jsonResult !== undefined && !(jsonResult instanceof SyntaxProblem)) return jsonResult
  if (text.length > nestedCharactersMax) throw jsonResult ?? new WrittenProblem(1, tooLargeMessage)
  const { parseYaml } = await import('./yaml.js')
  try {
    return parseYaml(text)
  } catch (error) {
    // Whoever writes JSON knows nothing of the rules of YAML.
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

/** `get -w json`; a settings file may begin with a name like that, too, but not with its id. */
const isGetJsonOutput = (text: string): boolean =>
  /^\s*\{\s*"header"\s*:\s*\{\s*("cluster_id"|\})/.test(text)

/** @throws WrittenProblem */
function parseGetJsonOutput(text: string): ImportEntry[] {
  const decodeField = (kv: unknown, name: string): Buffer => {
    const base64: unknown = (kv as Record<string, unknown> | null)?.[name] ?? ''
    const bytes = typeof base64 === 'string' ? decodeBase64(base64) : undefined
    if (bytes === undefined) throw new WrittenProblem(1, 'it is not an answer of `get -w json`')
    return bytes
  }
  let response: { kvs?: unknown[] }
  try {
    response = JSON.parse(text)
  } catch (error) {
    throw new WrittenProblem(1, `the answer of \`get -w json\` is damaged: ${error}`)
  }
  const { kvs = [] } = response
  return kvs.map((kv) => ({
    key: decodeField(kv, 'key'),
    value: decodeField(kv, 'value'),
    line: 1,
  }))
}

/**
 * What `consul kv export` writes, `[{"key":"app/host","flags":0,"value":"ZGIx"}]`, and what its API
 * answers, where the fields are called `Key`, `Flags` and `Value`.
 * @throws WrittenProblem
 */
function parseConsulExport({ items, line }: ListNode): ImportEntry[] {
  if (items.some(({ kind }) => kind !== 'names')) throw new WrittenProblem(line, notAMappingMessage)
  return items.map((item) => {
    const [key, value] = [consulField(item, 'key'), consulField(item, 'value')]
    if (key === undefined || consulField(item, 'flags') === undefined) {
      const hint = 'write a line {"key":…,"value":…} for each key instead'
      throw new WrittenProblem(item.line, `only exports of Consul are taken as a list; ${hint}`)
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

/** A file of variables: by its name, or because its first line that is no comment is NAME=VALUE. */
function isEnvFile(text: string, file: string): boolean {
  if (/(^|[/\\])\.env[^/\\]*$|\.env$/.test(file)) return true
  const [first = ''] = /^(?!\s*(#|$)).*/m.exec(text) ?? []
  return assignmentPattern.test(first)
}

/** Of a value between quotes. What is longer lacks its end. */
const valueLinesMax = 1000

/** @throws WrittenProblem */
function parseEnvFile(text: string): ImportEntry[] {
  const entries = new Map<string, ImportEntry>()
  const lines = text.split(/\r?\n/)
  for (let index = 0; index < lines.length; index++) {
    const lineText = lines[index] ?? ''
    if (lineText.trim() === '' || /^\s*#/.test(lineText)) continue
    const line = index + 1
    const [, name, rest = ''] = assignmentPattern.exec(lineText) ?? []
    if (name === undefined) throw new WrittenProblem(line, 'it is not NAME=VALUE')
    if (entries.has(name)) throw new WrittenProblem(line, duplicateNameMessage(name))
    // Certificates and keys stand between quotes on many lines.
    const valueLines = [rest]
    let value = parseEnvValue(rest, line)
    while (value === undefined && valueLines.length < valueLinesMax && ++index < lines.length) {
      valueLines.push(lines[index] ?? '')
      if (/['"]/.test(lines[index] ?? '')) value = parseEnvValue(valueLines.join('\n'), line)
    }
    if (value === undefined) throw new WrittenProblem(line, 'the quote does not end')
    entries.set(name, { key: Buffer.from(name), value: Buffer.from(value), line })
  }
  return [...entries.values()]
}

const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' }

/** Undefined: the quote that it begins with goes on. */
function parseEnvValue(text: string, line: number): string | undefined {
  const trimmedText = text.trimStart()
  const [quote] = trimmedText
  // In the middle of a word # is no comment: a colour is #fff.
  if (quote !== '"' && quote !== "'") return text.replace(/\s+#.*$/, '').trim()
  const [quotedText, singleQuoted, doubleQuoted = ''] =
    /^(?:'([^']*)'|"((?:[^"\\]|\\[\s\S])*)")/.exec(trimmedText) ?? []
  if (quotedText === undefined) return undefined
  const trailingText = trimmedText.slice(quotedText.length)
  if (!/^\s*(#.*)?$/.test(trailingText)) {
    // A shell puts both together, other programs take the quotes for a part of the value.
    const hint = 'put the whole value between quotes'
    throw new WrittenProblem(
      line,
      `there is ${trailingText.trim().slice(0, 20)} after the quote; ${hint}`,
    )
  }
  if (singleQuoted !== undefined) return singleQuoted
  return doubleQuoted.replace(/\\([\s\S])/g, (_all, letter: string) => escapes[letter] ?? letter)
}
