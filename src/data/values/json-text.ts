// `JsonText` reads and formats JSON that is shown to a user. It keeps the text of every token and
// their order, whereas `JSON.parse()` would turn `1.10` into `1.1`, round long numbers and sort
// numeric names. The module uses no Node APIs, because the web UI also runs it in the browser.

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

  /** `text` must be one valid JSON value. Use `JsonText.parse()` for any other text. */
  constructor(text: string) {
    this.text = text
  }

  /**
   * Returns undefined unless `text` is a JSON object or array. A lone number or word is valid JSON
   * too, but users regard it as text.
   */
  static parse(text: string): JsonText | undefined {
    const isContainer = /^\s*[[{]/.test(text) && isValidJson(text) && !isTooDeep(text)
    return isContainer ? new JsonText(text) : undefined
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
    const children = new Map<string, JsonText>()
    this.#forEachChild((name, value) => children.set(name, value))
    return children
  }

  /** Returns the JSON without the member at a path of names. */
  without([name, ...rest]: readonly string[]): JsonText {
    if (this.type !== 'object') return this
    const members: string[] = []
    this.#forEachChild((member, value, quotedName) => {
      if (member !== name) members.push(`${quotedName}:${value.text}`)
      else if (rest.length > 0) members.push(`${quotedName}:${value.without(rest).text}`)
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

  /** `quotedName` is the name of an object's member as it is written. */
  #forEachChild(visit: (name: string, value: JsonText, quotedName: string) => void): void {
    const { text, type } = this
    // Each pass begins at the bracket or comma before a child.
    let offset = skipSpace(text, 0)
    for (let index = 0; type !== 'scalar' && depthChange(text[offset]) >= 0; index++) {
      let start = skipSpace(text, offset + 1)
      if (depthChange(text[start]) < 0) break
      const quotedName = type === 'object' ? text.slice(start, stringEnd(text, start)) : ''
      if (quotedName) start = skipSpace(text, skipSpace(text, start + quotedName.length) + 1)
      const end = valueEnd(text, start)
      const name = quotedName ? decodeString(quotedName) : String(index)
      visit(name, new JsonText(text.slice(start, end)), quotedName)
      offset = skipSpace(text, end)
    }
  }
}

const decodeString = (token: string): string =>
  token.includes('\\') ? String(JSON.parse(token)) : token.slice(1, -1)

export function isValidJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

function isTooDeep(text: string): boolean {
  if (text.length <= 2 * depthMax) return false
  let depth = 0
  for (let offset = 0; offset < text.length && depth <= depthMax; ) {
    depth += depthChange(text[offset])
    offset = skipSpace(text, tokenEnd(text, offset))
  }
  return depth > depthMax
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

function skipSpace(text: string, start: number): number {
  let offset = start
  while (text.charCodeAt(offset) <= 0x20) offset++
  return offset
}

const wordPattern = /[\w.+-]+/y

function tokenEnd(text: string, start: number): number {
  const first = text[start]
  if (first === '"') return stringEnd(text, start)
  if (first === ',' || first === ':' || depthChange(first) !== 0) return start + 1
  wordPattern.lastIndex = start
  return wordPattern.test(text) ? wordPattern.lastIndex : start + 1
}

/** A regular expression would reach its limit of backtracking on a string with many escapes. */
function stringEnd(text: string, start: number): number {
  for (let quote = text.indexOf('"', start + 1); ; quote = text.indexOf('"', quote + 1)) {
    let backslashCount = 0
    while (text[quote - 1 - backslashCount] === '\\') backslashCount++
    if (backslashCount % 2 === 0) return quote + 1
  }
}

function valueEnd(text: string, start: number): number {
  let depth = 0
  for (let offset = start; ; ) {
    depth += depthChange(text[offset])
    const end = tokenEnd(text, offset)
    if (depth === 0) return end
    offset = skipSpace(text, end)
  }
}
