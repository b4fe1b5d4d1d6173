// This module prints the results of etcdctl's commands in the row formats: jsonl, yaml, csv and
// markdown. If a command prints several results, as `watch` does, their rows form one continuous
// list.
import {
  emptyRangeResponse,
  mergeRangeMetadata,
  summarizeRange,
} from '../../protocol/etcd/range-summary.js'
import type { Column } from './column.js'
import { createRowRangePrinter } from './key-value-columns.js'
import { OutputBuffer } from './output-buffer.js'
import type { Format, FormatSettings, RangePrinter, Result, ResultOf, RowWriter } from './result.js'
import { buildResultTable, type ResultTable } from './result-tables.js'
import { loadRowFormat } from './row-list.js'
import { buildSingleRowTable } from './single-row-results.js'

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

  function print(result: Result): { stdout: Buffer } {
    const out = new OutputBuffer({ hex: false })
    const table = tableForResult(result, settings)
    const rowWriter = table && writerFor(table.columns)
    for (const row of table?.rows ?? []) rowWriter?.writeRow(out, row)
    return { stdout: out.finish() }
  }

  return {
    print,
    createRangePrinter(options) {
      if (options.countOnly === true)
        return createCountPrinter((summary) => print({ ...summary, ...options }))
      const table = tableForResult(
        { kind: 'get', response: emptyRangeResponse, ...options },
        settings,
      )
      return createRowRangePrinter(writerFor(table?.columns ?? []))
    },
    end() {
      const out = new OutputBuffer({ hex: false })
      writer?.end(out)
      return { stdout: out.finish() }
    },
  }
}

function tableForResult(result: Result, settings: FormatSettings): ResultTable | undefined {
  if (result.kind === 'leaseKeepAliveEnd') return undefined
  return buildResultTable(result, settings) ?? buildSingleRowTable(result, settings)
}

/** Returns a printer for --count-only, which prints nothing until the count is known at the end. */
function createCountPrinter(print: (result: ResultOf<'get'>) => { stdout: Buffer }): RangePrinter {
  let summary = emptyRangeResponse
  return {
    add(message) {
      summary = mergeRangeMetadata(summary, summarizeRange(message).metadata)
      return []
    },
    end: () => [print({ kind: 'get', response: summary }).stdout],
  }
}
