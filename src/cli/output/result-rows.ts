// This module prints the results of etcdctl's commands in the row formats: jsonl, yaml, csv,
// markdown, and simple with --columns. If a command prints several results, as `watch` does, their
// rows form one continuous list.
import type { Column } from './columns/column.js'
import { buildResultTable } from './columns/result-columns.js'
import { OutputBuffer } from './output-buffer.js'
import type { Format, FormatSettings, RowWriter } from './result.js'
import { loadRowFormat } from './row-list.js'

/** Returns the `Format` for the row format called `name`. */
export async function createRowBasedFormat(
  name: string,
  settings: FormatSettings,
): Promise<Format> {
  const createWriter = await loadRowFormat(name, settings)
  let columnNames = ''
  let writer: RowWriter<unknown> | undefined

  /**
   * Reuses the previous result's writer if the columns are the same, so that the header is printed
   * only once.
   */
  function writerFor(columns: readonly Column<unknown>[]): RowWriter<unknown> {
    const newColumnNames = columns.map(({ name }) => name).join()
    if (writer === undefined || newColumnNames !== columnNames) writer = createWriter(columns)
    columnNames = newColumnNames
    return writer
  }

  return {
    print(result) {
      if (result.kind === 'leaseKeepAliveEnd') return { stdout: '' }
      const out = new OutputBuffer({ hex: false })
      const { columns, rows } = buildResultTable(result, { ...settings, formatName: name })
      const rowWriter = writerFor(columns)
      for (const row of rows) rowWriter.writeRow(out, row)
      return { stdout: out.finish() }
    },
    end() {
      const out = new OutputBuffer({ hex: false })
      writer?.end(out)
      return { stdout: out.finish() }
    },
  }
}
