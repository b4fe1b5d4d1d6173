// This module parses hand-written YAML files. It keeps every scalar as text instead of converting
// it to a number, a date or null. The library handles the syntax, aliases and merge keys. Anything
// that cannot be represented as keys and values, such as an application-specific tag, is rejected.
//
// A likely mistake is reported only for text that YAML libraries do not write. They wrap unquoted
// text at any space, so the start of a wrapped line is no evidence of a mistake. The exception is
// text that the two versions of YAML read differently, and special spaces (`yaml-spaces.ts`).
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
  onlyCommentMistake,
  type ScalarNode,
  tooDeepMessage,
  WrittenProblem,
} from './document.js'
import { toVisibleName } from './invisible-characters.js'
import {
  findSpaceProblem,
  findSyntaxError,
  indentMessage,
  lacksClosingQuote,
  lacksSpaceAfterColon,
  missingQuoteMessage,
  missingSpaceMessage,
  tagMessage,
  unknownAliasMessage,
} from './yaml-errors.js'
import { parseYamlDocuments } from './yaml-parser.js'
import { type Field, type YamlPair, YamlReferences } from './yaml-references.js'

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

// The failsafe schema keeps all scalars as text. `YamlConverter` detects duplicate keys itself,
// faster than the library does.
const parseOptions = {
  schema: 'failsafe',
  merge: true,
  resolveKnownTags: false,
  uniqueKeys: false,
} as const

/**
 * Parses `text`, which must contain one YAML document, into a document tree.
 * @throws WrittenProblem
 */
export const parseYaml = (text: string, onMistake?: MistakeListener): DocumentNode =>
  parseOneDocument(indentClosingQuotes(text), onMistake)

/**
 * Older versions of libyaml do not indent the closing quote of text that ends with a line break,
 * which the specification requires. The added spaces are not part of the value.
 */
function indentClosingQuotes(text: string): string {
  const loneQuotePattern = /(?<=\n\r?\n)'(?=\r?\n|$)/g
  const quoteCount = text.match(loneQuotePattern)?.length
  if (quoteCount === undefined) return text
  const widths = (text.match(/^[ ?:-]+/gm) ?? []).map(({ length }) => length)
  const closing = `${' '.repeat(widths.reduce((a, b) => Math.max(a, b), 0) + 1)}'`
  const indented = text.replaceAll(loneQuotePattern, closing)
  let closedCount = 0
  for (const document of parseYamlDocuments(indented, parseOptions)) {
    yaml.visit(document, {
      Scalar(_key, { type, range }) {
        if (type === 'QUOTE_SINGLE' && indented.endsWith(`\n${closing}`, range?.[1])) closedCount++
      },
    })
  }
  return closedCount === quoteCount ? indented : text
}

function parseOneDocument(text: string, onMistake: MistakeListener | undefined): DocumentNode {
  const lineCounter = new yaml.LineCounter()
  const documents = parseYamlDocuments(text, { ...parseOptions, lineCounter })
  for (const document of documents) {
    const problem = findSyntaxError(document, text)
    if (problem !== undefined) throw problem
  }
  const [first, second] = documents.flatMap((document) => {
    const { contents } = document
    // A document that contains only comments is empty.
    const isEmpty = contents === null || (yaml.isScalar(contents) && contents.source === '')
    return isEmpty ? [] : [{ document, contents }]
  })
  if (first === undefined) throw new WrittenProblem(1, notAMappingMessage)
  const converter = new YamlConverter(first.document, { text, lineCounter, onMistake })
  if (second !== undefined) {
    const problem = 'a second document starts here; put each document in its own file'
    throw new WrittenProblem(converter.lineOf(second.contents), problem)
  }
  const space = findSpaceProblem(text)
  if (space !== undefined) onMistake?.(space)
  const root = converter.convert(first.contents)
  // If every line lacks the space, the whole file is a single valid scalar.
  if (root.kind === 'text' && lacksSpaceAfterColon(root.text))
    throw new WrittenProblem(root.line, missingSpaceMessage)
  return root
}

const coreTag = (name: string): string => `tag:yaml.org,2002:${name}`
const literalTags = ['int', 'float', 'bool', 'null'].map(coreTag)
const textTags = [...literalTags, coreTag('str'), coreTag('timestamp')]

/**
 * In YAML 1.1, these characters end a line, so PyYAML indents the text after them. In YAML 1.2,
 * they and that indentation are part of the value.
 */
const oldLineBreakPatterns: Partial<Record<yaml.Scalar.Type, RegExp>> = {
  QUOTE_SINGLE: /[\u0085\u2028\u2029]( {2}|\r?\n)/,
  BLOCK_LITERAL: /[\u0085\u2028\u2029] {2}/,
  BLOCK_FOLDED: /[\u0085\u2028\u2029] {2}/,
}

/**
 * Matches a comment that looks like a value, such as `#fff`. An intended comment has a space after
 * its `#`.
 */
const valueLikeCommentPattern = /[ \t]*#+[^\s#]/y

const colonOnNextLinePattern = /[ \t]*(#.*)?\r?\n *:(?=\s)/y

/** Matches `name:value` and `name=value`. */
const fieldLikePattern = /^([\p{L}\d_./-]+)[ \t]*[:=：]/u

interface ConverterOptions {
  readonly text: string
  readonly lineCounter: yaml.LineCounter
  readonly onMistake: MistakeListener | undefined
}

class YamlConverter {
  readonly #source: string
  readonly #lineCounter: yaml.LineCounter
  readonly #onMistake: MistakeListener | undefined
  readonly #references: YamlReferences
  /** The ancestors of the current node. An alias to one of them would expand forever. */
  readonly #ancestors = new Set<yaml.Node>()
  /** The number of aliases that are being expanded around the current node. */
  #aliasDepth = 0
  #expandedCharacters = 0

  constructor(document: yaml.Document, { text, lineCounter, onMistake }: ConverterOptions) {
    this.#source = text
    this.#lineCounter = lineCounter
    this.#onMistake = onMistake
    this.#references = new YamlReferences(document)
  }

  lineOf({ range }: yaml.Node): number {
    return Math.max(1, this.#lineCounter.linePos(range?.[0] ?? 0).line)
  }

  /** Converts a YAML node. `isFlow` is true inside a flow collection (`[…]` or `{…}`). */
  convert(node: yaml.Node, isFlow = false): DocumentNode {
    const line = this.lineOf(node)
    if (yaml.isAlias(node)) return this.#expandAlias(node, line)
    if (this.#aliasDepth > 0) this.#countExpansion(charactersPerNode, line)
    if (this.#ancestors.has(node))
      throw new WrittenProblem(line, 'an alias refers to a value that contains the alias itself')
    if (this.#ancestors.size > depthMax) throw new WrittenProblem(line, tooDeepMessage)
    if (yaml.isScalar(node)) return this.#convertScalar(node, { line, isFlow })
    this.#ancestors.add(node)
    const value = yaml.isMap(node)
      ? this.#convertMapping(node, line)
      : this.#convertList(node, line)
    this.#ancestors.delete(node)
    return value
  }

  #expandAlias(alias: yaml.Alias, line: number): DocumentNode {
    const node = this.#references.resolve(alias)
    if (node === undefined) throw new WrittenProblem(line, unknownAliasMessage)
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
    this.#checkTag(node, [coreTag('seq')])
    const { items, flow } = node as yaml.YAMLSeq<yaml.Node>
    const convertItem = (item: yaml.Node) =>
      this.#convertValue(item, { nameLine: line, isFlow: flow === true })
    return { kind: 'list', line, items: items.map(convertItem) }
  }

  #convertMapping(map: yaml.YAMLMap, line: number): MappingNode {
    this.#checkTag(map, [coreTag('map')])
    const fields = new Map<string, Field>()
    const merges: YamlPair[] = []
    const isFlow = map.flow === true
    const pairs = map.items as YamlPair[]
    for (const [index, pair] of pairs.entries()) {
      const { key, value } = pair
      const nameLine = this.lineOf(key)
      if (!isFlow) this.#checkColonColumn(key)
      if (this.#references.isMergeKey(key)) {
        checkMergeable(this.#convertValue(value, { nameLine, isFlow }), nameLine)
        merges.push(pair)
        continue
      }
      const name = this.#convertName(key, isFlow)
      const mayBeIndented = isPlain(key) && controlSpacePattern.test(name)
      if (mayBeIndented && [value, pairs[index - 1]?.value].some(isOmitted))
        this.#reportMistake(
          nameLine,
          'a name starts with a control character or a line separator; indent with ordinary spaces',
        )
      if (fields.has(name)) throw new WrittenProblem(nameLine, duplicateNameMessage(name))
      const visibleName = (isPlain(key) && toVisibleName(name)) || name
      fields.set(name, {
        nameLine,
        visibleName,
        value: this.#convertValue(value, { nameLine, isFlow }),
      })
    }
    // Merged fields come last. Their order is part of the stored value if the mapping is in a list.
    for (const pair of merges) this.#references.merge(fields, pair)
    this.#references.setFields(map, fields)
    const values = new Map<string, DocumentNode>()
    const nameLines = new Map<string, number>()
    const visibleNames = new Map<string, string>()
    for (const [name, { nameLine, visibleName, value }] of fields) {
      values.set(name, value)
      nameLines.set(name, nameLine)
      if (visibleName !== name) visibleNames.set(name, visibleName)
    }
    return {
      kind: 'names',
      line,
      values,
      nameLines,
      ...(visibleNames.size > 0 && { visibleNames }),
    }
  }

  /** The `:` of a `? name` must be below the `?`, which the library does not check. */
  #checkColonColumn({ range }: yaml.Node): void {
    const [from, to] = range ?? [0, 0]
    colonOnNextLinePattern.lastIndex = to
    if (!colonOnNextLinePattern.test(this.#source)) return
    const colon = this.#lineCounter.linePos(colonOnNextLinePattern.lastIndex - 1)
    const questionMark = this.#lineCounter.linePos(this.#source.lastIndexOf('?', from))
    if (colon.col !== questionMark.col) throw new WrittenProblem(colon.line, indentMessage)
  }

  #convertName(key: yaml.Node, isFlow: boolean): string {
    const line = this.lineOf(key)
    const name = this.convert(key, isFlow)
    if (name.kind !== 'text' || name.bytes)
      throw new WrittenProblem(line, 'a mapping key must be a string')
    if (!isPlain(key)) return name.text
    // The library reads `a: [b]: c` as two fields, the second of them without a name.
    if (name.text === '')
      this.#reportMistake(line, 'a colon has no name before it; quote text that contains a colon')
    const [from, to] = key.range ?? [0, 0]
    const hasSlashComment = isFlow && /(^|\s)\/\/.*\r?\n/.test(this.#source.slice(from, to))
    // A library writes `?` before a name of several lines.
    if (hasSlashComment && !/\?\s+$/.test(this.#textBefore(from)))
      throw new WrittenProblem(line, 'a comment begins with #, not with //')
    return name.text
  }

  /** Returns the part of a line that precedes `offset`. */
  #textBefore(offset: number): string {
    return this.#source.slice(offset - this.#lineCounter.linePos(offset).col + 1, offset)
  }

  #convertValue(
    value: yaml.Node | null,
    { nameLine, isFlow }: { nameLine: number; isFlow: boolean },
  ): DocumentNode {
    if (isPlain(value)) this.#checkPlainValue(value)
    if (isPlain(value) && !isFlow) this.#checkJoinedFields(value)
    if (value !== null) return this.convert(value, isFlow)
    const advice = isFlow
      ? 'put a space after its colon, or quote text that starts with {'
      : 'write a colon after it instead of ? before it'
    this.#reportMistake(nameLine, `a name has no value; ${advice}`)
    return { kind: 'text', line: nameLine, text: '', literal: 'null' }
  }

  #convertScalar(
    node: yaml.Scalar,
    { line, isFlow }: { line: number; isFlow: boolean },
  ): ScalarNode {
    const { source: text = '', tag } = node
    const [from, to] = node.range ?? [0, 0]
    const written = this.#source.slice(from, to)
    if (this.#aliasDepth > 0) this.#countExpansion(text.length, line)
    if (lacksClosingQuote(written)) throw new WrittenProblem(line, missingQuoteMessage)
    if (tag === coreTag('binary')) {
      const bytes = decodeBase64(text)
      if (bytes === undefined) throw new WrittenProblem(line, 'the value is not base64')
      return { kind: 'text', line, text: bytes.toString('base64'), bytes }
    }
    this.#checkTag(node, textTags)
    if (node.type === 'QUOTE_DOUBLE') checkWellFormed(text, line)
    if (node.type && oldLineBreakPatterns[node.type]?.test(written))
      this.#reportMistake(
        line,
        'the spaces after U+0085, U+2028 or U+2029 are indentation in YAML 1.1, but text in 1.2; ' +
          'write the character as \\N, \\L or \\P in double quotes',
      )
    if (node.type !== 'PLAIN' && literalTags.includes(tag ?? ''))
      return { kind: 'text', line, text, literal: toJsonLiteral(text) }
    if (node.type === 'PLAIN' && text === '') this.#checkEmptyScalar(node, line)
    if (text === '' && node.type?.startsWith('BLOCK'))
      return { kind: 'text', line, text, isEmptyBlock: true }
    if (node.type !== 'PLAIN' || tag === coreTag('str')) return { kind: 'text', line, text }
    const [, name] = fieldLikePattern.exec(text) ?? []
    const isLikeField = name !== undefined && !isFlow && this.#textBefore(from).trim() === ''
    const possibleField = isLikeField ? name : undefined
    return { kind: 'text', line, text, literal: toJsonLiteral(text), possibleField }
  }

  /** Reports a value of a mapping or a list that YAML reads differently from how it looks. */
  #checkPlainValue(node: yaml.Scalar): void {
    const line = this.lineOf(node)
    if (node.tag === '!')
      this.#reportMistake(
        line,
        'a leading ! is a YAML tag, not part of the value; quote text that starts with !',
      )
    // A library aligns a wrapped line with the text of its list item, two columns after the hyphen.
    const [from, to] = node.range ?? [0, 0]
    const [, indent] = /^.*\r?\n( +)- /.exec(this.#source.slice(from, to)) ?? []
    if (indent !== undefined && this.#textBefore(from) === `${indent.slice(1)}- `)
      this.#reportMistake(line + 1, 'the list item is indented too far, so YAML reads it as text')
  }

  #checkJoinedFields(node: yaml.Scalar): void {
    if (this.#aliasDepth > 0 || node.tag !== undefined) return
    const [from, to] = node.range ?? [0, 0]
    if (!looksLikeFields(this.#source.slice(from, to))) return
    // A block cannot start on the line of its name, but it can start after the hyphen of an item.
    if (!/^[ -]*$/.test(this.#textBefore(from))) return
    const problem =
      `${missingSpaceMessage}, so YAML joins the lines into one value; ` +
      'add the spaces, or quote the text'
    this.#reportMistake(this.lineOf(node), problem)
  }

  /** Reports a value that is empty only because YAML gives its first character a meaning. */
  #checkEmptyScalar({ anchor, range }: yaml.Scalar, line: number): void {
    valueLikeCommentPattern.lastIndex = range?.[0] ?? 0
    if (anchor !== undefined && !this.#references.isUsed(anchor))
      this.#reportMistake(
        line,
        'the value is empty, because & starts an anchor; quote text that starts with &',
      )
    else if (valueLikeCommentPattern.test(this.#source))
      this.#reportMistake(line, onlyCommentMistake)
  }

  #checkTag(node: yaml.Node, allowedTags: readonly string[]): void {
    const { tag } = node as { tag?: string }
    if (tag === undefined || tag === '!' || allowedTags.includes(tag)) return
    // A node begins after its tag, which may be on an earlier line.
    const lines = this.#source.slice(0, node.range?.[0]).split('\n')
    const index = lines.findLastIndex((text) => text.includes('!') && !/^\s*#/.test(text))
    throw new WrittenProblem(index + 1, tagMessage)
  }
}

const isPlain = (node: unknown): node is yaml.Scalar => yaml.isScalar(node) && node.type === 'PLAIN'

/** Matches `name:text`, but no URL. */
const unspacedFieldPattern = /^\s*([\p{L}\d_./-]+):(?!\/\/)\S/u

/** Returns whether `written` has several lines that are each `name:text`, with different names. */
function looksLikeFields(written: string): boolean {
  if (!written.includes('\n')) return false
  const lines = written.split('\n').filter((line) => line.trim() !== '')
  const names = new Set(lines.map((line) => unspacedFieldPattern.exec(line)?.[1]))
  return names.size > 1 && names.size === lines.length && !names.has(undefined)
}

const isOmitted = (node: unknown): boolean => isPlain(node) && node.source === ''

/**
 * Matches a name that starts with whitespace that is no special space. A library may write such a
 * name, so it is a likely mistake only beside a name without a value, which it may have left.
 */
const controlSpacePattern = /^[\v\f\r\u2028\u2029]/

/** Checks the value of a merge key, because the library's own error has no line number. */
function checkMergeable(value: DocumentNode, line: number): void {
  const sources = value.kind === 'list' ? value.items : [value]
  if (sources.every(({ kind }) => kind === 'names')) return
  throw new WrittenProblem(line, 'the value of << must be a mapping')
}

/**
 * Returns the JSON literal (null, boolean or number) for a scalar, or undefined for a string.
 * It is used inside lists, which are stored as JSON.
 */
function toJsonLiteral(text: string): string | undefined {
  if (/^(~|null|Null|NULL|)$/.test(text)) return 'null'
  if (/^(true|True|TRUE|false|False|FALSE)$/.test(text)) return text.toLowerCase()
  return /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/.test(text) ? text : undefined
}
