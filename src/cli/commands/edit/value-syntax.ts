// This module detects whether a value is JSON or YAML, so that `edit` can reject an edit that
// breaks its syntax.

import { WrittenProblem } from '../../../data/documents/document.js'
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
  const { isCollection, parseAllDocuments } = await import('./yaml-library.js')
  const { parseYamlDocuments } = await import('../../../data/documents/yaml-parser.js')
  try {
    const documents = parseYamlDocuments(text)
    if (!documents.some(({ contents }) => isCollection(contents))) return undefined
    if (documents.some(({ errors }) => errors.length > 0)) return undefined
  } catch (error) {
    if (error instanceof WrittenProblem) return undefined
    throw error
  }
  const findYamlError = (source: string): string | undefined => {
    const [firstError] = [parseAllDocuments(source)].flat().flatMap(({ errors }) => errors)
    return firstError?.message.split('\n')[0]?.replace(/:$/, '')
  }
  return { name: 'YAML', extension: '.yaml', findError: (edited) => findYamlError(String(edited)) }
}
