// This module passes the rows of a response through the stages. A watch has a response for each
// batch of its events.
import { expandColumns } from './columns/column.js'
import { columnNamesFor, isExpiredLease, tableOf, withRows } from './columns/result-columns.js'
import { OutputBuffer } from './output-buffer.js'
import { findRowFlag, type OutputPlan } from './plan.js'
import type {
  Format,
  FormatSettings,
  ResultRowsFormat,
  ResultTable,
  RowFormat,
  RowResult,
  RowWriter,
} from './result.js'
import { selectRows } from './selection/select-rows.js'
import { formatRows, type PickRows } from './stages.js'

interface StagesDeps {
  readonly plan: OutputPlan
  readonly settings: FormatSettings
  readonly pickRows: PickRows
  onCount(rowCount: number): void
}

/** Returns a format that selects and counts the rows of each response, and then formats them. */
export function withStages(format: ResultRowsFormat, deps: StagesDeps): Format {
  const { plan, settings, pickRows, onCount } = deps
  const { print, printChunks, end } = format

  function selectAndCount(result: RowResult): ResultTable {
    const offered = tableOf(result, settings)
    const names = plan.format.replacesText ? plan.columns : columnNamesFor(result, offered, plan)
    const selection = selectRows(offered.columns, { ...settings, columns: names })
    // An expired lease is printed as a row, but does not count as one.
    const isCounted = !isExpiredLease(result)
    const isHidden = !isCounted && (plan.isCountOnly || plan.requirements.length > 0)
    const rows = isHidden ? [] : pickRows(offered.rows, selection)
    onCount(isCounted ? rows.length : 0)
    return { columns: expandColumns(selection.columns, rows), rows }
  }

  return {
    print: (result) =>
      result.kind === 'leaseKeepAliveEnd' ? { stdout: '' } : print(result, selectAndCount(result)),
    ...(printChunks && { createEventPrinter: () => (it) => printChunks(it, selectAndCount(it)) }),
    ...(end && { end }),
  }
}

export const asCount: ResultRowsFormat = {
  print: (_, { rows }) => ({ stdout: `${rows.length}\n` }),
}

/** Prints the response as a whole, but with only the rows that the stages have picked. */
export const asResponse = (format: Format, plan: OutputPlan): ResultRowsFormat => ({
  print(result, { rows }) {
    const matching = findRowFlag(plan) === undefined ? result : withRows(result, rows)
    return matching === undefined ? { stdout: '' } : format.print(matching)
  },
})

/** Ends the list with its response, so that it is complete even if the command then fails. */
export const asWholeList = (createWriter: RowFormat): ResultRowsFormat => ({
  print(_, { columns, rows }) {
    const out = new OutputBuffer({ hex: false })
    const writer = createWriter(columns)
    for (const row of rows) writer.writeRow(out, row)
    writer.end(out, {})
    return { stdout: out.finish() }
  },
})

/** Prints the rows of all responses as one list, so that its header is printed only once. */
export function asOneList(createWriter: RowFormat): ResultRowsFormat {
  const out = new OutputBuffer({ hex: false })
  let list: { readonly names: string; readonly writer: RowWriter<unknown> } | undefined
  function printChunks(_: RowResult, { columns, rows }: ResultTable): Iterable<Buffer> {
    const names = columns.map(({ name }) => name).join()
    if (list?.names !== names) list = { names, writer: createWriter(columns) }
    return formatRows(rows, { writer: list.writer, out })
  }
  return {
    printChunks,
    // Each chunk is copied, because the next one reuses its memory.
    print: (result, table) => ({
      stdout: Buffer.concat(Array.from(printChunks(result, table), (it) => Buffer.from(it))),
    }),
    end() {
      list?.writer.end(out, {})
      return { stdout: out.finish() }
    },
  }
}
