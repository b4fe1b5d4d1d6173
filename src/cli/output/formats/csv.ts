// This module implements the csv format (RFC 4180), for spreadsheets and scripts.
//
//     key,value,modRevision
//     "/app/name","a ""b""",12
//
// Text is always quoted and numbers never are, so that a parser can distinguish 12 from "12". Lines
// end with a line feed alone. Spreadsheets accept that, and scripts that split lines do not get a
// carriage return at the end of the last field.
//
// A spreadsheet evaluates text that starts like a formula. Such text is prefixed with an
// apostrophe, which by convention marks it as literal text. A negative number is no formula, and a
// sum would omit it if it had the apostrophe.
import { isUtf8 } from 'node:buffer'
import { bufferView, quoteGoString, sequenceLength } from '../../../protocol/etcd/quote.js'
import { type CellRenderer, type Column, renderValue } from '../columns/column.js'
import { formatJson, isList, isNumber, type Value } from '../columns/value.js'
import type { OutputBuffer } from '../output-buffer.js'
import type { FormatSettings, RowFormat } from '../result.js'
import { hasControlCharacters, hexText } from '../text/display-text.js'
import { TextScanner } from '../text/text-scanner.js'

export const createCsvFormat = ({ hex }: FormatSettings): RowFormat => {
  const renderer: CellRenderer = { bytes: hex ? hexText : renderBytes, text: renderText }
  return (columns) => {
    let hasWrittenHeader = false
    const writeHeader = (out: OutputBuffer): void => {
      if (!hasWrittenHeader) out.text(`${columns.map(formatName).join(',')}\n`)
      hasWrittenHeader = true
    }
    return {
      writeRow(out, row) {
        writeHeader(out)
        let separator = ''
        for (const column of columns) {
          const value = csvValue(column, row)
          out.ascii(separator)
          separator = ','
          if (typeof value === 'number') out.ascii(String(value))
          else if (!hex && value instanceof Uint8Array && needsOnlyQuotes(value))
            out.csvString(value)
          else if (value !== undefined) out.text(formatField(value, renderer))
        }
        out.ascii('\n')
      },
      end: writeHeader,
    }
  }
}

/**
 * Returns the exact value of a column. If that value is an object, which CSV cannot represent,
 * returns the column's human-readable form (`Column.cell`) instead.
 */
function csvValue<Row>(column: Column<Row>, row: Row): Value {
  const value = column.value(row)
  const isObject = typeof value === 'object' && value !== null && !isList(value)
  if (!isObject || value instanceof Uint8Array || column.isCellPartial) return value
  return column.cell === undefined ? value : column.cell(row)
}

/** A title and the path of a field may contain any character. */
const formatName = ({ name, customTitle: header = name }: Column<never>): string =>
  /^\w[\w.-]*$/.test(header) ? header : quoteText(renderText(header))

function formatField(value: Value, renderer: CellRenderer): string {
  if (value === undefined || value === null) return ''
  if (typeof value !== 'object' && typeof value !== 'string') return String(value)
  if (isNumber(value)) return formatJson(value)
  return quoteText(renderValue(value, renderer))
}

const quoteText = (text: string): string => `"${escapeFormula(text).replaceAll('"', '""')}"`

const scanner = new TextScanner({ isPlain: (character) => !hasControlCharacters(character) })

/** Such bytes are copied, which takes a fraction of the time of `quoteText()`. */
const needsOnlyQuotes = (bytes: Uint8Array): boolean =>
  (isSafeFirstByte(bytes[0]) || isSafeFirstCharacter(bytes)) && scanner.isPlain(bytes)

/** Returns whether no formula starts with the first character, whatever follows it. */
const isSafeFirstCharacter = (bytes: Uint8Array): boolean =>
  !formulaPattern.test(`${bufferView(bytes).toString('utf8', 0, sequenceLength(bytes, 0))}=`)

/** Returns whether the byte is a digit, a letter, a slash or a bracket. None starts a formula. */
const isSafeFirstByte = (byte = 0): boolean =>
  (byte >= 0x2f && byte <= 0x39) || (byte >= 0x41 && byte <= 0x5b) || (byte >= 0x61 && byte <= 0x7b)

/**
 * Matches control characters other than tab, line feed and carriage return. A terminal or
 * spreadsheet could misinterpret them, so text that contains one is written as a quoted Go string.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: this must match control characters.
const controlPattern = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]/

const renderText = (text: string): string =>
  controlPattern.test(text) ? quoteGoString(text) : text

const renderBytes = (bytes: Uint8Array): string =>
  isUtf8(bytes) ? renderText(bufferView(bytes).toString()) : quoteGoString(bytes)

/**
 * Matches the start of a spreadsheet formula: `=`, `+`, `-` or `@`, or a Unicode variant of one of
 * them. The sign may follow white space, quotes and invisible characters. A leading tab or carriage
 * return matches too.
 */
const formulaPattern = /^(?:[\t\r]|[\s\p{Cf}"'`“”‘’]*[=+\-@＝＋－＠﹦﹢﹣﹫−])/u

const negativeNumberPattern = /^-(?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?$/

const escapeFormula = (text: string): string =>
  formulaPattern.test(text) && !negativeNumberPattern.test(text) ? `'${text}` : text
