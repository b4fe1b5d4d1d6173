// exact-json.ts: JSON as Go reads and writes it, for the member records and the .snap files. Member
// ids use all 64 bits, which JSON.parse rounds; here a whole number is a bigint. Objects become
// Maps, so that a key such as "__proto__" is a key like any other.

export type Json = null | boolean | number | bigint | string | Json[] | Map<string, Json>

/** Deeper nesting is refused, so that a crafted file cannot exhaust the stack. */
const depthMax = 100

/** The value that `text` holds, or undefined when `text` is not exactly one JSON value. */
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
 * A JSON string as Go's encoder writes it. It differs from JSON.stringify: <, > and & are escaped
 * (Go guards output that ends up in HTML), so are the two line separators of Unicode, and what is
 * not valid text becomes \ufffd in letters.
 */
export const encodeJsonString = (text: string): string =>
  `"${text.replace(charactersToEscape, escapeCharacter)}"`

// A surrogate that is half of a pair is part of one code point under the u flag, so only a lone
// one matches.
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is sought.
const charactersToEscape = /[\u0000-\u001f"\\<>&\u2028\u2029\ud800-\udfff]/gu

function escapeCharacter(character: string): string {
  const code = character.charCodeAt(0)
  if (code >= 0xd800 && code <= 0xdfff) return '\\ufffd'
  if (/["\\\b\f\n\r\t]/.test(character)) return JSON.stringify(character).slice(1, -1)
  return `\\u${code.toString(16).padStart(4, '0')}`
}

/**
 * Tokens as sticky expressions: each matches at the cursor or not at all. What may stand inside a
 * string is left to JSON.parse, which throws a SyntaxError like the parser here.
 */
const whitespacePattern = /[ \t\n\r]*/y
const literalPattern = /null|true|false/y
const numberPattern = /-?(?:0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?/y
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
