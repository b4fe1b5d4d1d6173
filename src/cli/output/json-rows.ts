// json-rows.ts: rows as JSON objects: one a line (jsonl), or all in one list (json).
import type { ByteText } from './byte-text.js'
import type { Column } from './column.js'
import type { RowFormat } from './result.js'
import { field, isPlain, jsonText } from './value.js'

export const newJsonLines = (): RowFormat => (columns) => ({
  row: (out, row) => addObject(out, columns, row).ascii('\n'),
  end: () => undefined,
})

export const newJsonList = (): RowFormat => (columns) => {
  let separator = '['
  return {
    row(out, row) {
      addObject(out.ascii(separator), columns, row)
      separator = ','
    },
    end: (out) => out.ascii(separator === '[' ? '[]\n' : ']\n'),
  }
}

function addObject<Row>(out: ByteText, columns: readonly Column<Row>[], row: Row): ByteText {
  let separator = '{"'
  for (const column of columns) {
    const value = column.value(row)
    if (value === undefined) continue
    out.ascii(separator)
    separator = ',"'
    if (value instanceof Uint8Array && isPlain(value)) {
      // Most keys and values are plain. To make strings of them would take twice the time.
      out.ascii(column.name).ascii('":"').bytes(value).ascii('"')
    } else {
      const [name, shown] = field(column.name, value)
      out.ascii(name).ascii('":')
      if (typeof shown === 'number') out.ascii(String(shown))
      else out.text(jsonText(shown))
    }
  }
  return out.ascii(separator === '{"' ? '{}' : '}')
}
