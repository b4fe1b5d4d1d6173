// This module indents single-line JSON for editing and converts it back to one line for writing. It
// works on tokens instead of parsed values, so numbers of any length and the order of properties
// are preserved. It is pure and uses no Node APIs, because the web UI also runs it in the browser.

interface EditableJson {
  /** The JSON, indented over several lines. */
  readonly text: string
  /**
   * Converts edited text back to one line, with the spacing of the original. Text that is no longer
   * a valid JSON object or array is returned unchanged.
   */
  toStored(text: string): string
}

const tokenPattern = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g

/**
 * Indents `original` for editing. Returns undefined if it is not a JSON object or array, or if
 * `toStored` could not reproduce its whitespace, as when it already spans several lines.
 */
export function indentForEditing(original: string): EditableJson | undefined {
  if (!isJsonContainer(original)) return undefined
  const tokens = original.match(tokenPattern) ?? []
  const spacing = ['', ' '].find((candidate) => joinOnOneLine(tokens, candidate) === original)
  if (spacing === undefined) return undefined
  return {
    text: joinIndented(tokens),
    toStored: (text) =>
      isJsonContainer(text) ? joinOnOneLine(text.match(tokenPattern) ?? [], spacing) : text,
  }
}

/** Returns whether `text` is a valid JSON object or array. */
export function isJsonContainer(text: string): boolean {
  if (!/^\s*[[{]/.test(text)) return false
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

const joinOnOneLine = (tokens: readonly string[], spacing: string): string =>
  tokens.map((token) => (token === ',' || token === ':' ? token + spacing : token)).join('')

const isOpeningBracket = (token = ''): boolean => token === '{' || token === '['
const isClosingBracket = (token = ''): boolean => token === '}' || token === ']'

function joinIndented(tokens: readonly string[]): string {
  let text = ''
  let depth = 0
  const lineBreak = (): string => `\n${'  '.repeat(depth)}`
  for (const [index, token] of tokens.entries()) {
    if (isClosingBracket(token)) {
      depth--
      text += isOpeningBracket(tokens[index - 1]) ? token : lineBreak() + token
    } else if (isOpeningBracket(token)) {
      depth++
      text += isClosingBracket(tokens[index + 1]) ? token : token + lineBreak()
    } else if (token === ',') text += token + lineBreak()
    else text += token === ':' ? ': ' : token
  }
  return text
}
