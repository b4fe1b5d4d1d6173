// This module defines the tree that JSON and YAML files are parsed into, and flattens that
// tree into keys. Scalars are never converted to numbers, so `1.10`, `0644` and a 20-digit ID are
// stored exactly as they appear in the file.

import { OperatingError } from '../../platform/operating-error.js'

/** A node of a parsed JSON or YAML document. */
export type DocumentNode = ScalarNode | ListNode | MappingNode

interface SourcePosition {
  /** The 1-based line number. */
  readonly line: number
}

export interface ScalarNode extends SourcePosition {
  readonly kind: 'text'
  readonly text: string
  /**
   * The unquoted JSON literal to use when the scalar is inside a list, which is stored as JSON. If
   * absent, `text` is stored as a JSON string.
   */
  readonly literal?: string | undefined
  /** The decoded bytes, if the scalar holds binary data. */
  readonly bytes?: Buffer | undefined
  /**
   * Set if the text starts a line and looks like a mistyped field, as `port:5432` does. It is the
   * name of that field. Such text is often intended, so it is not a likely mistake by itself.
   */
  readonly possibleField?: string | undefined
  /** Set if the text is empty because it is a YAML block, `|` or `>`, without lines. */
  readonly isEmptyBlock?: boolean
}

export interface ListNode extends SourcePosition {
  readonly kind: 'list'
  readonly items: readonly DocumentNode[]
}

/** A JSON object or a YAML mapping. `values` holds its fields by name. */
export interface MappingNode extends SourcePosition {
  readonly kind: 'names'
  readonly values: ReadonlyMap<string, DocumentNode>
  /** The line of each field's name. A nested value starts on a later line. */
  readonly nameLines: ReadonlyMap<string, number>
  /** Maps each unquoted name with an invisible character at its edge to the name as it looks. */
  readonly visibleNames?: ReadonlyMap<string, string>
}

/**
 * A parse error and its line number. The caller adds the file name when it reports the error. The
 * message never quotes a value, which may be a secret.
 */
export class WrittenProblem extends OperatingError {
  readonly code = 'invalidDocument'
  readonly line: number

  constructor(line: number, problem: string) {
    super(problem)
    this.line = line
  }
}

/** Receives text that is valid, but almost certainly does not mean what its author intended. */
export type MistakeListener = (mistake: WrittenProblem) => void

/** A JSON syntax error. The text may still be valid in another format, such as YAML. */
export class SyntaxProblem extends WrittenProblem {}

/**
 * Rejects text with an unpaired surrogate, which an escape can produce but UTF-8 cannot encode.
 * @throws WrittenProblem
 */
export function checkWellFormed(text: string, line: number): void {
  if (hasUnpairedSurrogate(text)) throw new WrittenProblem(line, surrogateMessage)
}

export const hasUnpairedSurrogate = (value: unknown): boolean =>
  typeof value === 'string' && /\p{Surrogate}/u.test(value)

export const surrogateMessage = 'the text is not valid Unicode: unpaired surrogate'

/**
 * The nesting limit. No hand-written document is deeper, and unlimited recursion would overflow the
 * stack.
 */
export const depthMax = 500

export const tooDeepMessage = `nesting exceeds ${depthMax} levels`
export const notAMappingMessage = 'expected an object with names and values'
export const duplicateNameMessage = (name: string): string =>
  `the name ${JSON.stringify(name)} appears twice, but must be unique`

/** A key and value to import, with the line of the input file that defines them. */
export interface ImportEntry {
  readonly key: Buffer
  readonly value: Buffer
  readonly line: number
}

export const listRules = ['json', 'index'] as const
/** Whether a list is one key that holds JSON, or a numbered key for each item: `servers/0`. */
export type ListRule = (typeof listRules)[number]

/** A name, or several nested ones joined by the separator, and its line. */
export interface WrittenName {
  readonly name: string
  readonly line: number
}

export interface FlatSettings {
  readonly entries: ImportEntry[]
  /** The names that yield no entry, because their value is an empty collection. */
  readonly emptyNames: WrittenName[]
  /** The names whose values have a `possibleField`, each with the joined name of that field. */
  readonly possibleFields: (WrittenName & { readonly fieldName: string })[]
  /** The names that look like another one, because they include a name of `visibleNames`. */
  readonly lookalikeNames: (WrittenName & Lookalike)[]
}

interface Lookalike {
  readonly visibleName: string
  /** The line of the name that has the invisible character. */
  readonly line: number
}

/** Every key repeats the names above it, so a small file could form gigabytes of keys. */
const nameCharactersMax = 64 * 1024 * 1024

/**
 * Returns one entry per value, using nested field names as path segments: `{"db":{"port":5432}}`
 * has the key `db/port`.
 * @throws WrittenProblem
 */
export function flattenMapping(
  root: MappingNode,
  { separator, lists = 'json' }: { separator: string; lists?: ListRule | undefined },
): FlatSettings {
  const settings: FlatSettings = {
    entries: [],
    emptyNames: [],
    possibleFields: [],
    lookalikeNames: [],
  }
  const { entries, emptyNames, possibleFields, lookalikeNames } = settings
  let nameCharacters = 0
  function addFields(mapping: MappingNode, prefix: string, parent?: Lookalike): void {
    for (const [name, value] of mapping.values) {
      if (name === '') {
        const location =
          prefix === '' ? '' : ` in the object "${prefix.slice(0, -separator.length)}"`
        throw new WrittenProblem(value.line, `empty field name${location}`)
      }
      const visibleName = mapping.visibleNames?.get(name)
      if (visibleName === undefined) add(prefix + name, value, below(parent, name))
      else {
        const line = mapping.nameLines.get(name) ?? value.line
        const lookalike = below(parent, visibleName) ?? { visibleName: prefix + visibleName, line }
        add(prefix + name, value, lookalike)
      }
    }
  }
  function below(parent: Lookalike | undefined, name: string): Lookalike | undefined {
    return parent && { ...parent, visibleName: parent.visibleName + separator + name }
  }
  function add(name: string, node: DocumentNode, lookalike: Lookalike | undefined): void {
    const { line } = node
    nameCharacters += name.length
    if (nameCharacters > nameCharactersMax)
      throw new WrittenProblem(line, 'the keys that the nested names form exceed 64 MB')
    if (lookalike !== undefined && !hasChildKeys(node, lists))
      lookalikeNames.push({ name, ...lookalike })
    if (node.kind === 'text' && node.possibleField !== undefined)
      possibleFields.push({ name, line, fieldName: name + separator + node.possibleField })
    if (node.kind === 'names') {
      if (node.values.size === 0) emptyNames.push({ name, line })
      addFields(node, name + separator, lookalike)
    } else if (node.kind === 'list' && lists === 'index') {
      if (node.items.length === 0) emptyNames.push({ name, line })
      for (const [index, item] of node.items.entries())
        add(name + separator + index, item, below(lookalike, `${index}`))
    } else entries.push({ key: Buffer.from(name), value: valueBytes(node), line })
  }
  addFields(root, '')
  return settings
}

const hasChildKeys = (node: DocumentNode, lists: ListRule): boolean =>
  node.kind === 'names'
    ? node.values.size > 0
    : node.kind === 'list' && lists === 'index' && node.items.length > 0

const valueBytes = (value: ScalarNode | ListNode): Buffer =>
  value.kind === 'list' ? Buffer.from(toJson(value)) : (value.bytes ?? Buffer.from(value.text))

export function toJson(value: DocumentNode): string {
  if (value.kind === 'text') return value.literal ?? JSON.stringify(value.text)
  if (value.kind === 'list') return `[${value.items.map(toJson)}]`
  const members = Array.from(
    value.values,
    ([name, child]) => `${JSON.stringify(name)}:${toJson(child)}`,
  )
  return `{${members}}`
}

/**
 * Decodes base64, or returns undefined if `text` is not valid base64. `Buffer.from` alone would
 * silently skip invalid characters.
 */
export function decodeBase64(text: string): Buffer | undefined {
  const compactText = text.replace(/\s/g, '')
  const isBase64 = compactText.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(compactText)
  return isBase64 ? Buffer.from(compactText, 'base64') : undefined
}

/** An unquoted value such as `#fff` is a comment both in YAML and in an env file. */
export const onlyCommentMistake =
  'the value is empty, because # starts a comment; write "#text" in quotes for a value, ' +
  'or # text with a space for a comment'
