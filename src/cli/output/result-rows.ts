// result-rows.ts: the results of etcdctl's commands in the formats of rows: jsonl, yaml, csv,
// markdown. A command may print several results, as watch does: their rows go on below each other.
import { noRange, together, withoutPairs } from '../../protocol/etcd/range-rest.js'
import { answerSheet } from './answers.js'
import { ByteText } from './byte-text.js'
import type { Column } from './column.js'
import { pairRows } from './pair-columns.js'
import type { Format, FormatSettings, RangePrinter, Result, ResultOf, RowWriter } from './result.js'
import { rowFormatFor } from './row-list.js'
import { type Sheet, sheetOf } from './sheets.js'

export async function newResultRows(name: string, settings: FormatSettings): Promise<Format> {
  const newWriter = await rowFormatFor(name, settings)
  let names = ''
  let writer: RowWriter<unknown> | undefined

  /** The writer of the result before, so that a header stands above all rows once. */
  function writerFor(columns: readonly Column<unknown>[]): RowWriter<unknown> {
    const newNames = columns.map(({ name }) => name).join()
    if (writer === undefined || newNames !== names) writer = newWriter(columns)
    names = newNames
    return writer
  }

  function print(result: Result): { stdout: Buffer } {
    const out = new ByteText({ hex: false })
    const sheet = rowsOf(result, settings)
    const current = sheet && writerFor(sheet.columns)
    for (const row of sheet?.rows ?? []) current?.row(out, row)
    return { stdout: out.done() }
  }

  return {
    print,
    range(options) {
      if (options.countOnly === true) return countPrinter((rest) => print({ ...rest, ...options }))
      const sheet = rowsOf({ kind: 'get', response: noRange, ...options }, settings)
      return pairRows(writerFor(sheet?.columns ?? []))
    },
    end() {
      const out = new ByteText({ hex: false })
      writer?.end(out)
      return { stdout: out.done() }
    },
  }
}

function rowsOf(result: Result, settings: FormatSettings): Sheet | undefined {
  if (result.kind === 'leaseKeepAliveEnd') return undefined
  return sheetOf(result, settings) ?? answerSheet(result, settings)
}

/** Waits for the end, where the number is. */
function countPrinter(print: (result: ResultOf<'get'>) => { stdout: Buffer }): RangePrinter {
  let rest = noRange
  return {
    add(message) {
      rest = together(rest, withoutPairs(message).rest)
      return []
    },
    end: () => [print({ kind: 'get', response: rest }).stdout],
  }
}
