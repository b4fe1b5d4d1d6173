// entries.ts: keys out of files that people have anyway: an object of JSON or YAML, whose nested
// names become levels; a file of variables (`.env`); and what other tools print.
//
//     { "db": { "host": "a", "port": 5432 } }     db/host = a, db/port = 5432
import { UsageError } from '../../framework/context.js'
import { beginsJson, readJson } from './json.js'
import {
  base64Bytes,
  type Entry,
  nested,
  noNames,
  SyntaxProblem,
  twice,
  type Written,
  type WrittenList,
  WrittenProblem,
} from './written.js'

/** The parser of YAML takes some 200 bytes of memory for each byte of the text. */
const nestedCharactersMax = 4 * 1024 * 1024

/** In the order of the file. @throws UsageError naming the file, the line and what is wrong */
export async function entriesOf(
  text: string,
  { file, separator }: { file: string; separator: string },
): Promise<Entry[]> {
  if (text.trim() === '') throw new UsageError(`${file}: it is empty`, 1)
  // The line ends of old Macs.
  const lines = text.includes('\n') ? text : text.replaceAll('\r', '\n')
  try {
    if (/^\s*```/.test(lines)) throw new WrittenProblem(1, 'the ``` of Markdown is no part of it')
    if (isEnvironment(lines, file)) return environmentEntries(lines)
    if (isPrinted(lines)) return printedEntries(lines)
    const written = await writtenIn(lines)
    if (written.kind === 'list') return consulEntries(written)
    if (written.kind === 'text') throw new WrittenProblem(written.line, noNames)
    if (lines.length > nestedCharactersMax) throw new WrittenProblem(1, tooLarge)
    return [...nested(written, separator)]
  } catch (error) {
    if (!(error instanceof WrittenProblem)) throw error
    throw new UsageError(`${file}, line ${error.line}: ${error.message}`, 1)
  }
}

const tooLarge =
  'it is over 4 MB, too large for nested names; write a line {"key":…,"value":…} for each'

/** JSON is nearly YAML, and read in a twentieth of the time. */
async function writtenIn(text: string): Promise<Written> {
  const problem = beginsJson(text) ? jsonOrProblem(text) : undefined
  if (problem !== undefined && !(problem instanceof SyntaxProblem)) return problem
  if (text.length > nestedCharactersMax) throw problem ?? new WrittenProblem(1, tooLarge)
  const { readYaml } = await import('./yaml.js')
  try {
    return readYaml(text)
  } catch (error) {
    // Whoever writes JSON knows nothing of the rules of YAML.
    throw problem ?? error
  }
}

function jsonOrProblem(text: string): Written | SyntaxProblem {
  try {
    return readJson(text)
  } catch (error) {
    if (error instanceof SyntaxProblem) return error
    throw error
  }
}

/** `get -w json`; a settings file may begin with a name like that, too, but not with its id. */
const isPrinted = (text: string): boolean =>
  /^\s*\{\s*"header"\s*:\s*\{\s*("cluster_id"|\})/.test(text)

/** @throws WrittenProblem */
function printedEntries(text: string): Entry[] {
  const part = (pair: unknown, name: string): Buffer => {
    const base64: unknown = (pair as Record<string, unknown> | null)?.[name] ?? ''
    const bytes = typeof base64 === 'string' ? base64Bytes(base64) : undefined
    if (bytes === undefined) throw new WrittenProblem(1, 'it is not an answer of `get -w json`')
    return bytes
  }
  let answer: { kvs?: unknown[] }
  try {
    answer = JSON.parse(text)
  } catch (error) {
    throw new WrittenProblem(1, `the answer of \`get -w json\` is damaged: ${error}`)
  }
  const { kvs = [] } = answer
  return kvs.map((pair) => ({ key: part(pair, 'key'), value: part(pair, 'value'), line: 1 }))
}

/**
 * What `consul kv export` writes, `[{"key":"app/host","flags":0,"value":"ZGIx"}]`, and what its API
 * answers, where the fields are called `Key`, `Flags` and `Value`.
 * @throws WrittenProblem
 */
function consulEntries({ items, line }: WrittenList): Entry[] {
  if (items.some(({ kind }) => kind !== 'names')) throw new WrittenProblem(line, noNames)
  return items.map((item) => {
    const [key, value] = [fieldOf(item, 'key'), fieldOf(item, 'value')]
    if (key === undefined || fieldOf(item, 'flags') === undefined) {
      const way = 'write a line {"key":…,"value":…} for each key instead'
      throw new WrittenProblem(item.line, `only exports of Consul are taken as a list; ${way}`)
    }
    const bytes = value?.literal === 'null' ? Buffer.alloc(0) : value && base64Bytes(value.text)
    if (key.text !== '' && bytes)
      return { key: Buffer.from(key.text), value: bytes, line: item.line }
    const problem = key.text === '' ? 'the key is empty' : `the value of ${key.text} is not base64`
    throw new WrittenProblem(item.line, problem)
  })
}

function fieldOf(item: Written, name: string) {
  if (item.kind !== 'names') return undefined
  const capital = name.replace(/^./, (letter) => letter.toUpperCase())
  const found = item.values.get(name) ?? item.values.get(capital)
  return found?.kind === 'text' ? found : undefined
}

const assignment = /^\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*=(.*)$/

/** A file of variables: by its name, or because its first line that is no comment is NAME=VALUE. */
function isEnvironment(text: string, file: string): boolean {
  if (/(^|[/\\])\.env[^/\\]*$|\.env$/.test(file)) return true
  const [first = ''] = /^(?!\s*(#|$)).*/m.exec(text) ?? []
  return assignment.test(first)
}

/** Of a value between quotes. What is longer lacks its end. */
const valueLinesMax = 1000

/** @throws WrittenProblem */
function environmentEntries(text: string): Entry[] {
  const entries = new Map<string, Entry>()
  const lines = text.split(/\r?\n/)
  for (let at = 0; at < lines.length; at++) {
    const written = lines[at] ?? ''
    if (written.trim() === '' || /^\s*#/.test(written)) continue
    const line = at + 1
    const [, name, rest = ''] = assignment.exec(written) ?? []
    if (name === undefined) throw new WrittenProblem(line, 'it is not NAME=VALUE')
    if (entries.has(name)) throw new WrittenProblem(line, twice(name))
    // Certificates and keys stand between quotes on many lines.
    const open = [rest]
    let value = valueIn(rest, line)
    while (value === undefined && open.length < valueLinesMax && ++at < lines.length) {
      open.push(lines[at] ?? '')
      if (/['"]/.test(lines[at] ?? '')) value = valueIn(open.join('\n'), line)
    }
    if (value === undefined) throw new WrittenProblem(line, 'the quote does not end')
    entries.set(name, { key: Buffer.from(name), value: Buffer.from(value), line })
  }
  return [...entries.values()]
}

const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' }

/** Undefined: the quote that it begins with goes on. */
function valueIn(text: string, line: number): string | undefined {
  const written = text.trimStart()
  const [quote] = written
  // In the middle of a word # is no comment: a colour is #fff.
  if (quote !== '"' && quote !== "'") return text.replace(/\s+#.*$/, '').trim()
  const [whole, single, double = ''] = /^(?:'([^']*)'|"((?:[^"\\]|\\[\s\S])*)")/.exec(written) ?? []
  if (whole === undefined) return undefined
  const behind = written.slice(whole.length)
  if (!/^\s*(#.*)?$/.test(behind)) {
    // A shell puts both together, other programs take the quotes for a part of the value.
    const way = 'put the whole value between quotes'
    throw new WrittenProblem(line, `there is ${behind.trim().slice(0, 20)} after the quote; ${way}`)
  }
  if (single !== undefined) return single
  return double.replace(/\\([\s\S])/g, (_all, letter: string) => escapes[letter] ?? letter)
}
