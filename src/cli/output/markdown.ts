// markdown.ts: rows as a table of GitHub's Markdown, for the summary of a CI job or an issue.
//
//     | ENDPOINT         | DB SIZE |      what is not a plain word or number stands in a code span:
//     | --- | ---: |                      nothing in there is a link, a mention, markup or HTML,
//     | `127.0.0.1:2379` | 20 kB |        and only a bar needs an escape
import { isUtf8 } from 'node:buffer'
import { bufferOf, quoted } from '../../protocol/etcd/quote.js'
import type { ByteText } from './byte-text.js'
import { type Column, cellText, type Show, titleOf } from './column.js'
import type { FormatSettings, RowFormat, RowWriter } from './result.js'
import { hasControls, hexText, shortened, withoutControls } from './shown-text.js'

export const newMarkdown = ({ hex }: FormatSettings): RowFormat => {
  const show: Show = {
    bytes: (bytes) => code(hex ? hexText(bytes) : linesText(bytes)),
    text: (text) => (word.test(text) ? text : code(withoutControls(text))),
  }
  return <Row>(columns: readonly Column<Row>[]): RowWriter<Row> => {
    let isBegun = false
    /** Numbers stand right, as far as the first row tells them. */
    const begin = (out: ByteText, rows: readonly Row[]): void => {
      if (isBegun) return
      isBegun = true
      const isNumber = ({ value }: Column<Row>): boolean =>
        rows.some((row) => ['number', 'bigint'].includes(typeof value(row)))
      out.text(line(columns.map(titleOf)))
      out.text(line(columns.map((column) => (isNumber(column) ? '---:' : '---'))))
    }
    return {
      row(out, row) {
        begin(out, [row])
        out.text(line(columns.map((column) => cellText(column, row, show))))
      },
      end: (out) => begin(out, []),
    }
  }
}

/** A line feed that is left comes from a list with an item a line. */
const line = (cells: readonly string[]): string =>
  `| ${cells.join(' | ').replaceAll('\n', lineBreak)} |\n`

const lineBreak = '<br>'

/** A word, a number, a version, a size, a time: `started`, `12`, `3.6.1`, `20 kB`, `1.5ms`. */
const word = /^(?:[A-Za-z]+|-?\d+(?:\.\d+)*(?:%| [kMGTPE]?B|[nµm]?s)?)$/

/** Text may have several lines; anything else is quoted on one. */
function linesText(bytes: Uint8Array): string {
  const text = bufferOf(bytes).toString()
  return isUtf8(bytes) && !hasControls(text) ? text : quoted(bytes)
}

const code = (text: string): string => shortened(text).split('\n').map(codeLine).join(lineBreak)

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
  const runs = text.match(/`+/g) ?? []
  const fence = '`'.repeat(Math.max(0, ...runs.map((run) => run.length)) + 1)
  // A space next to both fences is dropped, and one is needed between two backticks.
  const pad = /^`|`$|^ .*[^ ].* $/.test(text) ? ' ' : ''
  return `${fence}${pad}${text.replaceAll('|', '\\|')}${pad}${fence}`
}
