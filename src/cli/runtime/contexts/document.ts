// This module parses the YAML of the contexts file, in which users save cluster configurations by
// name. Every scalar is read as a literal string, so the password 0123 does not become the number
// 123, or 83 as octal. Errors give the line number but never quote the file, which may contain
// passwords.

import {
  type Document,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  parseDocument,
  visit,
  type YAMLMap,
} from 'yaml'
import { findHiddenText } from '../../../data/documents/text-mistakes.js'
import { describeYamlError, unknownAliasMessage } from '../../../data/documents/yaml-errors.js'
import { findMisplacedSpaces, misplacedSpaceMessage } from '../../../data/documents/yaml-spaces.js'
import { UsageError } from '../../command.js'
import { type ContextsContent, createConfigError } from './content.js'

export interface ContextsDocument extends ContextsContent {
  readonly file: string
  readonly yaml: Document
}

/** A last line `---` begins a second document, but an empty one. */
const trailingSeparator = /(?<=\n)---\s*$/

/**
 * Parses the contexts file.
 * @throws UsageError with the line of the first error
 */
export function parseContextsDocument(text: string, file: string): ContextsDocument {
  const lineCounter = new LineCounter()
  // With the level `silent`, the library would ignore a second document instead of reporting it.
  const options = { schema: 'failsafe', merge: true, logLevel: 'error' } as const
  const yaml = parseDocument(text.replace(trailingSeparator, ''), { ...options, lineCounter })
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line
  const [firstError] = [...yaml.errors, ...yaml.warnings]
  // Hidden text may be a guard such as `readOnly`, so it is an error too.
  const problem = firstError ? describeYamlError(firstError, yaml, text) : findHiddenText(text)
  if (problem !== undefined) throw createConfigError(file, problem.line, problem.message)
  const lineOf = (keys: readonly string[]): number => {
    let node: unknown = yaml.contents
    let offset = 0
    for (const key of keys) {
      const entry = isMap(node) ? findMapEntry(node, key) : undefined
      if (entry === undefined) break
      if (isScalar(entry.key)) offset = entry.key.range?.[0] ?? offset
      node = entry.value
    }
    return lineAt(offset)
  }
  const spaceErrors = new Map<string, UsageError>()
  for (const offset of findMisplacedSpaces(text)) {
    const error = createConfigError(file, lineAt(offset), misplacedSpaceMessage)
    const name = findContextOfValue(yaml, { text, offset })
    if (name === undefined) throw error
    if (!spaceErrors.has(name)) spaceErrors.set(name, error)
  }
  return { file, yaml, content: resolveContent(yaml, lineAt, file), lineOf, spaceErrors }
}

/**
 * Returns the name of a context if `offset` is in a value or a list item that no other context
 * shares. Earlier versions saved special spaces there without quotes, so such a context must still
 * read. Outside brackets, text of several lines does not count, because it may have absorbed a
 * guard, and an edit would join its lines.
 */
function findContextOfValue(
  yaml: Document,
  { text, offset }: { text: string; offset: number },
): string | undefined {
  const hasOffset = (node: unknown): boolean =>
    isNode(node) &&
    !node.anchor &&
    !!node.range &&
    node.range[0] <= offset &&
    offset < node.range[1]
  const findEntry = (map: unknown) =>
    isMap(map) ? map.items.find(({ value }) => hasOffset(value)) : undefined
  const context = findEntry(yaml.get('contexts', true))
  const value = findEntry(context?.value)?.value
  const item = isSeq(value) ? value.items.find(hasOffset) : value
  if (!isScalar(item)) return undefined
  const isOneLine = !text.slice(item.range?.[0], item.range?.[1]).includes('\n')
  return isOneLine || (isSeq(value) && value.flow) ? String(context?.key) : undefined
}

function resolveContent(
  yaml: Document,
  lineOfOffset: (offset: number) => number,
  file: string,
): unknown {
  visit(yaml, {
    Alias(_key, alias) {
      if (alias.resolve(yaml) !== undefined) return
      throw createConfigError(file, lineOfOffset(alias.range?.[0] ?? 0), unknownAliasMessage)
    },
  })
  try {
    return yaml.toJS()
  } catch {
    // The aliases expand excessively, or merge something that is not a mapping.
    throw new UsageError(`${file}: cannot resolve its YAML aliases (*name)`, 'failure')
  }
}

/** Returns the entry of a YAML mapping that has the given key. */
export const findMapEntry = (map: YAMLMap, key: string) =>
  map.items.find((entry) => isScalar(entry.key) && entry.key.value === key)
