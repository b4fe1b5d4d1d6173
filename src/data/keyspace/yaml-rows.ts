// yaml-rows.ts: what `export --format yaml` wrote, some items at a time: the parser takes two
// hundred bytes of memory for each byte of its text. Items begin at one column, and whatever
// belongs to them stands further to the right:
//
//     tsctlExport: 1          the header
//     keys:
//     - key: app/a
//       value: |              an item of two fields
//         - 1
//     end: 1
import { parse, YAMLParseError } from 'yaml'
import { type Fields, lineError, type ReadRows, type RowBatch } from './export-file.js'
import { type LinePosition, readLines } from './text-lines.js'

/** Lines that are parsed together, unless one item has more. */
const linesMax = 512

/** The header, items, or what stands behind them. */
interface YamlChunk {
  position: LinePosition
  lines: string[]
  /** Lines at which items begin. */
  itemLines: number[]
}

const emptyChunkAt = (position: LinePosition): YamlChunk => ({ position, lines: [], itemLines: [] })

export const readYamlRows: ReadRows = async function* (text, from) {
  const { name } = text
  let chunk = emptyChunkAt(from)
  // Only items are read again from somewhere in the middle.
  let isInList = from.offset > 0
  /** An item and what stands in front of its dash, which the first one decides. */
  let itemPattern = /^( *)- /
  for await (const { lines, ...position } of readLines(text, from)) {
    let { offset, line } = position
    for (const lineText of lines) {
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
      offset += Buffer.byteLength(lineText) + 1
      line++
    }
  }
  yield parseChunk(chunk, name)
}

function parseChunk({ position, lines, itemLines }: YamlChunk, name: string): RowBatch {
  let value: unknown
  try {
    value = parse(lines.join('\n'))
  } catch (error) {
    if (!(error instanceof YAMLParseError)) throw error
    const line = position.line - 1 + (error.linePos?.[0].line ?? 1)
    throw lineError(name, line, error.message.split(' at line ')[0] ?? '')
  }
  const items: unknown[] = Array.isArray(value) ? value : value == null ? [] : [value]
  const rows = items.map((fields, index) => {
    const line = itemLines[index] ?? position.line
    if (typeof fields !== 'object' || fields === null)
      throw lineError(name, line, 'it has no fields')
    return { line, fields: fields as Fields }
  })
  return { position, rows }
}
