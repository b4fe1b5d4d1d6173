// This module detects whether a value is JSON or YAML, so that `edit` can reject an edit that
// breaks its syntax. It also pretty-prints single-line JSON for editing.

import { errorMessage } from '../../../platform/error-message.js'

export interface ValueSyntax {
  readonly name: 'JSON' | 'YAML'
  /** The file extension, for the editor's syntax highlighting. */
  readonly extension: string
  /** Returns the syntax error in `text`, or undefined if it is valid. */
  findError(text: Buffer): string | undefined
}

/**
 * Detects the syntax of a value. Returns undefined if it is neither JSON nor YAML, or is only a
 * scalar, which is treated as plain text.
 */
export async function detectSyntax(value: Buffer): Promise<ValueSyntax | undefined> {
  const text = value.toString()
  if (/^\s*[[{]/.test(text) && findJsonError(text) === undefined) {
    return {
      name: 'JSON',
      extension: '.json',
      findError: (edited) => findJsonError(String(edited)),
    }
  }
  const { isCollection, parseAllDocuments } = await import('../../framework/yaml-library.js')
  const parseDocuments = (source: string) => {
    const parsed = parseAllDocuments(source)
    // The library declares a separate return type for empty input, so normalize the result to an
    // array.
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
    return errorMessage(error)
  }
}

/**
 * Converts single-line JSON to multiple lines for editing, and back. Only white space between
 * tokens changes, so numbers and strings are preserved exactly.
 */
interface JsonLayout {
  readonly prettyText: string
  /**
   * Converts the edited text back to one line. If only white space has changed, returns the
   * original text.
   */
  toStoredText(edited: string): string
}

/**
 * Returns the layout for the valid JSON `text`, or undefined if it already has several lines, whose
 * formatting is left alone.
 */
export function createJsonLayout(text: string): JsonLayout | undefined {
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

/**
 * The known styles of spacing in single-line JSON: no spaces (JavaScript, Go and jq), a space after
 * commas and colons (Python), and a space after colons only.
 */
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
