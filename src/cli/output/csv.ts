// csv.ts: rows as RFC 4180 has them, for spreadsheets and scripts.
//
//     key,value,modRevision
//     "/app/name","a ""b""",12
//
// Text is always quoted and numbers never are, so that a reader that cares can tell 12 from "12".
// Lines end with a line feed alone: spreadsheets take it, and scripts that split lines do not find
// a carriage return at the end of the last field.
//
// A spreadsheet takes a text that begins like a formula for one, and runs it. An apostrophe in
// front of it, by custom, says that it is text.
import { isUtf8 } from 'node:buffer'
import { bufferOf, quoted } from '../../protocol/etcd/quote.js'
import type { ByteText } from './byte-text.js'
import { type Column, type Show, textOf } from './column.js'
import type { FormatSettings, RowFormat } from './result.js'
import { hexText } from './shown-text.js'
import { isList, isPlain, type Value } from './value.js'

export const newCsv = ({ hex }: FormatSettings): RowFormat => {
  const show: Show = { bytes: hex ? hexText : exactBytes, text: exactText }
  return (columns) => {
    let isBegun = false
    const begin = (out: ByteText): void => {
      if (!isBegun) out.ascii(`${columns.map(({ name }) => name).join(',')}\n`)
      isBegun = true
    }
    return {
      row(out, row) {
        begin(out)
        columns.forEach((column, at) => {
          if (at > 0) out.ascii(',')
          const value = cellOf(column, row)
          // Most keys and values are plain. To make strings of them would take twice the time.
          const isCopied = !hex && value instanceof Uint8Array && isPlain(value)
          if (isCopied && isWordStart(value[0])) out.ascii('"').bytes(value).ascii('"')
          else out.text(field(value, show))
        })
        out.ascii('\n')
      },
      end: begin,
    }
  }
}

/** The exact value. Only an object has no form here, so that its short text stands for it. */
function cellOf<Row>(column: Column<Row>, row: Row): Value {
  const value = column.value(row)
  const isObject = typeof value === 'object' && value !== null && !isList(value)
  if (!isObject || value instanceof Uint8Array || column.cell === undefined) return value
  return column.cell(row)
}

function field(value: Value, show: Show): string {
  if (value === undefined || value === null) return ''
  if (typeof value !== 'object' && typeof value !== 'string') return String(value)
  return `"${guarded(textOf(value, show)).replaceAll('"', '""')}"`
}

/** A letter, a digit or a slash, with which no formula begins. */
const isWordStart = (byte = 0): boolean =>
  (byte >= 0x2f && byte <= 0x39) || (byte >= 0x41 && byte <= 0x5a) || (byte >= 0x61 && byte <= 0x7a)

/** Text may have any characters. Other controls than these three could only do harm. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: control characters are what is sought.
const control = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x9f]/

const exactText = (text: string): string => (control.test(text) ? quoted(text) : text)

const exactBytes = (bytes: Uint8Array): string =>
  isUtf8(bytes) ? exactText(bufferOf(bytes).toString()) : quoted(bytes)

/**
 * Matches the start of a spreadsheet formula, including the full-width and small forms of its
 * signs, and also after whitespace, quotes and invisible characters.
 */
const formula = /^(?:[\t\r]|[\s\p{Cf}"'`“”‘’]*[=+\-@＝＋－＠﹦﹢﹣﹫−])/u

const guarded = (text: string): string => (formula.test(text) ? `'${text}` : text)
