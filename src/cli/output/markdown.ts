// markdown.ts: rows as a table of GitHub's Markdown, for the summary of a CI job or an issue.
//
//     | ENDPOINT         | DB SIZE |      what is not a plain word or number stands in a code span:
//     | --- | ---: |                      nothing in there is a link, a mention, markup or HTML,
//     | `127.0.0.1:2379` | 20 kB |        and only a bar needs an escape
import { isUtf8 } from 'node:buffer'
import { bufferView, quoteGoString } from '../../protocol/etcd/quote.js'
import { type CellRenderer, type Column, cellText, columnTitle } from './column.js'
import { escapeControls, hasControls, hexText, truncateCell } from './display-text.js'
import type { OutputBuffer } from './output-buffer.js'
import type { FormatSettings, RowFormat, RowWriter } from './result.js'

export const newMarkdown = ({ hex }: FormatSettings): RowFormat => {
  const renderer: CellRenderer = {
    bytes: (bytes) => formatCode(hex ? hexText(bytes) : textOrQuoted(bytes)),
    text: (text) => (plainWordPattern.test(text) ? text : formatCode(escapeControls(text))),
  }
  return <Row>(columns: readonly Column<Row>[]): RowWriter<Row> => {
    let hasWrittenHeader = false
    /** Numbers stand right, as far as the first row tells them. */
    const writeHeader = (out: OutputBuffer, rows: readonly Row[]): void => {
      if (hasWrittenHeader) return
      hasWrittenHeader = true
      const isNumber = ({ value }: Column<Row>): boolean =>
        rows.some((row) => ['number', 'bigint'].includes(typeof value(row)))
      out.text(formatRow(columns.map(columnTitle)))
      out.text(formatRow(columns.map((column) => (isNumber(column) ? '---:' : '---'))))
    }
    return {
      row(out, row) {
        writeHeader(out, [row])
        out.text(formatRow(columns.map((column) => cellText(column, row, renderer))))
      },
      end: (out) => writeHeader(out, []),
    }
  }
}

/** A line feed that is left comes from a list with an item a line. */
const formatRow = (cells: readonly string[]): string =>
  `| ${cells.join(' | ').replaceAll('\n', lineBreak)} |\n`

const lineBreak = '<br>'

/** A word, a number, a version, a size, a time: `started`, `12`, `3.6.1`, `20 kB`, `1.5ms`. */
const plainWordPattern = /^(?:[A-Za-z]+|-?\d+(?:\.\d+)*(?:%| [kMGTPE]?B|[nµm]?s)?)$/

/** Text may have several lines; anything else is quoted on one. */
function textOrQuoted(bytes: Uint8Array): string {
  const text = bufferView(bytes).toString()
  return isUtf8(bytes) && !hasControls(text) ? text : quoteGoString(bytes)
}

const formatCode = (text: string): string =>
  truncateCell(text).split('\n').map(codeLine).join(lineBreak)

/**
 * A bar behind a backslash stands between two spans: whether `\\|` is an escaped bar or an escaped
 * backslash and the end of the cell depends on the program.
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
  // A space next to both fences is dropped, and one is needed between two backticks.
  const padding = /^`|`$|^ .*[^ ].* $/.test(text) ? ' ' : ''
  return `${fence}${padding}${text.replaceAll('|', '\\|')}${padding}${fence}`
}
