// This module implements --columns in the simple format: one line for each row, with tabs between
// the fields, and no header or quotes. A script can put the line into a variable or split it.
import { isUtf8 } from 'node:buffer'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { formatJson, isList, type Value } from '../columns/value.js'
import type { OutputBuffer } from '../output-buffer.js'
import type { FormatSettings, RowFormat } from '../result.js'
import { isJsonField } from '../selection/field-text.js'
import { escapeControlCharacters, hexText } from '../text/display-text.js'
import { TextScanner } from '../text/text-scanner.js'

export function createTabSeparatedFormat({ hex }: FormatSettings): RowFormat {
  function writeField(out: OutputBuffer, value: Value): void {
    if (value === undefined) return
    if (typeof value === 'string') writeText(out, value)
    else if (typeof value !== 'object') out.ascii(String(value))
    else if (value instanceof Uint8Array) writeBytes(out, value)
    else if (!isList(value) || isJsonField(value)) out.rendered(formatJson(value))
    else {
      for (const [index, item] of value.entries())
        writeField(index > 0 ? out.ascii(',') : out, item)
    }
  }

  function writeBytes(out: OutputBuffer, bytes: Uint8Array): void {
    if (hex) out.ascii(hexText(bytes))
    else if (scanner.isPlain(bytes) && !bytes.includes(backslash)) out.bytes(bytes)
    else out.rendered(isUtf8(bytes) ? escapeText(Buffer.from(bytes).toString()) : escapeData(bytes))
  }

  return (columns) => ({
    writeRow(out, row) {
      let separator = ''
      for (const column of columns) {
        writeField(out.ascii(separator), column.value(row))
        separator = '\t'
      }
      out.ascii('\n')
    },
    end: () => undefined,
  })
}

/** Matches a backslash, and anything but printable ASCII. */
const specialPattern = /[^\x20-\x5b\x5d-\x7e]/

const writeText = (out: OutputBuffer, text: string): OutputBuffer =>
  specialPattern.test(text) ? out.rendered(escapeText(text)) : out.ascii(text)

/** Escapes backslashes and control characters, in the forms that `printf %b` reverses. */
const escapeText = (text: string): string =>
  escapeControlCharacters(text.replaceAll('\\', '\\\\')).replaceAll('\n', '\\n')

const scanner = new TextScanner({ isPlain: (character) => escapeText(character) === character })

const backslash = 0x5c

/** Like `escapeText`, for bytes that are not UTF-8. */
const escapeData = (bytes: Uint8Array): string =>
  quoteGoString(bytes).slice(1, -1).replaceAll('\\"', '"')
