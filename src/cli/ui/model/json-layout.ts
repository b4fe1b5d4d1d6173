// json-text.ts: JSON that is stored on one line is laid out to be edited, and goes back to one line
// when it is written. Its parts stay as they are typed: numbers of any length, the order of names.
// Pure, and free of Node: the page in the browser uses it, too.

interface EditableJson {
  /** On several lines. */
  readonly text: string
  /** The way back, in the manner of the original. */
  toStored(text: string): string
}

const tokenPattern = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g

/** Undefined: it is not a JSON object, or has a layout of its own already. */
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
