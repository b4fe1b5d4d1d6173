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
import { type Fields, type ReadRows, type RowPortion, wrong } from './export-file.js'
import { type LineStart, linesFrom } from './text-lines.js'

/** Lines that are parsed together, unless one item has more. */
const linesMax = 512

/** The header, items, or what stands behind them. */
interface Part {
  place: LineStart
  lines: string[]
  /** Lines at which items begin. */
  starts: number[]
}

const partAt = (place: LineStart): Part => ({ place, lines: [], starts: [] })

export const yamlRows: ReadRows = async function* (text, from) {
  const { name } = text
  let part = partAt(from)
  // Only items are read again from somewhere in the middle.
  let isList = from.offset > 0
  /** An item and what stands in front of its dash, which the first one decides. */
  let item = /^( *)- /
  for await (const { lines, ...place } of linesFrom(text, from)) {
    let { offset, line } = place
    for (const one of lines) {
      const isField = /^[^\s#-]/.test(one)
      const isItem = isList && !isField && item.test(one)
      const isListBegun = isField && /^keys:\s*(\[\]\s*)?(#.*)?$/.test(one)
      if (isField ? isList || isListBegun : isItem && part.lines.length >= linesMax) {
        yield rowsOf(part, name)
        part = partAt({ offset, line })
      }
      if (isField) isList = isListBegun
      if (isItem) {
        item = new RegExp(`^(${item.exec(one)?.[1] ?? ''})- `)
        part.starts.push(line)
      }
      part.lines.push(isListBegun ? '' : one)
      offset += Buffer.byteLength(one) + 1
      line++
    }
  }
  yield rowsOf(part, name)
}

function rowsOf({ place, lines, starts }: Part, name: string): RowPortion {
  let value: unknown
  try {
    value = parse(lines.join('\n'))
  } catch (error) {
    if (!(error instanceof YAMLParseError)) throw error
    const line = place.line - 1 + (error.linePos?.[0].line ?? 1)
    throw wrong(name, line, error.message.split(' at line ')[0] ?? '')
  }
  const found: unknown[] = Array.isArray(value) ? value : value == null ? [] : [value]
  const rows = found.map((fields, at) => {
    const line = starts[at] ?? place.line
    if (typeof fields !== 'object' || fields === null) throw wrong(name, line, 'it has no fields')
    return { line, fields: fields as Fields }
  })
  return { place, rows }
}
