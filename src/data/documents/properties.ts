// This module parses Java `.properties` files by the rules of `java.util.Properties.load`. It is
// loaded lazily, together with its library.
import { Properties, type PropertyNode } from 'properties-file/parser'
import { findConflictMarker } from './conflict-markers.js'
import {
  checkWellFormed,
  duplicateNameMessage,
  type ImportEntry,
  type MistakeListener,
  WrittenProblem,
} from './document.js'
import { describeSpecialSpace, hasSpecialSpace } from './special-spaces.js'

/**
 * Returns the properties in file order. As in Java, the last value of a repeated name wins.
 * @throws WrittenProblem
 */
export function parseProperties(text: string, onMistake?: MistakeListener): ImportEntry[] {
  // Any line is a valid property, so Java would read the markers as names.
  const conflict = findConflictMarker(text)
  if (conflict !== undefined) throw conflict
  rejectLoneBackslash(text)
  const nodes = readNodes(text)
  // Generated text may have such a space in every line, so only the first one is reported.
  const spaceLine = nodes.map(findMisplacedSpace).find((line) => line !== undefined)
  if (spaceLine !== undefined)
    onMistake?.(new WrittenProblem(spaceLine, describeSpecialSpace('write it as a \\u escape')))
  const entries = new Map<string, ImportEntry>()
  for (const node of nodes) {
    const { key, value, startingLineNumber: line } = node
    if (key === '') throw new WrittenProblem(line, 'the name is empty')
    checkWellFormed(`${key}=${value}`, line)
    const mistake = findMistake(node)
    if (mistake !== undefined) onMistake?.(new WrittenProblem(line, mistake))
    if (entries.has(key)) onMistake?.(new WrittenProblem(line, duplicateNameMessage(key)))
    entries.set(key, { key: Buffer.from(key), value: Buffer.from(value), line })
  }
  return [...entries.values()]
}

/**
 * Returns the line of a special space at an edge of a name, a value or a line, or in the place of
 * the separator. It examines the text as written, so an escape such as `\u00a0` is always accepted.
 */
function findMisplacedSpace(node: PropertyNode): number | undefined {
  const { rawLines, escapedKey: name, escapedValue: value, startingLineNumber: line } = node
  const index = rawLines.findIndex(hasSpaceAtEdge)
  if (index >= 0) return line + index
  const lacksSeparator = node.separatorChar === undefined && hasSpecialSpace(name)
  return lacksSeparator || [name, value].some(hasSpaceAtEdge) ? line : undefined
}

const hasSpaceAtEdge = (text: string): boolean => hasSpecialSpace(text.replace(text.trim(), ''))

function findMistake({ rawLines, escapedKey, escapedValue }: PropertyNode): string | undefined {
  if (/^\s*\[[^=]*\]\s*([#;].*)?$/.test(rawLines[0] ?? ''))
    return (
      'a .properties file cannot have [sections]: in that format, this line defines a key; ' +
      'remove the line, and put the section in each name (section.name=value)'
    )
  const advice = 'write \\\\ for a backslash'
  const escapes = `${escapedKey} ${escapedValue}`.match(/\\./gsu) ?? []
  if (escapes.some((sequence) => /\\(?![tnrfu])[\p{L}\p{N}]/u.test(sequence)))
    return `a backslash is not part of a valid escape sequence; ${advice}`
  if (/^[A-Za-z]:\\[tnrf]/.test(escapedValue))
    return `the backslash in the Windows path starts an escape; ${advice}`
  return undefined
}

/**
 * The library differs from Java after a property that starts with a line of only a backslash: it
 * does not skip a comment there. Such a line is accepted within a continued value.
 */
function rejectLoneBackslash(text: string): void {
  let isContinued = false
  for (const [index, line] of splitLines(text).entries()) {
    if (!isContinued && /^[ \t\f]*\\$/.test(line))
      throw new WrittenProblem(index + 1, 'the line has only a backslash; remove it')
    const isComment: boolean = !isContinued && /^[ \t\f]*[#!]/.test(line)
    isContinued = !isComment && /(?<!\\)(\\\\)*\\$/.test(line)
  }
}

const splitLines = (text: string): string[] => text.split(/\r\n?|\n/)

/** Matches a line, other than a comment, in which `\u` is not followed by four hex digits. */
const badUnicodeEscapePattern = /^(?![ \t\f]*[#!]).*(?<!\\)(\\\\)*\\u(?![\da-fA-F]{4})/s

function readNodes(text: string): PropertyNode[] {
  try {
    return new Properties(text).getProperties()
  } catch {
    // This is the only error of the format. The library's message quotes the value and has no line.
    const index = splitLines(text).findIndex((line) => badUnicodeEscapePattern.test(line))
    const problem = '\\u needs four hexadecimal digits; write \\\\ for a backslash'
    throw new WrittenProblem(Math.max(1, index + 1), problem)
  }
}
