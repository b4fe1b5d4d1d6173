// This module detects whether a value is JSON or YAML, so that `edit` can reject an edit that
// breaks its syntax.

import { findJsonError, JsonText } from '../../../data/values/json-text.js'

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
  if (JsonText.parse(text) !== undefined) {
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
