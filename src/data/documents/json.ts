// This module parses hand-written JSON files. Unlike `JSON.parse`, it keeps numbers as text
// (JavaScript would round a 20-digit ID) and rejects duplicate field names instead of keeping the
// last one. It also accepts comments and trailing commas, which are common in the configuration
// files of editors and compilers.
import {
  checkWellFormed,
  type DocumentNode,
  depthMax,
  duplicateNameMessage,
  type MappingNode,
  SyntaxProblem,
  tooDeepMessage,
  WrittenProblem,
} from './document.js'
import { hasSpecialSpace } from './special-spaces.js'

/**
 * Parses `text` into a document tree.
 * @throws WrittenProblem
 */
export function parseJson(text: string): DocumentNode {
  const parser = new JsonParser(text)
  const value = parser.parseValue(0)
  parser.expectEnd()
  return value
}

/**
 * Like `parseJson`, but returns a syntax error, for a caller that may try another format.
 * @throws WrittenProblem
 */
export function tryParseJson(text: string): DocumentNode | SyntaxProblem {
  try {
    return parseJson(text)
  } catch (error) {
    if (error instanceof SyntaxProblem) return error
    throw error
  }
}

const whitespacePattern = /(?:[ \t\r\n]+|\/\/.*|\/\*[\s\S]*?\*\/)*/y
const literalPattern =
  /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?(?![\w.+-])|(?:true|false|null)\b/y
const stringPattern = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"/y

/**
 * Returns whether `text` starts like JSON: with `[`, or with `{` followed by a quoted name, a
 * comment or `}`. YAML can also start with `{`, but its field names are then usually unquoted.
 */
export function looksLikeJson(text: string): boolean {
  whitespacePattern.lastIndex = 0
  const [{ length } = ''] = whitespacePattern.exec(text) ?? []
  return /^(\{\s*(["}]|\/[/*])|\[)/.test(text.slice(length, length + 200))
}

class JsonParser {
  readonly #text: string
  #offset = 0
  /** The 1-based number of the current line. */
  #lineNumber = 1
  /** The offset at which the current line ends. */
  #lineEndOffset: number

  constructor(text: string) {
    this.#text = text
    this.#lineEndOffset = this.#findLineEnd(0)
  }

  parseValue(depth: number): DocumentNode {
    this.#consume(whitespacePattern)
    const line = this.#currentLine()
    if (depth > depthMax) throw new WrittenProblem(line, tooDeepMessage)
    const nextChar = this.#text[this.#offset]
    if (nextChar === '{') return { kind: 'names', line, ...this.#parseObject(depth) }
    if (nextChar === '[') return { kind: 'list', line, items: this.#parseArray(depth) }
    const token = nextChar === '"' ? undefined : this.#consume(literalPattern)
    if (token !== undefined) return { kind: 'text', line, text: token, literal: token }
    return { kind: 'text', line, text: this.#parseString('a value') }
  }

  expectEnd(): void {
    this.#consume(whitespacePattern)
    if (this.#offset < this.#text.length)
      throw this.#syntaxError('nothing after the document, but found more text')
  }

  #parseObject(depth: number): Pick<MappingNode, 'values' | 'nameLines'> {
    const nameLines = new Map<string, number>()
    const values = new Map<string, DocumentNode>()
    for (const _item of this.#itemsUntil('}')) {
      const name = this.#parseString('a quoted field name')
      if (values.has(name))
        throw new WrittenProblem(this.#currentLine(), duplicateNameMessage(name))
      nameLines.set(name, this.#currentLine())
      this.#consume(whitespacePattern)
      if (this.#text[this.#offset] !== ':') throw this.#syntaxError('a colon')
      this.#offset++
      values.set(name, this.parseValue(depth + 1))
    }
    return { values, nameLines }
  }

  #parseArray(depth: number): DocumentNode[] {
    return Array.from(this.#itemsUntil(']'), () => this.parseValue(depth + 1))
  }

  /**
   * Yields once at the start of each item of an array or object, then consumes the `closing`
   * bracket.
   */
  *#itemsUntil(closing: string): Generator<undefined, void, undefined> {
    this.#offset++
    for (;;) {
      this.#consume(whitespacePattern)
      if (this.#text[this.#offset] === closing) break
      yield
      this.#consume(whitespacePattern)
      if (this.#text[this.#offset] === closing) break
      if (this.#text[this.#offset] !== ',') throw this.#syntaxError(`a comma or ${closing}`)
      this.#offset++
    }
    this.#offset++
  }

  #parseString(expected: string): string {
    const [startOffset, token] = [this.#offset, this.#consume(stringPattern)]
    const text = token === undefined ? undefined : decodeString(token)
    if (text === undefined) {
      this.#offset = startOffset
      if (this.#text[startOffset] !== '"') throw this.#syntaxError(expected)
      throw new SyntaxProblem(this.#currentLine(), `invalid JSON: ${describeBadString(token)}`)
    }
    if (token?.includes('\\')) checkWellFormed(text, this.#currentLine())
    return text
  }

  #consume(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#offset
    const [match] = pattern.exec(this.#text) ?? []
    this.#offset += match?.length ?? 0
    return match
  }

  #currentLine(): number {
    while (this.#lineEndOffset < this.#offset) {
      this.#lineNumber++
      this.#lineEndOffset = this.#findLineEnd(this.#lineEndOffset + 1)
    }
    return this.#lineNumber
  }

  #findLineEnd(from: number): number {
    const match = this.#text.indexOf('\n', from)
    return match < 0 ? this.#text.length : match
  }

  #syntaxError(expected: string): SyntaxProblem {
    const column = this.#offset - this.#text.slice(0, this.#offset).lastIndexOf('\n')
    const location =
      this.#offset < this.#text.length ? ` in column ${column}` : ', found the end of the input'
    const wanted = hasSpecialSpace(this.#text.charAt(this.#offset))
      ? 'an ordinary space instead of the no-break or other special space'
      : expected
    return new SyntaxProblem(this.#currentLine(), `invalid JSON: expected ${wanted}${location}`)
  }
}

/**
 * Decodes a JSON string literal. Returns undefined if it contains an invalid escape or a raw tab.
 */
function decodeString(token: string): string | undefined {
  try {
    return String(JSON.parse(token))
  } catch {
    return undefined
  }
}

/** Says why a string is invalid. `token` is undefined if the string does not end on its line. */
function describeBadString(token: string | undefined): string {
  if (token === undefined) return 'a string has no closing quote on its line'
  return [...token].some((character) => character < ' ')
    ? 'a string contains a tab or another control character; write \\t for a tab'
    : 'a string has an invalid escape sequence; write \\\\ for a backslash'
}
