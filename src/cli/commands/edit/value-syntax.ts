// notation.ts: whether a value is JSON or YAML, so that an edit cannot break it unnoticed, and how
// JSON of one line is laid out for it.

export interface ValueSyntax {
  readonly name: 'JSON' | 'YAML'
  /** Of a file, for the colours of an editor. */
  readonly extension: string
  /** Why a text is not written in it; undefined: it is. */
  findError(text: Buffer): string | undefined
}

/** Undefined: neither, or both, as a lone word or number, which to most people is a text. */
export async function detectSyntax(value: Buffer): Promise<ValueSyntax | undefined> {
  const text = value.toString()
  if (/^\s*[[{]/.test(text) && findJsonError(text) === undefined) {
    return {
      name: 'JSON',
      extension: '.json',
      findError: (edited) => findJsonError(String(edited)),
    }
  }
  const { isCollection, parseAllDocuments } = await import('yaml')
  const parseDocuments = (source: string) => {
    const parsed = parseAllDocuments(source)
    // Without any document it is an object of its own, with the same fields.
    return Array.isArray(parsed) ? parsed : [parsed]
  }
  const findYamlError = (source: string): string | undefined => {
    const [firstError] = parseDocuments(source).flatMap(({ errors }) => errors)
    return firstError?.message.split('\n')[0]?.replace(/:$/, '')
  }
  const isYaml = parseDocuments(text).some(({ contents }) => isCollection(contents))
  if (!isYaml || findYamlError(text) !== undefined) return undefined
  return { name: 'YAML', extension: '.yaml', findError: (edited) => findYamlError(String(edited)) }
}

function findJsonError(text: string): string | undefined {
  try {
    JSON.parse(text)
    return undefined
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}

/**
 * JSON that is stored on one line, on many lines for an editor and back. Only the space between its
 * parts changes, so numbers and texts keep every character.
 */
interface JsonLayout {
  readonly prettyText: string
  /** An edit as it is stored: on one line, or exactly as it was where only space has changed. */
  toStoredText(edited: string): string
}

/** `text` is valid JSON. Undefined: it has lines already, and they are its author's business. */
export function jsonLayout(text: string): JsonLayout | undefined {
  const line = text.trimEnd()
  if (line.includes('\n')) return undefined
  const tokens = tokenizeJson(line)
  const spacing =
    spacings.find((candidate) => formatCompact(tokens, candidate) === line.trimStart()) ??
    spacings[0]
  return {
    prettyText: formatPretty(tokens) + text.slice(line.length),
    toStoredText(edited) {
      const editedTokens = tokenizeJson(edited)
      const isSame =
        editedTokens.length === tokens.length &&
        editedTokens.every((token, index) => token === tokens[index])
      return isSame ? text : formatCompact(editedTokens, spacing) + text.slice(line.length)
    },
  }
}

const tokenizeJson = (text: string): string[] =>
  text.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g) ?? []

interface Spacing {
  readonly ','?: string
  readonly ':'?: string
}

/** As JavaScript, Go and jq write it; as Python does; and between the two. */
const spacings: readonly [Spacing, ...Spacing[]] = [{}, { ',': ', ', ':': ': ' }, { ':': ': ' }]

const formatCompact = (tokens: readonly string[], spacing: Spacing): string =>
  tokens.map((token) => spacing[token as keyof Spacing] ?? token).join('')

function formatPretty(tokens: readonly string[]): string {
  let depth = 0
  const newLine = (): string => `\n${'  '.repeat(depth)}`
  const formattedTokens = tokens.map((token, index) => {
    if (token === ',') return token + newLine()
    if (token === ':') return ': '
    if (token === '{' || token === '[') {
      if (/^[}\]]$/.test(tokens[index + 1] ?? '')) return token
      depth++
      return token + newLine()
    }
    if (!/^[}\]]$/.test(token) || /^[{[]$/.test(tokens[index - 1] ?? '')) return token
    depth--
    return newLine() + token
  })
  return formattedTokens.join('')
}
