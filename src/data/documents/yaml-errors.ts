// This module describes the syntax errors of the YAML library. The library's own messages use the
// terms of the specification, such as "implicit key", and may quote a secret from the file. The
// cause is therefore derived from the error's code and from the text at its position.
import * as yaml from 'yaml'
import { conflictMessage, isConflictMarker } from './conflict-markers.js'
import { tooDeepMessage, WrittenProblem } from './document.js'
import { codeFenceMessage, isCodeFence } from './text-mistakes.js'
import { findMisplacedSpaces, misplacedSpaceMessage } from './yaml-spaces.js'

export const tagMessage = 'this YAML tag is not supported; quote text that starts with !'
export const unknownAliasMessage =
  'no anchor is defined before this alias; quote text that starts with *'
export const missingSpaceMessage = 'a space is missing after the colon'
export const missingQuoteMessage = 'missing closing quote'
const tabMessage = 'the line is indented with a tab; indent with spaces'
export const indentMessage = 'the indentation does not match the lines above'
const loneCrMessage = 'the line has a CR without LF; end lines with LF or CRLF'
const notAFieldMessage = 'expected a name, a colon and a space'

/** Returns whether a line starts like `name:value`, and has no colon that YAML would recognize. */
export const lacksSpaceAfterColon = (line: string): boolean =>
  /^\s*(- +)*([^\s:"'#[{][^:#]*|"[^"]*"|'[^']*'):(?!\/\/)\S/.test(line) &&
  !/:(\s|$)/.test(line.replace(/\s#.*/, ''))

/**
 * Returns whether the source text of a scalar opens a quote and does not close it. The library
 * misses this if the text ends with an escaped quote, as `"C:\dir\"` does.
 */
export function lacksClosingQuote(source: string): boolean {
  if (source.startsWith("'")) return !source.slice(1).replaceAll("''", '').endsWith("'")
  return source.startsWith('"') && !source.slice(1).replace(/\\./gs, '').endsWith('"')
}

export const lineAt = (text: string, offset: number): number =>
  text.slice(0, offset).split('\n').length

/** Returns the first special space of `text` that breaks the rule of `yaml-spaces.ts`. */
export function findSpaceProblem(text: string): WrittenProblem | undefined {
  const [offset] = findMisplacedSpaces(text)
  if (offset === undefined) return undefined
  return new WrittenProblem(lineAt(text, offset), misplacedSpaceMessage)
}

const messagesByCode: Partial<Record<yaml.ErrorCode, string>> = {
  ALIAS_PROPS: 'an alias cannot have an anchor or a tag',
  BAD_ALIAS: 'an anchor or alias has no name; quote text that starts with & or *',
  BAD_DIRECTIVE: 'invalid directive; quote a name that starts with %',
  BAD_DQ_ESCAPE: 'invalid escape sequence; in single quotes, \\ is ordinary text',
  BAD_SCALAR_START: 'the text starts with a character that YAML reserves; quote it',
  BLOCK_IN_FLOW: 'a comma or a closing bracket is missing',
  DUPLICATE_KEY: 'a name appears twice, but must be unique',
  KEY_OVER_1024_CHARS: 'a name is longer than 1024 characters',
  MULTIPLE_ANCHORS: 'a value has two anchors; quote text that starts with &',
  MULTIPLE_DOCS: 'a second document starts here',
  MULTIPLE_TAGS: tagMessage,
  RESOURCE_EXHAUSTION: tooDeepMessage,
  TAB_AS_INDENT: tabMessage,
  TAG_RESOLVE_FAILED: tagMessage,
}

/** Returns the first syntax error of `document`, which was parsed from `text`, if it has one. */
export function findSyntaxError(document: yaml.Document, text: string): WrittenProblem | undefined {
  const [error] = document.errors
  return error && describeYamlError(error, document, text)
}

/** Describes one of the errors or warnings of `document`, which was parsed from `text`. */
export function describeYamlError(
  error: yaml.YAMLError,
  document: yaml.Document,
  text: string,
): WrittenProblem {
  const [offset] = error.pos
  const problemAt = (start: number, message: string): WrittenProblem =>
    new WrittenProblem(lineAt(text, start), message)
  const lineStart = text.slice(0, offset).lastIndexOf('\n') + 1
  const [line = ''] = text.slice(lineStart).split(/\r?\n/, 1)
  if (isConflictMarker(line)) return problemAt(offset, conflictMessage)
  if (isCodeFence(line)) return problemAt(offset, codeFenceMessage)
  if (/\r./.test(line)) return problemAt(offset, loneCrMessage)
  // YAML reads a special space as text, so the error that it causes is about something else.
  const space = findSpaceProblem(text)
  if (space !== undefined) return space
  const { scalar, flow } = nodesAt(document, offset)
  const scalarStart = scalar?.range?.[0] ?? offset
  const scalarText = text.slice(scalarStart, scalar?.range?.[1] ?? offset)
  if (lacksClosingQuote(scalarText)) {
    // The library ends quoted text before a line that is not indented.
    const mayEndLater = text.includes(scalarText.charAt(0), scalarStart + scalarText.length)
    const otherCause = mayEndLater ? ', or a later line of the text is not indented enough' : ''
    return problemAt(scalarStart, missingQuoteMessage + otherCause)
  }
  const message = messagesByCode[error.code]
  if (message !== undefined) return problemAt(offset, message)
  if (flow?.range) {
    const [start, end] = flow.range
    const closing = yaml.isSeq(flow) ? ']' : '}'
    const isBracketed = '[{'.includes(text.charAt(start))
    if (isBracketed && text[end - 1] !== closing)
      return problemAt(start, `missing closing ${closing}, or its line is not indented enough`)
    if (offset < end) return problemAt(offset, 'a comma is missing or misplaced between brackets')
  }
  if (/^ *\t/.test(line)) return problemAt(offset, tabMessage)
  if (lacksSpaceAfterColon(line)) return problemAt(offset, missingSpaceMessage)
  const isAtLineStart = text.slice(lineStart, offset).trim() === ''
  if (error.code === 'BLOCK_AS_IMPLICIT_KEY' && !isAtLineStart) {
    // The library reads a line that is indented too far as the continuation of the value above it,
    // and reports the start of that value.
    if (!scalarText.includes('\n'))
      return problemAt(offset, 'the value contains a colon and a space; quote it')
    return problemAt(scalarStart + scalarText.length, indentMessage)
  }
  if (error.code === 'BAD_INDENT') return problemAt(offset, indentMessage)
  if (!isAtLineStart)
    return problemAt(offset, `unexpected text in column ${offset - lineStart + 1}; quote the value`)
  const isWellFormed = /^\s*-(\s|$)|:(\s|$)/.test(line)
  return problemAt(offset, isWellFormed ? indentMessage : notAFieldMessage)
}

/** Returns the scalar and the innermost flow collection (`[…]` or `{…}`) that touch `offset`. */
function nodesAt(document: yaml.Document, offset: number) {
  const found: { scalar?: yaml.Scalar; flow?: yaml.YAMLMap | yaml.YAMLSeq } = {}
  const touches = ({ range }: yaml.Node): boolean =>
    range != null && range[0] <= offset && offset <= range[1]
  yaml.visit(document, {
    Scalar(_key, node) {
      if (touches(node) && node.source !== '') found.scalar ??= node
    },
    Collection(_key, node) {
      if (node.flow && touches(node)) found.flow = node
    },
  })
  return found
}
