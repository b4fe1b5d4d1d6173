// This module writes rows as JSON objects, either one per line (jsonl) or all in one array (json).

import type { Column } from '../columns/column.js'
import { encodeField, formatJson, isPlainInJson } from '../columns/value.js'
import type { OutputBuffer } from '../output-buffer.js'
import type { RowFormat } from '../result.js'
import { TextScanner } from '../text/text-scanner.js'

const scanner = new TextScanner({ isPlain: isPlainInJson })

/** Returns the row format that writes one JSON object per line. */
export const createJsonLinesFormat = (): RowFormat => (columns) => {
  const writeObject = createObjectWriter(columns)
  return { writeRow: (out, row) => writeObject(out, row).ascii('\n'), end: () => undefined }
}

/** Returns the row format that writes one JSON array of objects. */
export const createJsonArrayFormat = (): RowFormat => (columns) => {
  const writeObject = createObjectWriter(columns)
  let separator = '['
  return {
    writeRow(out, row) {
      writeObject(out.ascii(separator), row)
      separator = ','
    },
    end: (out) => out.ascii(separator === '[' ? '[]\n' : ']\n'),
  }
}

function createObjectWriter<Row>(
  columns: readonly Column<Row>[],
): (out: OutputBuffer, row: Row) => OutputBuffer {
  // Each name is encoded once, with one character for each byte, which is what `ascii()` copies.
  const fields = columns.map((column) => {
    const name = column.customTitle ?? column.name
    return { column, name, label: Buffer.from(`${formatJson(name)}:`).toString('latin1') }
  })
  return (out, row) => {
    let separator = '{'
    for (const { column, name, label } of fields) {
      const value = column.value(row)
      if (value === undefined) continue
      out.ascii(separator)
      separator = ','
      if (value instanceof Uint8Array && scanner.isPlain(value)) out.ascii(label).jsonString(value)
      else if (Number.isFinite(value)) out.ascii(label).ascii(String(value))
      else {
        const [encodedName, encoded] = encodeField(name, value)
        if (encodedName === name) out.ascii(label)
        else out.text(`${formatJson(encodedName)}:`)
        out.text(formatJson(encoded))
      }
    }
    return out.ascii(separator === '{' ? '{}' : '}')
  }
}
