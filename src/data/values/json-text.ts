// `JsonText` reads and formats JSON that is shown to a user. It keeps the text of every token and
// their order, whereas `JSON.parse()` would turn `1.10` into `1.1`, round long numbers and sort
// numeric names. The module uses no Node APIs, because the web UI also runs it in the browser.

import { errorMessage } from '../../platform/error-message.js'
import {
  type ChildSpan,
  locateChildren,
  locateChildrenAt,
  skipSpace,
  stringEnd,
} from './json-syntax.js'

/** What follows each comma and each colon in JSON on one line. */
export interface JsonSpacing {
  readonly comma: string
  readonly colon: string
}

export const compactSpacing: JsonSpacing = { comma: '', colon: '' }

/**
 * Deeper nesting is treated as plain text, because it would overflow the stack, and its indentation
 * would grow quadratically.
 */
const depthMax = 100

export class JsonText {
  readonly text: string
  #spans: readonly ChildSpan[] | undefined

  /** `text` must be one valid JSON value. Use `JsonText.parse()` for any other text. */
  constructor(text: string) {
    this.text = text
  }

  /**
   * Returns undefined unless `text` is a JSON object or array. A lone number or word is valid JSON
   * too, but users regard it as text.
   */
  static parse(text: string): JsonText | undefined {
    const json = new JsonText(text)
    json.#spans = locateChildren(text, depthMax)
    return json.#spans && json
  }

  get type(): 'object' | 'array' | 'scalar' {
    const first = this.text[skipSpace(this.text, 0)]
    if (first === '{') return 'object'
    return first === '[' ? 'array' : 'scalar'
  }

  /**
   * Returns the members of an object by name, or the items of an array by index. If a name occurs
   * twice, the last member counts, as in jq.
   */
  children(): Map<string, JsonText> {
    const entries = this.#childSpans().map(
      (span, index) => [nameOf(this.text, span) ?? String(index), this.#valueOf(span)] as const,
    )
    return new Map(entries)
  }

  /** Returns the names of the `children()`, without the time that their values take. */
  names(): string[] {
    return this.#childSpans().map((span, index) => nameOf(this.text, span) ?? String(index))
  }

  /** Returns the value at a path, each of whose names selects one of the `children()`. */
  at(path: readonly string[]): JsonText | undefined {
    const { text } = this
    let span: ChildSpan | undefined
    for (const name of path) {
      span = findChild(text, span ? locateChildrenAt(text, span.start) : this.#childSpans(), name)
      if (span === undefined) return undefined
    }
    return span ? this.#valueOf(span) : this
  }

  /**
   * Returns a string, a boolean, null or a number as a JavaScript value. An object, an array and a
   * number that JavaScript would write differently, such as `1.10`, stay `JsonText`.
   */
  toPrimitive(): string | number | boolean | null | JsonText {
    const { text } = this
    if (text.startsWith('"')) return decodeString(text)
    if (text === 'null') return null
    if (text === 'true' || text === 'false') return text === 'true'
    return String(Number(text)) === text ? Number(text) : this
  }

  /** Returns the JSON without the member at a path of names. */
  without([name, ...rest]: readonly string[]): JsonText {
    if (this.type !== 'object') return this
    const members = this.#childSpans().flatMap((span) => {
      const quotedName = this.text.slice(span.nameStart, span.nameEnd)
      const value = this.#valueOf(span)
      if (nameOf(this.text, span) !== name) return `${quotedName}:${value.text}`
      return rest.length > 0 ? `${quotedName}:${value.without(rest).text}` : []
    })
    return new JsonText(`{${members.join(',')}}`)
  }

  /** Returns the JSON with only the escapes that JSON requires, so `"\u00e9"` becomes `"é"`. */
  unescaped(): JsonText {
    if (!this.text.includes('\\')) return this
    const tokens = tokenize(this.text).map((token) =>
      token.includes('\\') ? JSON.stringify(JSON.parse(token)) : token,
    )
    return new JsonText(tokens.join(''))
  }

  /** Formats the JSON on one line. Only white space changes. */
  toLine({ comma, colon }: JsonSpacing = compactSpacing): string {
    if (this.type === 'scalar') return this.text.trim()
    let line = ''
    for (const token of tokenize(this.text)) {
      line += token
      if (token === ',') line += comma
      else if (token === ':') line += colon
    }
    return line
  }

  /** Formats the JSON with one member on each line. Only white space changes. */
  toIndented(): string {
    let text = ''
    let depth = 0
    let previous = ''
    for (const token of tokenize(this.text)) {
      depth += depthChange(previous) > 0 ? 1 : 0
      depth -= depthChange(token) < 0 ? 1 : 0
      // An empty object or array stays on one line.
      const hasOneBracket = depthChange(previous) > 0 !== depthChange(token) < 0
      if (previous === ',' || hasOneBracket) text += `\n${'  '.repeat(depth)}`
      text += token === ':' ? ': ' : token
      previous = token
    }
    return text
  }

  #childSpans(): readonly ChildSpan[] {
    this.#spans ??= locateChildrenAt(this.text, 0)
    return this.#spans
  }

  #valueOf({ start, end }: ChildSpan): JsonText {
    return new JsonText(this.text.slice(start, end))
  }
}

/** Returns undefined for an item of an array. */
export const nameOf = (text: string, { nameStart, nameEnd }: ChildSpan): string | undefined =>
  nameStart === nameEnd ? undefined : decodeString(text.slice(nameStart, nameEnd))

function findChild(text: string, spans: readonly ChildSpan[], name: string): ChildSpan | undefined {
  const first = spans[0]
  if (first === undefined || first.nameStart === first.nameEnd) return spans[parseIndex(name)]
  if (text.includes('\\')) return spans.findLast((span) => nameOf(text, span) === name)
  // Without escapes, the names can be compared in place.
  for (let index = spans.length - 1; index >= 0; index--) {
    const span = spans[index] ?? first
    const hasLength = span.nameEnd - span.nameStart === name.length + 2
    if (hasLength && text.startsWith(name, span.nameStart + 1)) return span
  }
  return undefined
}

/** Returns the index that a name of digits stands for, or -1. */
export const parseIndex = (name: string): number =>
  /^(0|[1-9]\d*)$/.test(name) ? Number(name) : -1

const decodeString = (token: string): string =>
  token.includes('\\') ? String(JSON.parse(token)) : token.slice(1, -1)

/** Returns the syntax error in `text`, or undefined if it is valid JSON. */
export function findJsonError(text: string): string | undefined {
  try {
    JSON.parse(text)
    return undefined
  } catch (error) {
    return errorMessage(error)
  }
}

/** Returns 1 for an opening bracket, -1 for a closing one, and otherwise 0. */
function depthChange(token: string | undefined): number {
  if (token === '{' || token === '[') return 1
  return token === '}' || token === ']' ? -1 : 0
}

function tokenize(text: string): string[] {
  const tokens: string[] = []
  for (let offset = skipSpace(text, 0); offset < text.length; ) {
    const end = tokenEnd(text, offset)
    tokens.push(text.slice(offset, end))
    offset = skipSpace(text, end)
  }
  return tokens
}

const wordPattern = /[\w.+-]+/y

function tokenEnd(text: string, start: number): number {
  const first = text[start]
  if (first === '"') return stringEnd(text, start)
  if (first === ',' || first === ':' || depthChange(first) !== 0) return start + 1
  wordPattern.lastIndex = start
  return wordPattern.test(text) ? wordPattern.lastIndex : start + 1
}
