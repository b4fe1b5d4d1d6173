// yaml.ts: reads YAML without making numbers, dates or nothing of what is written. Quotes, blocks,
// anchors and merged names mean what YAML defines; what cannot be said by keys with text, as a tag
// of another program, is refused.
import * as yaml from 'yaml'
import {
  checkWellFormed,
  type DocumentNode,
  decodeBase64,
  duplicateNameMessage,
  type MappingNode,
  notAMappingMessage,
  type ScalarNode,
  WrittenProblem,
} from './document.js'

/** What aliases may repeat: a few lines can stand for more than any memory. */
const expandedCharactersMax = 16 * 1024 * 1024
/** An item without text takes memory, too. */
const charactersPerNode = 64

/** @throws WrittenProblem */
export function parseYaml(text: string): DocumentNode {
  const lineCounter = new yaml.LineCounter()
  // Only text: what looks like a number is none. Equal names are looked for here, faster.
  const options = { schema: 'failsafe', resolveKnownTags: false, uniqueKeys: false } as const
  const documents = [yaml.parseAllDocuments(text, { ...options, lineCounter })].flat()
  for (const { errors } of documents) {
    const [problem] = errors
    if (problem === undefined) continue
    const [message = ''] = problem.message.split(/ at line |\n/)
    throw new WrittenProblem(problem.linePos?.[0].line ?? 1, message)
  }
  const converter = new YamlConverter(text, lineCounter)
  const [first, second] = documents.flatMap(({ contents }) => {
    // Of comments alone.
    const isEmpty = contents === null || (yaml.isScalar(contents) && contents.source === '')
    return isEmpty ? [] : [contents]
  })
  if (first === undefined) throw new WrittenProblem(1, notAMappingMessage)
  if (second !== undefined) {
    const problem = 'a second document begins here; import each from a file of its own'
    throw new WrittenProblem(converter.lineOf(second), problem)
  }
  return converter.convert(first)
}

const coreTag = (name: string): string => `tag:yaml.org,2002:${name}`
const textTags = ['str', 'int', 'float', 'bool', 'null', 'timestamp'].map(coreTag)

class YamlConverter {
  readonly #source: string
  readonly #lineCounter: yaml.LineCounter
  /** By name; a later one takes the place of an earlier one. */
  readonly #anchors = new Map<string, yaml.Node>()
  /** Nodes that contain the one at hand: an alias of one of them never ends. */
  readonly #ancestors = new Set<yaml.Node>()
  /** Aliases that the node at hand is read for. */
  #aliasDepth = 0
  #expandedCharacters = 0

  constructor(source: string, lines: yaml.LineCounter) {
    this.#source = source
    this.#lineCounter = lines
  }

  lineOf({ range }: yaml.Node): number {
    return Math.max(1, this.#lineCounter.linePos(range?.[0] ?? 0).line)
  }

  /** `isFlow`: it stands between brackets. */
  convert(node: yaml.Node, isFlow = false): DocumentNode {
    const line = this.lineOf(node)
    if (yaml.isAlias(node)) return this.#expandAlias(node, line)
    if (this.#aliasDepth > 0) this.#countExpansion(charactersPerNode, line)
    const { anchor } = node as { anchor?: string }
    if (anchor !== undefined && this.#aliasDepth === 0) this.#anchors.set(anchor, node)
    if (this.#ancestors.has(node)) throw new WrittenProblem(line, 'it contains itself')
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
    if (node === undefined) throw new WrittenProblem(line, `there is no &${source} above`)
    this.#aliasDepth++
    const value = this.convert(node)
    this.#aliasDepth--
    return value
  }

  #countExpansion(characters: number, line: number): void {
    this.#expandedCharacters += characters
    if (this.#expandedCharacters <= expandedCharactersMax) return
    throw new WrittenProblem(line, 'its aliases repeat more than 16 MB')
  }

  #convertList(node: yaml.Node, line: number): DocumentNode {
    this.#checkTag(node, line, [coreTag('seq')])
    const { items, flow } = node as yaml.YAMLSeq<yaml.Node>
    return { kind: 'list', line, items: items.map((item) => this.convert(item, flow === true)) }
  }

  #convertMapping(map: yaml.YAMLMap, line: number): MappingNode {
    this.#checkTag(map, line, [coreTag('map')])
    const values = new Map<string, DocumentNode>()
    const mergeSources: DocumentNode[] = []
    const isFlow = map.flow === true
    for (const { key, value } of map.items as yaml.Pair<yaml.Node, yaml.Node | null>[]) {
      const name = this.convert(key, isFlow)
      const valueNode = value === null ? nullScalar(name.line) : this.convert(value, isFlow)
      if (isMergeKey(key)) mergeSources.push(valueNode)
      else if (name.kind !== 'text') throw new WrittenProblem(name.line, 'a name must be text')
      else if (values.has(name.text))
        throw new WrittenProblem(name.line, duplicateNameMessage(name.text))
      else values.set(name.text, valueNode)
    }
    // Its own names count more, and then those that were merged first.
    for (const item of mergeSources.flatMap((mergeSource) =>
      mergeSource.kind === 'list' ? mergeSource.items : [mergeSource],
    )) {
      if (item.kind !== 'names')
        throw new WrittenProblem(item.line, 'what << merges must have names')
      for (const [name, value] of item.values) if (!values.has(name)) values.set(name, value)
    }
    return { kind: 'names', line, values }
  }

  #convertScalar(
    node: yaml.Scalar,
    { line, isFlow }: { line: number; isFlow: boolean },
  ): ScalarNode {
    const { source: text = '', tag } = node
    if (this.#aliasDepth > 0) this.#countExpansion(text.length, line)
    if (tag === coreTag('binary')) {
      const bytes = decodeBase64(text)
      if (bytes === undefined) throw new WrittenProblem(line, 'it is not base64')
      return { kind: 'text', line, text: bytes.toString('base64'), bytes }
    }
    this.#checkTag(node, line, textTags)
    if (node.type === 'QUOTE_DOUBLE') checkWellFormed(text, line)
    if (node.type !== 'PLAIN' || tag === coreTag('str')) return { kind: 'text', line, text }
    const [from, to] = node.range ?? [0, 0]
    if (isFlow && /(^|\s)\/\/(\s|.*\n)/.test(this.#source.slice(from, to))) {
      throw new WrittenProblem(line, 'a comment begins with #, not with //')
    }
    return { kind: 'text', line, text, literal: toJsonLiteral(text) }
  }

  #checkTag(node: yaml.Node, line: number, allowedTags: readonly string[]): void {
    const { tag } = node as { tag?: string }
    if (tag === undefined || tag === '!' || allowedTags.includes(tag)) return
    throw new WrittenProblem(
      line,
      `import cannot store a value tagged ${tag.replace(coreTag(''), '!!')}`,
    )
  }
}

const nullScalar = (line: number): ScalarNode => ({ kind: 'text', line, text: '', literal: 'null' })

/** In quotes it is a name like others. */
const isMergeKey = (key: yaml.Node): boolean =>
  yaml.isScalar(key) && key.type === 'PLAIN' && key.source === '<<'

/** What a list, which is stored as JSON, has without quotes. */
function toJsonLiteral(text: string): string | undefined {
  if (/^(~|null|Null|NULL|)$/.test(text)) return 'null'
  if (/^(true|True|TRUE|false|False|FALSE)$/.test(text)) return text.toLowerCase()
  return /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/.test(text) ? text : undefined
}
