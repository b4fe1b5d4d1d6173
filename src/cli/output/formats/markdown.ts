// This module implements the markdown format: a GitHub Markdown table, for a CI job summary or an
// issue.
//
//     | ENDPOINT | DB SIZE |
//     | --- | ---: |
//     | `127.0.0.1:2379` | 20 kB |
//
// Anything other than a plain word or number is put in a code span. It then cannot become a link, a
// mention, markup or HTML, and only the vertical bar needs escaping.
import { isUtf8 } from 'node:buffer'
import { bufferView, quoteGoString } from '../../../protocol/etcd/quote.js'
import {
  type CellRenderer,
  type Column,
  cellValue,
  columnTitle,
  renderCell,
} from '../columns/column.js'
import { isNumber } from '../columns/value.js'
import type { OutputBuffer } from '../output-buffer.js'
import type { FormatSettings, RowFormat, RowWriter } from '../result.js'
import {
  escapeControlCharacters,
  hasControlCharacters,
  hexText,
  maxCellLength,
  truncateCell,
} from '../text/display-text.js'
import { displayValue, isPlainValue } from '../text/value-text.js'

export const createMarkdownFormat = ({ hex }: FormatSettings): RowFormat => {
  const renderer: CellRenderer = {
    bytes: (bytes) => formatCode(hex ? hexText(bytes) : textOrQuoted(bytes)),
    storedValue: (value) => formatCode(hex ? hexText(value) : textOrQuoted(value, displayValue)),
    isHex: hex,
    text: formatText,
  }
  function writeCell<Row>(out: OutputBuffer, column: Column<Row>, row: Row): OutputBuffer {
    let text = column.comparedCell?.(row, renderer)
    if (text === undefined) {
      const value = cellValue(column, row)
      if (typeof value === 'number') return out.ascii(String(value))
      if (!hex && value instanceof Uint8Array && needsOnlyBackticks(value))
        return out.ascii('`').bytes(value).ascii('`')
      text = renderCell(column, value, renderer)
    }
    return out.text(withLineBreaks(text))
  }
  return <Row>(columns: readonly Column<Row>[]): RowWriter<Row> => {
    let hasWrittenHeader = false
    /** A column is right-aligned if its value in the first row is a number. */
    const writeHeader = (out: OutputBuffer, rows: readonly Row[]): void => {
      hasWrittenHeader = true
      const hasNumber = ({ value }: Column<Row>): boolean => rows.map(value).some(isNumber)
      out.text(formatRow(columns.map(formatTitle)))
      out.text(formatRow(columns.map((column) => (hasNumber(column) ? '---:' : '---'))))
    }
    return {
      writeRow(out, row) {
        if (!hasWrittenHeader) writeHeader(out, [row])
        for (const column of columns) writeCell(out.ascii('| '), column, row).ascii(' ')
        out.ascii('|\n')
      },
      end(out, { emptyReport }) {
        if (!hasWrittenHeader && emptyReport === undefined) writeHeader(out, [])
        if (!hasWrittenHeader) out.text(`${emptyReport}\n`)
        // Without a blank line, whatever is appended to the report would continue the table.
        out.ascii('\n')
      },
    }
  }
}

const formatText = (text: string): string =>
  plainWordPattern.test(text) ? text : formatCode(escapeControlCharacters(text))

function formatTitle(column: Column<never>): string {
  if (column.customTitle !== undefined) return formatText(column.customTitle)
  // The path of a field is the user's text, and a renderer may take `value.info` for a link.
  return column.name.includes('.') ? formatCode(columnTitle(column)) : columnTitle(column)
}

const formatRow = (cells: readonly string[]): string => `| ${withLineBreaks(cells.join(' | '))} |\n`

/** Any line feed that remains in a cell separates the items of a list. */
const withLineBreaks = (text: string): string => text.replaceAll('\n', lineBreak)

const backtick = 0x60
const bar = 0x7c

const needsOnlyBackticks = (bytes: Uint8Array): boolean =>
  bytes.length > 0 &&
  bytes.length <= maxCellLength &&
  isPlainValue(bytes) &&
  !bytes.includes(backtick) &&
  !bytes.includes(bar)

const lineBreak = '<br>'

/**
 * Matches a word, number, version, size or duration: `started`, `12`, `3.6.1`, `20 kB`, `1.5ms`.
 */
const plainWordPattern = /^(?:[A-Za-z]+|-?\d+(?:\.\d+)*(?:%| [kMGTPE]?B|[nµm]?s)?)$/

/**
 * Returns valid text unchanged, even if it has several lines. Any other bytes are quoted on one
 * line.
 */
function textOrQuoted(
  bytes: Uint8Array,
  quote: (bytes: Uint8Array) => string = quoteGoString,
): string {
  const text = bufferView(bytes).toString()
  return isUtf8(bytes) && !hasControlCharacters(text) ? text : quote(bytes)
}

const formatCode = (text: string): string =>
  truncateCell(text).split('\n').map(codeLine).join(lineBreak)

/**
 * Formats one line as code. A vertical bar that follows a backslash is written as an HTML entity
 * between two code spans, because renderers disagree on whether `\\|` is an escaped bar, or an
 * escaped backslash followed by the end of the cell.
 */
const codeLine = (text: string): string =>
  text
    .split(/(?<=\\)\|/)
    .map(codeSpan)
    .join('&#124;')

function codeSpan(text: string): string {
  if (text === '') return ''
  const backtickRuns = text.match(/`+/g) ?? []
  const fence = '`'.repeat(Math.max(0, ...backtickRuns.map((run) => run.length)) + 1)
  // Markdown strips one space if both ends have one, and needs a space between the fence and a
  // backtick.
  const padding = /^`|`$|^ .*[^ ].* $/.test(text) ? ' ' : ''
  return `${fence}${padding}${text.replaceAll('|', '\\|')}${padding}${fence}`
}
