// This module parses `.env` files. The format has no specification, so a value is read as a shell
// or the dotenv libraries read it, and variables are never expanded:
//
//     A=x y # note       x y        no escapes; `#` starts a comment only after whitespace
//     A='x\n'            x\n        no escapes
//     A="\"\\\$\`"       "\$`       the escapes of a shell
//     A="x\ny"           two lines  `\n` and `\r` as in the dotenv libraries
//     A="^\d+$"          ^\d+$      any other backslash is kept
import { findConflictMarker } from './conflict-markers.js'
import {
  duplicateNameMessage,
  type ImportEntry,
  type MistakeListener,
  onlyCommentMistake,
  WrittenProblem,
} from './document.js'

/** Unlike a dot, `[^\r]` also matches the line and paragraph separators of Unicode. */
const assignmentPattern = /^\s*(?:export\s+)?([A-Za-z_][\w.-]*)\s*=([^\r]*)$/

/** Returns whether the first line that is not blank or a comment is NAME=VALUE. */
export function looksLikeEnv(text: string): boolean {
  const [first = ''] = /^(?!\s*(#|$)).*/m.exec(text) ?? []
  return assignmentPattern.test(first)
}

/**
 * The maximum number of lines in a quoted value. A longer value is assumed to lack its closing
 * quote.
 */
const valueLinesMax = 1000

/**
 * Returns the variables in file order.
 * @throws WrittenProblem
 */
export function parseEnv(text: string, onMistake?: MistakeListener): ImportEntry[] {
  const entries = new Map<string, ImportEntry>()
  const lines = text.split(/\r?\n/)
  for (let index = 0; index < lines.length; index++) {
    const lineText = lines[index] ?? ''
    if (lineText.trim() === '' || /^\s*#/.test(lineText)) continue
    const line = index + 1
    const [, name, rest = ''] = assignmentPattern.exec(lineText) ?? []
    if (name === undefined) throw new WrittenProblem(line, 'expected NAME=VALUE')
    if (entries.has(name)) throw new WrittenProblem(line, duplicateNameMessage(name))
    const { value, lineCount, mistake } = /^\s*['"]/.test(rest)
      ? parseQuoted(rest.trimStart(), { lines, line })
      : parseUnquoted(rest, { nextLine: lines[index + 1] ?? '' })
    if (mistake !== undefined) onMistake?.(new WrittenProblem(line, mistake))
    entries.set(name, { key: Buffer.from(name), value: Buffer.from(value), line })
    index += lineCount - 1
  }
  // The file is valid, so any markers are inside a quoted value, such as a certificate.
  const conflict = findConflictMarker(text)
  if (conflict !== undefined) onMistake?.(conflict)
  return [...entries.values()]
}

interface ParsedValue {
  readonly value: string
  readonly lineCount: number
  /** Why the value is probably not what its author intended. */
  readonly mistake?: string | undefined
}

function parseUnquoted(text: string, { nextLine }: { nextLine: string }): ParsedValue {
  // `#` starts a comment only after whitespace, so that a color such as #fff is preserved.
  const value = text.replace(/\s#.*$/s, '').trim()
  if (/^\s+#+[^\s#]/.test(text)) return { value, lineCount: 1, mistake: onlyCommentMistake }
  const isContinued = text.endsWith('\\') && /^\s+[^\s#]/.test(nextLine)
  return { value, lineCount: 1, mistake: isContinued ? multiLineMistake : findMistake(value) }
}

const multiLineMistake = 'a multi-line value must be quoted'

function findMistake(unquoted: string): string | undefined {
  // The last line of base64 often ends with `=`, and would then be read as a name.
  if (/^-----BEGIN(?!.*-----END)/.test(unquoted)) return multiLineMistake
  // A shell runs the text between backticks, and some libraries take them for quotes.
  if (unquoted.startsWith('`'))
    return 'the value starts with a backtick, which is not a quote here; use single quotes'
  if (/^#\s/.test(unquoted))
    return (
      'the value looks like a comment; ' +
      'if it is one, put a space before #; otherwise quote the value'
    )
  return undefined
}

const quotedPattern = /^(?:'([^']*)'|"([^"\\]*(?:\\[\s\S][^"\\]*)*)")/

/** Parses a value that starts with a quote on the 1-based `line`, and may end on a later one. */
function parseQuoted(
  start: string,
  { lines, line }: { lines: readonly string[]; line: number },
): ParsedValue {
  let text = start
  let lineCount = 1
  let match = quotedPattern.exec(text)
  while (match === null) {
    const nextLine = lines[line - 1 + lineCount++]
    if (nextLine === undefined || lineCount > valueLinesMax)
      throw new WrittenProblem(line, 'missing closing quote')
    text += `\n${nextLine}`
    if (/['"]/.test(nextLine)) match = quotedPattern.exec(text)
  }
  const [quotedText, singleQuoted, doubleQuoted = ''] = match
  if (!/^\s*(#.*)?$/s.test(text.slice(quotedText.length))) {
    // Text after the closing quote is rejected because it is ambiguous: a shell concatenates the
    // two parts, while other programs keep the quotes as part of the value.
    throw new WrittenProblem(
      line,
      'text follows the closing quotation mark; put the entire value in quotes',
    )
  }
  if (singleQuoted !== undefined) return { value: singleQuoted, lineCount }
  return { ...decodeEscapes(doubleQuoted), lineCount }
}

/** What a backslash and the character after it stand for between double quotes. */
const escapes: ReadonlyMap<string, string> = new Map([
  ['"', '"'],
  ['\\', '\\'],
  ['$', '$'],
  ['`', '`'],
  ['\n', ''],
  ['n', '\n'],
  ['r', '\r'],
  ['t', '\t'],
])

function decodeEscapes(text: string): Omit<ParsedValue, 'lineCount'> {
  const escaped = new Set<string>()
  const value = text.replace(/\\([\s\S])/g, (sequence, character: string) => {
    escaped.add(character)
    return escapes.get(character) ?? sequence
  })
  const advice = 'use single quotes to keep every backslash'
  // Python's dotenv reads `\t` as a tab, whereas a shell and Node's dotenv keep both characters.
  if (escaped.has('t'))
    return { value, mistake: `only some programs read \\t as a tab; type a tab, or ${advice}` }
  // In "C:\apps\new", the first backslash shows that the second is not meant as an escape.
  const keepsBackslash = [...escaped].some((character) => !escapes.has(character))
  if (keepsBackslash && (escaped.has('n') || escaped.has('r')))
    return { value, mistake: `inside double quotes, \\n and \\r become line breaks; ${advice}` }
  return { value }
}
