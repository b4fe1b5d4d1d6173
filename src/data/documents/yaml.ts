// This module parses hand-written YAML files. It keeps every scalar as text instead of
// converting it to a number, a date or null. Quoting, block scalars, anchors and merge keys follow
// the YAML specification. Anything that cannot be represented as keys and values, such as an
// application-specific tag, is rejected.
import * as yaml from 'yaml'
import {
  checkWellFormed,
  type DocumentNode,
  decodeBase64,
  depthMax,
  duplicateNameMessage,
  type MappingNode,
  type MistakeListener,
  notAMappingMessage,
  type ScalarNode,
  tooDeepMessage,
  WrittenProblem,
} from './document.js'

/**
 * The limit on alias expansion. Without it, a few lines could expand to more than the available
 * memory.
 */
const expandedCharactersMax = 16 * 1024 * 1024
/**
 * The number of characters that each expanded node counts toward `expandedCharactersMax`, because
 * even a node without text uses memory.
 */
const charactersPerNode = 64

/**
 * Parses `text`, which must contain one YAML document, into a document tree.
 * @throws WrittenProblem
 */
export function parseYaml(text: string, onMistake?: MistakeListener): DocumentNode {
  const lineCounter = new yaml.LineCounter()
  // The failsafe schema keeps all scalars as text. `YamlConverter` detects duplicate keys itself,
  // faster than the library does.
  const options = { schema: 'failsafe', resolveKnownTags: false, uniqueKeys: false } as const
  let documents: yaml.Document.Parsed[]
  try {
    documents = [yaml.parseAllDocuments(text, { ...options, lineCounter })].flat()
  } catch (error) {
    // The library is recursive, and catches a stack overflow in only some of its stages.
    throw error instanceof RangeError ? new WrittenProblem(1, tooDeepMessage) : error
  }
  for (const { errors } of documents) {
    const [problem] = errors
    if (problem === undefined) continue
    throw new WrittenProblem(problem.linePos?.[0].line ?? 1, describeError(problem))
  }
  const converter = new YamlConverter(text, lineCounter, onMistake)
  const [first, second] = documents.flatMap(({ contents }) => {
    // A document that contains only comments is empty.
    const isEmpty = contents === null || (yaml.isScalar(contents) && contents.source === '')
    return isEmpty ? [] : [contents]
  })
  if (first === undefined) throw new WrittenProblem(1, notAMappingMessage)
  if (second !== undefined) {
    const problem = 'a second document starts here; put each document in its own file'
    throw new WrittenProblem(converter.lineOf(second), problem)
  }
  return converter.convert(first)
}

const tagMessage = 'import cannot store a value with a tag; quote text that starts with !'

/** Words an error of the library without the text of the file that its message may quote. */
function describeError({ code, message }: yaml.YAMLError): string {
  if (code === 'RESOURCE_EXHAUSTION') return tooDeepMessage
  if (code === 'TAG_RESOLVE_FAILED') return tagMessage
  if (code === 'BAD_DQ_ESCAPE')
    return 'invalid escape sequence; in single quotes, \\ is ordinary text'
  return message.split(/ at line |\n|(?<=\w): /)[0] ?? ''
}

const coreTag = (name: string): string => `tag:yaml.org,2002:${name}`
const textTags = ['str', 'int', 'float', 'bool', 'null', 'timestamp'].map(coreTag)

class YamlConverter {
  readonly #source: string
  readonly #lineCounter: yaml.LineCounter
  readonly #onMistake: MistakeListener | undefined
  /** The anchored nodes by name. A later anchor replaces an earlier one of the same name. */
  readonly #anchors = new Map<string, yaml.Node>()
  /** The ancestors of the current node. An alias to one of them would expand forever. */
  readonly #ancestors = new Set<yaml.Node>()
  /** The number of aliases that are being expanded around the current node. */
  #aliasDepth = 0
  #expandedCharacters = 0

  constructor(source: string, lines: yaml.LineCounter, onMistake: MistakeListener | undefined) {
    this.#onMistake = onMistake
    this.#source = source
    this.#lineCounter = lines
  }

  lineOf({ range }: yaml.Node): number {
    return Math.max(1, this.#lineCounter.linePos(range?.[0] ?? 0).line)
  }

  /** Converts a YAML node. `isFlow` is true inside a flow collection (`[…]` or `{…}`). */
  convert(node: yaml.Node, isFlow = false): DocumentNode {
    const line = this.lineOf(node)
    if (yaml.isAlias(node)) return this.#expandAlias(node, line)
    if (this.#aliasDepth > 0) this.#countExpansion(charactersPerNode, line)
    const { anchor } = node as { anchor?: string }
    if (anchor !== undefined && this.#aliasDepth === 0) this.#anchors.set(anchor, node)
    if (this.#ancestors.has(node)) throw new WrittenProblem(line, 'the node contains itself')
    if (this.#ancestors.size > depthMax) throw new WrittenProblem(line, tooDeepMessage)
    if (yaml.isScalar(node)) return this.#convertScalar(node, { line, isFlow })
    this.#ancestors.add(node)
    const value = yaml.isMap(node)
      ? this.#convertMapping(node, line)
      : this.#convertList(node, line)
    this.#ancestors.delete(node)
    return value
  }

  #expandAlias({ source }: yaml.Alias, line: number): DocumentNode {
    const node = this.#anchors.get(source)
    if (node === undefined)
      throw new WrittenProblem(
        line,
        'no anchor is defined before this alias; quote text that starts with *',
      )
    this.#aliasDepth++
    const value = this.convert(node)
    this.#aliasDepth--
    return value
  }

  #reportMistake(line: number, problem: string): void {
    if (this.#aliasDepth === 0) this.#onMistake?.(new WrittenProblem(line, problem))
  }

  #countExpansion(characters: number, line: number): void {
    this.#expandedCharacters += characters
    if (this.#expandedCharacters <= expandedCharactersMax) return
    throw new WrittenProblem(line, 'aliases expand to more than 16 MB')
  }

  #convertList(node: yaml.Node, line: number): DocumentNode {
    this.#checkTag(node, line, [coreTag('seq')])
    const { items, flow } = node as yaml.YAMLSeq<yaml.Node>
    return { kind: 'list', line, items: items.map((item) => this.convert(item, flow === true)) }
  }

  #convertMapping(map: yaml.YAMLMap, line: number): MappingNode {
    this.#checkTag(map, line, [coreTag('map')])
    const values = new Map<string, DocumentNode>()
    const nameLines = new Map<string, number>()
    const mergeSources: DocumentNode[] = []
    const isFlow = map.flow === true
    for (const { key, value } of map.items as yaml.Pair<yaml.Node, yaml.Node | null>[]) {
      const name = this.convert(key, isFlow)
      const valueNode = value === null ? nullScalar(name.line) : this.convert(value, isFlow)
      if (value === null)
        this.#reportMistake(
          name.line,
          'a name has no value; put a space after its colon, or quote text that starts with {',
        )
      if (yaml.isScalar(key) && key.type === 'PLAIN' && /^\s/.test(key.source ?? ''))
        this.#reportMistake(
          name.line,
          'a name starts with a no-break or other special space; indent with ordinary spaces',
        )
      if (isMergeKey(key)) mergeSources.push(valueNode)
      else if (name.kind !== 'text') throw new WrittenProblem(name.line, 'a name must be text')
      else if (values.has(name.text))
        throw new WrittenProblem(name.line, duplicateNameMessage(name.text))
      else {
        values.set(name.text, valueNode)
        nameLines.set(name.text, name.line)
      }
    }
    // The mapping's own keys take precedence over merged keys, and earlier merges over later ones.
    for (const item of mergeSources.flatMap((mergeSource) =>
      mergeSource.kind === 'list' ? mergeSource.items : [mergeSource],
    )) {
      if (item.kind !== 'names')
        throw new WrittenProblem(item.line, 'the value of << must be a mapping')
      for (const [name, value] of item.values) {
        if (values.has(name)) continue
        values.set(name, value)
        nameLines.set(name, item.nameLines.get(name) ?? value.line)
      }
    }
    return { kind: 'names', line, values, nameLines }
  }

  #convertScalar(
    node: yaml.Scalar,
    { line, isFlow }: { line: number; isFlow: boolean },
  ): ScalarNode {
    const { source: text = '', tag } = node
    if (this.#aliasDepth > 0) this.#countExpansion(text.length, line)
    if (tag === coreTag('binary')) {
      const bytes = decodeBase64(text)
      if (bytes === undefined) throw new WrittenProblem(line, 'the value is not base64')
      return { kind: 'text', line, text: bytes.toString('base64'), bytes }
    }
    this.#checkTag(node, line, textTags)
    if (node.type === 'QUOTE_DOUBLE') checkWellFormed(text, line)
    if (node.type !== 'PLAIN' || tag === coreTag('str')) return { kind: 'text', line, text }
    if (text === '' && node.anchor !== undefined)
      this.#reportMistake(
        line,
        'the value is only an anchor, and so empty; quote text that starts with &',
      )
    const [from, to] = node.range ?? [0, 0]
    if (isFlow && /(^|\s)\/\/(\s|.*\n)/.test(this.#source.slice(from, to))) {
      throw new WrittenProblem(line, 'a comment begins with #, not with //')
    }
    return { kind: 'text', line, text, literal: toJsonLiteral(text) }
  }

  #checkTag(node: yaml.Node, line: number, allowedTags: readonly string[]): void {
    const { tag } = node as { tag?: string }
    if (tag === undefined || tag === '!' || allowedTags.includes(tag)) return
    throw new WrittenProblem(line, tagMessage)
  }
}

const nullScalar = (line: number): ScalarNode => ({ kind: 'text', line, text: '', literal: 'null' })

/** Only an unquoted `<<` is a merge key; a quoted one is an ordinary name. */
const isMergeKey = (key: yaml.Node): boolean =>
  yaml.isScalar(key) && key.type === 'PLAIN' && key.source === '<<'

/**
 * Returns the JSON literal (null, boolean or number) for a plain scalar, or undefined for a string.
 * It is used inside lists, which are stored as JSON.
 */
function toJsonLiteral(text: string): string | undefined {
  if (/^(~|null|Null|NULL|)$/.test(text)) return 'null'
  if (/^(true|True|TRUE|false|False|FALSE)$/.test(text)) return text.toLowerCase()
  return /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/.test(text) ? text : undefined
}
