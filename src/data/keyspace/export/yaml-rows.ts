// This module reads a file written by `export --format yaml` a few items at a time, because the
// YAML parser needs 200 bytes of memory for each byte of input. The items can be found without
// parsing, because they all start in the same column and their contents are indented further:
//
//     tsctlExport: 1          the header
//     keys:
//     - key: app/a            an item starts
//       value: |
//         - 1                 part of the value, not an item
//     end: 1                  the trailer
import type { Document } from 'yaml'
import { conflictMessage, isConflictMarker } from '../../documents/conflict-markers.js'
import { WrittenProblem } from '../../documents/document.js'
import { hasSpecialSpace } from '../../documents/special-spaces.js'
import {
  findSpaceProblem,
  findSyntaxError,
  lineAt,
  tagMessage,
} from '../../documents/yaml-errors.js'
import { parseYamlDocument } from '../../documents/yaml-parser.js'
import {
  carriageReturnMessage,
  lineError,
  type ReadRows,
  type RowBatch,
  type RowFields,
} from './export-file.js'
import { type LinePosition, readLines } from './text-lines.js'

/**
 * The number of lines that are parsed together. An item is never split, so a chunk may be longer.
 */
const linesMax = 512

/** Lines that are parsed together: the header, some items, or the trailer. */
interface YamlChunk {
  position: LinePosition
  lines: string[]
  /** The line numbers at which items start. */
  itemLines: number[]
}

const emptyChunkAt = (position: LinePosition): YamlChunk => ({ position, lines: [], itemLines: [] })

/** Parses a YAML export into rows. */
export const readYamlRows: ReadRows = async function* (text, from) {
  const { name } = text
  let chunk = emptyChunkAt(from)
  // A read that starts in the middle of the file always starts within the list of items.
  let isInList = from.offset > 0
  /** Matches the first line of an item. The first item fixes the indentation for all others. */
  let itemPattern = /^( *)- /
  for await (const { lines, ...position } of readLines(text, from)) {
    let { offset, line } = position
    for (const rawLine of lines) {
      const lineText = rawLine.endsWith('\r') ? rawLine.slice(0, -1) : rawLine
      if (line === 1 && lineText.includes('\r')) throw lineError(name, line, carriageReturnMessage)
      if (isConflictMarker(lineText)) throw lineError(name, line, conflictMessage)
      const isTopLevelField = /^[^\s#-]/.test(lineText)
      const isItem = isInList && !isTopLevelField && itemPattern.test(lineText)
      const isListStart = isTopLevelField && /^keys:\s*(\[\]\s*)?(#.*)?$/.test(lineText)
      if (isTopLevelField ? isInList || isListStart : isItem && chunk.lines.length >= linesMax) {
        yield parseChunk(chunk, name)
        chunk = emptyChunkAt({ offset, line })
      }
      if (isTopLevelField) isInList = isListStart
      if (isItem) {
        itemPattern = new RegExp(`^(${itemPattern.exec(lineText)?.[1] ?? ''})- `)
        chunk.itemLines.push(line)
      }
      chunk.lines.push(isListStart ? '' : lineText)
      offset += Buffer.byteLength(rawLine) + 1
      line++
    }
  }
  yield parseChunk(chunk, name)
}

const quotedFieldPattern = /^[ -] \w+: "[^"\\\n]*(?:\\.[^"\\\n]*)*"$/gm

/**
 * Refuses a misplaced special space, which tsctl never writes. `firstLine` is the line of the file
 * at which `text` starts.
 * @throws SourceError
 */
export function checkExportSpaces(
  text: string,
  { name, firstLine }: { name: string; firstLine: number },
): void {
  // Reading the tokens of every chunk would make an export of French text a third slower to import.
  if (!hasSpecialSpace(text) || !hasSpecialSpace(text.replace(quotedFieldPattern, ''))) return
  const problem = findSpaceProblem(text)
  if (problem !== undefined) throw lineError(name, firstLine - 1 + problem.line, problem.message)
}

function parseChunk({ position, lines, itemLines }: YamlChunk, name: string): RowBatch {
  const text = `${lines.join('\n')}\n`
  checkExportSpaces(text, { name, firstLine: position.line })
  const document = parseValidDocument(text, { name, firstLine: position.line })
  const value: unknown = document.toJS()
  const items: unknown[] = Array.isArray(value) ? value : value == null ? [] : [value]
  const rows = items.map((fields, index) => {
    const line = itemLines[index] ?? position.line
    if (typeof fields !== 'object' || fields === null)
      throw lineError(name, line, 'it has no fields')
    return { line, fields: fields as RowFields }
  })
  return { position, rows }
}

function parseValidDocument(
  text: string,
  { name, firstLine }: { name: string; firstLine: number },
): Document {
  try {
    const document = parseYamlDocument(text)
    const problem = findSyntaxError(document, text)
    if (problem !== undefined) throw problem
    const tag = document.warnings.find(({ code }) => code === 'TAG_RESOLVE_FAILED')
    if (tag !== undefined) throw new WrittenProblem(lineAt(text, tag.pos[0]), tagMessage)
    return document
  } catch (error) {
    if (!(error instanceof WrittenProblem)) throw error
    throw lineError(name, firstLine - 1 + error.line, error.message)
  }
}
