// This module describes the special spaces of hand-written files: no-break, narrow, ideographic and
// similar ones. Web pages and chats put them in the place of ordinary spaces, but file formats read
// them as text. The module loads no parser, so testing a file for them is cheap.
import { WrittenProblem, WrittenWarning } from './document.js'

/** A character class of Unicode's space separators, without the ordinary space. */
export const specialSpace = String.raw`[\u00a0\u1680\u2000-\u200a\u202f\u205f\u3000]`

const specialSpacePattern = new RegExp(specialSpace)

export const hasSpecialSpace = (text: string): boolean => specialSpacePattern.test(text)

export const replaceSpecialSpaces = (text: string): string =>
  text.replace(new RegExp(specialSpace, 'g'), ' ')

const innerSpacePattern = new RegExp(String.raw`(?!\u3000)${specialSpace}|[ -~]\u3000+(?:[ -~]|$)`)

/**
 * Returns whether a special space between the words of a name makes it look like another name. The
 * ideographic space is the usual one in Chinese and Japanese, so it counts only between ASCII.
 */
export const isLookalikeName = (name: string): boolean => innerSpacePattern.test(name)

const subject = 'a no-break or other special space'
const advice = 'type an ordinary one, or quote the text'

export const spaceMessages = {
  indentation: `the line is indented with ${subject}; type ordinary ones`,
  nameStart: `a name starts with ${subject}; indent with ordinary spaces`,
  inlineNameStart: `a name starts with ${subject}; type an ordinary one, or quote the name`,
  nameEnd: `a name ends with ${subject}; remove it`,
  asSeparator: `${subject} does not separate a name from its value; type =`,
  insideName: `a name contains ${subject}; ${advice}`,
  afterColon: `${subject} follows the colon; ${advice}`,
  afterIndicator: `${subject} follows a YAML indicator, anchor or tag; ${advice}`,
  afterClosing: `${subject} follows a closing quote or bracket; remove it`,
  json: `${subject} makes the JSON invalid; type ordinary ones`,
  valueStart: `a value starts with ${subject}; remove it, or quote the value`,
  valueEnd: `a value ends with ${subject}; remove it, or quote the value`,
  beforeComment: `${subject} precedes #, which therefore starts no comment; ${advice}`,
} as const

/** Describes a special space. Unlike a `WrittenProblem`, it is cheap to create in every line. */
export interface LineFinding {
  readonly line: number
  readonly message: string
}

/**
 * Returns one problem for a whole file, because generated text may have such a space in every line.
 * `lineCount` includes the line of `first`. With a `remedy`, the problem is more than a warning.
 */
export function summarizeSpaces(
  first: LineFinding,
  lineCount: number,
  remedy?: string,
): WrittenProblem {
  const others = lineCount === 2 ? '1 more line has' : `${lineCount - 1} more lines have`
  const suffix = lineCount > 1 ? ` (${others} such a space)` : ''
  const message = first.message + suffix
  return remedy === undefined
    ? new WrittenWarning(first.line, message)
    : new WrittenProblem(first.line, `${message}; if the space is meant, ${remedy}`)
}
