// This module finds the special spaces that change the meaning of a YAML file. Every reader of a
// YAML file uses it, and decides what follows from each kind. `_` stands for such a space:
//
//     _ port: 1     - _port: 1     _- item                  indentation
//     port:_1       -_item         port_: 1      &a_1       separator
//     port: _1      port: 1_       port: 1_# c   [a,_b]     text
//
// Inside quotes, in block text, in comments and between the words of a value, special spaces are
// data, and are not reported. The module reads tokens, so it also works on a file with errors.
import { CST, Lexer, parseAllDocuments } from 'yaml'
import type { WrittenProblem } from './document.js'
import {
  hasSpecialSpace,
  isLookalikeName,
  type LineFinding,
  spaceMessages,
  specialSpace,
  summarizeSpaces,
} from './special-spaces.js'

/** A run of spaces, of which at least one is special. */
export interface SpecialSpace extends LineFinding {
  /**
   * 'indentation' has changed a name or its nesting. 'separator' has probably joined two tokens,
   * and 'text' has probably become part of a value or a name, but both can be meant.
   */
  readonly kind: 'indentation' | 'separator' | 'text'
  readonly start: number
  readonly end: number
}

/** Returns the special spaces of `text` that are not clearly data, in file order. */
export function findSpecialSpaces(text: string): SpecialSpace[] {
  if (!hasSpecialSpace(text)) return []
  const spaces: SpecialSpace[] = []
  let line = 1
  let nextLineFeed = text.indexOf('\n')
  for (const token of readUnquotedTokens(text)) {
    for (const { 0: run, index } of token.source.matchAll(spaceRunPattern)) {
      const finding = hasSpecialSpace(run) && classify(token, index, index + run.length)
      if (!finding) continue
      const start = token.offset + index
      for (; nextLineFeed >= 0 && nextLineFeed < start; line++)
        nextLineFeed = text.indexOf('\n', nextLineFeed + 1)
      spaces.push({ ...finding, line, start, end: start + run.length })
    }
  }
  return spaces
}

/**
 * Returns the one warning for the `spaces` of a file, if it has any. It is more than a warning if
 * one of them is indentation.
 */
export function summarizeYamlSpaces(spaces: readonly SpecialSpace[]): WrittenProblem | undefined {
  const refused = spaces.find(({ kind }) => kind === 'indentation')
  const first = refused ?? spaces[0]
  return first && summarizeSpaces(first, countLines(spaces), refused && 'quote the name')
}

/**
 * Returns the spaces of a valid file whose names are free text. A Chinese or Japanese name can
 * start with an ideographic space, and any name with a hyphen and a space. These are text if the
 * file would be invalid with ordinary spaces, of which an ideographic one may stand for two.
 */
export function findSpacesInFreeText(source: string): SpecialSpace[] {
  const spaces = findSpecialSpaces(source)
  const indenting = spaces.filter(({ kind }) => kind === 'indentation')
  const mayBeText = ({ start, end }: SpecialSpace): boolean =>
    source[start - 1] === '-' || /^\u3000+[^\p{ASCII}]$/u.test(source.slice(start, end + 1))
  if (indenting.length === 0 || !indenting.every(mayBeText)) return spaces
  const isValid = (width: number): boolean =>
    parseAllDocuments(withOrdinarySpaces(source, indenting, width), { uniqueKeys: false }).every(
      ({ errors }) => errors.length === 0,
    )
  if (isValid(1) || isValid(2)) return spaces
  return spaces.map((space) =>
    space.kind === 'indentation' ? { ...space, ...text(spaceMessages.insideName) } : space,
  )
}

/** Replaces each character of `spaces` with `width` ordinary spaces. */
export function withOrdinarySpaces(
  source: string,
  spaces: readonly SpecialSpace[],
  width = 1,
): string {
  let result = ''
  let copiedEnd = 0
  for (const { start, end } of spaces) {
    result += source.slice(copiedEnd, start) + ' '.repeat((end - start) * width)
    copiedEnd = end
  }
  return result + source.slice(copiedEnd)
}

const countLines = (spaces: readonly SpecialSpace[]): number =>
  new Set(spaces.map(({ line }) => line)).size

/** Returns the space that has probably caused an error that was noticed in `line`. */
export const findCause = (spaces: readonly SpecialSpace[], line: number) =>
  spaces.find((space) => space.kind !== 'text' || space.line === line)

const spaceRunPattern = new RegExp(String.raw`(?:[ \t]|${specialSpace})+`, 'g')

/** A token that has a special space. */
interface Token {
  readonly source: string
  readonly offset: number
  /** False for an anchor, an alias, a tag, a directive or the header of a block. */
  readonly isScalar: boolean
  /** The type of the token before it, or 'newline' if it starts its line. */
  readonly previous: CST.TokenType | null
  /** Whether a colon follows. */
  readonly isName: boolean
  readonly isInFlow: boolean
}

function* readUnquotedTokens(text: string): Generator<Token, void, undefined> {
  let offset = 0
  let flowDepth = 0
  let previous: Token['previous'] = 'newline'
  let isScalar = false
  let isBlockText = false
  /** Only the next token shows whether this one is a name. */
  let pending: Omit<Token, 'isName'> | undefined
  for (const source of new Lexer().lex(text)) {
    const type: Token['previous'] = isScalar ? 'scalar' : CST.tokenType(source)
    // The lexer emits these markers in addition to the text.
    if (!isScalar && (type === 'scalar' || type === 'doc-mode' || type === 'flow-error-end')) {
      isScalar = type === 'scalar'
      if (type === 'flow-error-end') flowDepth = 0
      continue
    }
    const start = offset
    offset += source.length
    if (type === 'space' || type === 'byte-order-mark') continue
    if (pending !== undefined) yield { ...pending, isName: type === 'map-value-ind' }
    const isText = isScalar && isBlockText
    const isData = isText || type === 'comment' || type?.endsWith('quoted-scalar')
    pending =
      !isData && hasSpecialSpace(source)
        ? { source, offset: start, isScalar, previous, isInFlow: flowDepth > 0 }
        : undefined
    if (type === 'flow-map-start' || type === 'flow-seq-start') flowDepth++
    if (type === 'flow-map-end' || type === 'flow-seq-end') flowDepth = Math.max(0, flowDepth - 1)
    isBlockText = type === 'block-scalar-header' || (isBlockText && !isScalar)
    previous = isText ? 'newline' : type
    isScalar = false
  }
  if (pending !== undefined) yield { ...pending, isName: false }
}

type Finding = Pick<SpecialSpace, 'kind' | 'message'>

const indentation = (message: string): Finding => ({ kind: 'indentation', message })
const separator = (message: string): Finding => ({ kind: 'separator', message })
const text = (message: string): Finding => ({ kind: 'text', message })

/** Limits the text that is examined around each run, so that long values take linear time. */
const contextCharactersMax = 200

/** Classifies the run of spaces from `start` to `end` in a token. Returns undefined for data. */
function classify(token: Token, start: number, end: number): Finding | undefined {
  if (!token.isScalar) return separator(spaceMessages.afterIndicator)
  const before = token.source.slice(Math.max(0, start - contextCharactersMax), start)
  const after = token.source.slice(end, end + contextCharactersMax)
  if (before === '' && !after.startsWith('#') && closingTypes.includes(token.previous))
    return text(spaceMessages.afterClosing)
  if (token.isName) return classifyInName(token, { before, after })
  if (before === '' && token.previous === 'newline' && /^-(\s|$)/.test(after))
    return indentation(spaceMessages.indentation)
  if (after.startsWith('#')) return text(spaceMessages.beforeComment)
  if (before === '') return text(spaceMessages.valueStart)
  if (/^(\r?\n|$)/.test(after)) return text(spaceMessages.valueEnd)
  if (token.previous === 'map-value-ind') return undefined
  if (indicatorPattern.test(before)) return separator(spaceMessages.afterIndicator)
  // A list item is often a sentence, so only an identifier before its colon counts as a name.
  const namePattern = token.previous === 'newline' ? /^([^:\n]*[^\s:])?:$/ : /^[\w./-]*:$/
  return namePattern.test(before) ? separator(spaceMessages.afterColon) : undefined
}

const closingTypes: readonly Token['previous'][] = [
  'single-quoted-scalar',
  'double-quoted-scalar',
  'flow-map-end',
  'flow-seq-end',
]

const indicatorPattern = /^(-|\?|---)$/

/** A name of several lines has absorbed the lines above it, which is nearly always an error. */
function classifyInName(
  { source, previous, isInFlow }: Token,
  { before, after }: { before: string; after: string },
): Finding | undefined {
  const lineBefore = before.slice(before.lastIndexOf('\n') + 1)
  const endsLine = /^\r?\n/.test(after)
  if (lineBefore === '' && previous !== 'explicit-key-ind') {
    if (endsLine && previous === 'map-value-ind') return separator(spaceMessages.afterColon)
    if (before === '' && after === '') return text(spaceMessages.insideName)
    const isBeforeName = !endsLine && !/^(#|-\s)/.test(after)
    if (isBeforeName && before === '' && previous !== 'newline')
      return indentation(spaceMessages.inlineNameStart)
    return indentation(isBeforeName ? spaceMessages.nameStart : spaceMessages.indentation)
  }
  if (before === '-' && !isInFlow) return indentation(spaceMessages.afterIndicator)
  if (indicatorPattern.test(lineBefore.trimStart())) return separator(spaceMessages.afterIndicator)
  if (before.endsWith(':')) return separator(spaceMessages.afterColon)
  if (after.startsWith('#')) return separator(spaceMessages.beforeComment)
  // In `msg: Attention_: danger`, the fault is the second colon.
  if (previous === 'map-value-ind' && !source.includes('\n')) return undefined
  if (after === '') return separator(spaceMessages.nameEnd)
  if (endsLine) return separator(spaceMessages.valueEnd)
  if (after.includes('\n')) return undefined
  const isLookalike = source.length <= nameCharactersMax && isLookalikeName(source)
  return isLookalike || before === '' ? text(spaceMessages.insideName) : undefined
}

/** YAML's limit for a name that no `?` introduces. */
const nameCharactersMax = 1024
