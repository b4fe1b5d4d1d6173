// result-rows.ts: the results of etcdctl's commands in the formats of rows: jsonl, yaml, csv,
// markdown. A command may print several results, as watch does: their rows go on below each other.
import {
  emptyRangeResponse,
  mergeRangeMetadata,
  summarizeRange,
} from '../../protocol/etcd/range-summary.js'
import type { Column } from './column.js'
import { newRowRangePrinter } from './key-value-columns.js'
import { OutputBuffer } from './output-buffer.js'
import type { Format, FormatSettings, RangePrinter, Result, ResultOf, RowWriter } from './result.js'
import { type ResultTable, resultTable } from './result-tables.js'
import { loadRowFormat } from './row-list.js'
import { singleRowTable } from './single-row-results.js'

export async function newRowBasedFormat(name: string, settings: FormatSettings): Promise<Format> {
  const newWriter = await loadRowFormat(name, settings)
  let columnNames = ''
  let writer: RowWriter<unknown> | undefined

  /** The writer of the result before, so that a header stands above all rows once. */
  function writerFor(columns: readonly Column<unknown>[]): RowWriter<unknown> {
    const newColumnNames = columns.map(({ name }) => name).join()
    if (writer === undefined || newColumnNames !== columnNames) writer = newWriter(columns)
    columnNames = newColumnNames
    return writer
  }

  function print(result: Result): { stdout: Buffer } {
    const out = new OutputBuffer({ hex: false })
    const table = tableForResult(result, settings)
    const rowWriter = table && writerFor(table.columns)
    for (const row of table?.rows ?? []) rowWriter?.row(out, row)
    return { stdout: out.finish() }
  }

  return {
    print,
    range(options) {
      if (options.countOnly === true)
        return newCountPrinter((summary) => print({ ...summary, ...options }))
      const table = tableForResult(
        { kind: 'get', response: emptyRangeResponse, ...options },
        settings,
      )
      return newRowRangePrinter(writerFor(table?.columns ?? []))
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
  return resultTable(result, settings) ?? singleRowTable(result, settings)
}

/** Waits for the end, where the number is. */
function newCountPrinter(print: (result: ResultOf<'get'>) => { stdout: Buffer }): RangePrinter {
  let summary = emptyRangeResponse
  return {
    add(message) {
      summary = mergeRangeMetadata(summary, summarizeRange(message).metadata)
      return []
    },
    end: () => [print({ kind: 'get', response: summary }).stdout],
  }
}
