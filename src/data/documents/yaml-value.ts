// This module reads a stored text as YAML, so that it has the fields of the same data as JSON.
import { JsonText } from '../values/json-text.js'
import { toJson, WrittenProblem } from './document.js'
import { normalizeLineEnds } from './file-text.js'
import { nestedCharactersMax } from './parse-document.js'
import { parseYaml } from './yaml.js'

/** A text that looks like YAML, but does not parse or has several documents. */
export interface BrokenYaml {
  /** The names with which its lines begin. */
  readonly names: readonly string[]
}

/** Matches a line that begins with `name:`, also in quotes or as an item of a list. */
const fieldLinePattern = /^\ufeff?(?:[ \t]|- )*(["']?)([\p{L}\p{M}\p{N}_./$@-]+)\1:(?=[ \t]|$)/gmu

/** Returns undefined for plain text. Most plain text is valid YAML too, so its lines decide. */
export function readYamlValue(text: string): JsonText | BrokenYaml | undefined {
  // The first test is faster, and rejects most plain text.
  if (!/:(?:\s|$)/.test(text) || text.search(fieldLinePattern) < 0) return undefined
  try {
    if (text.length <= nestedCharactersMax) {
      const root = parseYaml(normalizeLineEnds(text))
      return root.kind === 'text' ? undefined : new JsonText(toJson(root))
    }
  } catch (error) {
    if (!(error instanceof WrittenProblem)) throw error
  }
  return { names: Array.from(text.matchAll(fieldLinePattern), ([, , name = '']) => name) }
}
