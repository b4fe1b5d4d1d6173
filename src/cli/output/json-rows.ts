// This module writes rows as JSON objects, either one per line (jsonl) or all in one array (json).

import type { Column } from './column.js'
import type { OutputBuffer } from './output-buffer.js'
import type { RowFormat } from './result.js'
import { encodeField, formatJson, needsNoEscaping } from './value.js'

/** Returns the row format that writes one JSON object per line. */
export const createJsonLinesFormat = (): RowFormat => (columns) => ({
  writeRow: (out, row) => writeObject(out, columns, row).ascii('\n'),
  end: () => undefined,
})

/** Returns the row format that writes one JSON array of objects. */
export const createJsonArrayFormat = (): RowFormat => (columns) => {
  let separator = '['
  return {
    writeRow(out, row) {
      writeObject(out.ascii(separator), columns, row)
      separator = ','
    },
    end: (out) => out.ascii(separator === '[' ? '[]\n' : ']\n'),
  }
}

function writeObject<Row>(
  out: OutputBuffer,
  columns: readonly Column<Row>[],
  row: Row,
): OutputBuffer {
  let separator = '{"'
  for (const column of columns) {
    const value = column.value(row)
    if (value === undefined) continue
    out.ascii(separator)
    separator = ',"'
    if (value instanceof Uint8Array && needsNoEscaping(value)) {
      // Most keys and values need no escaping and are copied directly. Converting them to strings
      // would take twice as long.
      out.ascii(column.name).ascii('":"').bytes(value).ascii('"')
    } else {
      const [name, encoded] = encodeField(column.name, value)
      out.ascii(name).ascii('":')
      if (typeof encoded === 'number') out.ascii(String(encoded))
      else out.text(formatJson(encoded))
    }
  }
  return out.ascii(separator === '{"' ? '{}' : '}')
}
