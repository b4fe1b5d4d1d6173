// This module parses JSON and encodes JSON strings as Go does, for etcd's member records and .snap
// files. Member IDs use all 64 bits, which `JSON.parse` would round, so integers are parsed as
// bigints. Objects are parsed into Maps, so that a key such as "__proto__" has no special meaning.

export type Json = null | boolean | number | bigint | string | Json[] | Map<string, Json>

/**
 * The maximum nesting depth of objects and arrays. It keeps a crafted file from overflowing the
 * stack.
 */
const depthMax = 100

/**
 * The maximum length of an integer. `BigInt()` needs more than linear time, so millions of digits
 * would block the process for seconds.
 */
export const integerLengthMax = 400

/** Parses `text`. Returns undefined unless it is exactly one JSON value. */
export function parseJson(text: string): Json | undefined {
  const parser = new Parser(text)
  try {
    return parser.parseDocument()
  } catch (error) {
    if (error instanceof SyntaxError) return undefined
    throw error
  }
}

/**
 * Encodes `text` as a JSON string in the same way as Go. Unlike `JSON.stringify`, it escapes <, >
 * and & (Go keeps its output safe for HTML) and the two Unicode line separators, and it replaces a
 * lone surrogate with the escape sequence \ufffd.
 */
export const encodeJsonString = (text: string): string =>
  `"${text.replace(charactersToEscape, escapeCharacter)}"`

// The surrogate range matches only lone surrogates, because the u flag treats a valid surrogate
// pair as one code point.
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters must be escaped.
const charactersToEscape = /[\u0000-\u001f"\\<>&\u2028\u2029\ud800-\udfff]/gu

function escapeCharacter(character: string): string {
  const code = character.charCodeAt(0)
  if (code >= 0xd800 && code <= 0xdfff) return '\\ufffd'
  if (/["\\\b\f\n\r\t]/.test(character)) return JSON.stringify(character).slice(1, -1)
  return `\\u${code.toString(16).padStart(4, '0')}`
}

/**
 * This and the next three patterns match JSON tokens. They are sticky, so each one matches only at
 * the parser's current offset.
 */
const whitespacePattern = /[ \t\n\r]*/y
const literalPattern = /null|true|false/y
const numberPattern = /-?(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?/y
/**
 * Only finds the end of a string. `JSON.parse` validates the contents, and throws a SyntaxError
 * just as `Parser` does.
 */
const stringPattern = /"[^"\\]*(?:\\.[^"\\]*)*"/y

class Parser {
  readonly #text: string
  #offset = 0
  #depth = 0

  constructor(text: string) {
    this.#text = text
  }

  parseDocument(): Json {
    const value = this.#parseValue()
    if (this.#offset !== this.#text.length) throw new SyntaxError()
    return value
  }

  #parseValue(): Json {
    this.#match(whitespacePattern)
    const value = this.#parseBareValue()
    this.#match(whitespacePattern)
    return value
  }

  #parseBareValue(): Json {
    const first = this.#text[this.#offset]
    if (first === '{') return this.#parseNested(() => this.#parseObject())
    if (first === '[') return this.#parseNested(() => this.#parseArray())
    if (first === '"') return this.#parseString()
    const keyword = this.#match(literalPattern)
    if (keyword !== undefined) return keyword[0] === 'null' ? null : keyword[0] === 'true'
    const digits = this.#match(numberPattern)
    if (digits === undefined) throw new SyntaxError()
    const isInteger = digits[1] === undefined && digits[2] === undefined
    if (isInteger && digits[0].length > integerLengthMax) throw new SyntaxError()
    return isInteger ? BigInt(digits[0]) : Number(digits[0])
  }

  #parseNested<T extends Json>(read: () => T): T {
    if (++this.#depth > depthMax) throw new SyntaxError()
    this.#offset++
    const value = read()
    this.#depth--
    return value
  }

  #parseObject(): Map<string, Json> {
    const members = new Map<string, Json>()
    this.#match(whitespacePattern)
    if (this.#consume('}')) return members
    do {
      this.#match(whitespacePattern)
      const name = this.#parseString()
      this.#match(whitespacePattern)
      if (!this.#consume(':')) throw new SyntaxError()
      members.set(name, this.#parseValue())
    } while (this.#consume(','))
    if (!this.#consume('}')) throw new SyntaxError()
    return members
  }

  #parseArray(): Json[] {
    const elements: Json[] = []
    this.#match(whitespacePattern)
    if (this.#consume(']')) return elements
    do elements.push(this.#parseValue())
    while (this.#consume(','))
    if (!this.#consume(']')) throw new SyntaxError()
    return elements
  }

  #parseString(): string {
    const token = this.#match(stringPattern)
    if (token === undefined) throw new SyntaxError()
    return JSON.parse(token[0]) as string
  }

  #match(token: RegExp): RegExpExecArray | undefined {
    token.lastIndex = this.#offset
    const match = token.exec(this.#text)
    if (match === null) return undefined
    this.#offset = token.lastIndex
    return match
  }

  #consume(char: string): boolean {
    if (this.#text[this.#offset] !== char) return false
    this.#offset++
    return true
  }
}
