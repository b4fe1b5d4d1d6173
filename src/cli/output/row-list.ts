// This module passes a list of any length through the stages. Each batch is written as it arrives
// and then discarded, so that output starts immediately and memory use stays constant. Only a
// sort, --count-by, a column such as `value.*` and the table format have to wait for the last row.

import { type Column, expandColumns } from './columns/column.js'
import { loadRowFormat } from './format.js'
import { OutputBuffer } from './output-buffer.js'
import type { OutputPlan } from './plan.js'
import type { FormatSettings, RowWriter } from './result.js'
import { type RowOrder, type RowSelection, selectRows } from './selection/select-rows.js'
import type { RowRetention } from './selection/sort-rows.js'
import {
  chooseRows,
  formatRows,
  loadSorting,
  type RowOutput,
  type WriteChunk,
  writeChunks,
} from './stages.js'

/**
 * Rows in batches, such as a page of keys, the events of one response, or all rows at once. Each
 * row is written before the next is requested, so the producer may reuse the row object.
 */
export type Batches<Row> = AsyncIterable<Iterable<Row>> | Iterable<Iterable<Row>>

/** Writes a row in the simple format, including its newline. */
export type SimpleRowWriter<Row> = (out: OutputBuffer, row: Row) => unknown

export interface RowList<Row> {
  columns: readonly Column<Row>[]
  batches: Batches<Row>
  writeSimpleRow: SimpleRowWriter<Row>
  /** The titles above the first row of the simple format. Only a terminal gets them. */
  header?: string | undefined
  /** The sentence that Markdown has in place of a table without rows. */
  emptyReport?: string
  /** Whether the command has already applied --where. */
  isFiltered?: boolean
  /** It replaces the order of the plan. `'none'` is for rows that the command has sorted. */
  order?: RowOrder<Row> | 'none' | undefined
  /** A sort needs it if the rows are reused or may be large. */
  retention?: RowRetention<Row>
  /** It replaces the limit of the plan, for a command that has its own --limit. */
  limit?: number | undefined
  /** A sort prints at most this many rows, whatever the limit. The others are still counted. */
  sortedMax?: number
  /** Whether a compaction would end the batches, which must then not wait for a slow reader. */
  isExpiring?: boolean
}

interface RowListDeps {
  readonly plan: OutputPlan
  readonly settings: FormatSettings
  readonly write: WriteChunk
  /** It copies a chunk instead of waiting for the reader. */
  readonly enqueue?: WriteChunk
}

/** Returns the number of matching rows. */
export async function printRowList<Row>(list: RowList<Row>, deps: RowListDeps): Promise<number> {
  const { plan, settings, write } = deps
  const { hex, isTerminal, decodedText, paint } = settings
  const out = new OutputBuffer({ hex, quotesUnprintable: isTerminal, decodedText, paint })
  const sort = list.order === undefined ? settings.sort : undefined
  const comparable = list.isFiltered ? 'none' : list.columns
  const selection = selectRows(list.columns, { ...settings, sort }, comparable)
  if (settings.isGrouped) return printGroups(list, selection, deps)
  const limit = list.limit ?? plan.limit
  // The order does not change a count.
  const order =
    plan.isCountOnly || list.order === 'none' ? undefined : (list.order ?? selection.order)
  const isExpanded = selection.columns.some(({ expand }) => expand)
  // The widths of a table and the header of Markdown depend on the rows.
  const heldLimit = order && list.sortedMax ? Math.min(limit || Infinity, list.sortedMax) : limit
  const sortsBytes = heldLimit === 0 && !isExpanded && !plan.format.hasCells
  const holdsRows = isExpanded || (order !== undefined && !sortsBytes)
  const held = holdsRows
    ? await holdMatches(list, selection, { order, limit: heldLimit })
    : undefined
  const columns = held ? expandColumns(selection.columns, held.rows) : selection.columns
  const writer = await loadRowWriter(list, columns, { plan, settings })
  const output = { writer, out, write, limit, matches: selection.matches }
  let count: number
  if (held) {
    await writeRows([held.rows], { ...output, matches: () => true })
    count = held.count
  } else if (order) {
    const { writeSortedRows } = await import('./sort-printed.js')
    count = await writeSortedRows(list.batches, { ...output, order })
  } else {
    const writeBatch = (list.isExpiring && deps.enqueue) || write
    count = await writeRows(list.batches, { ...output, write: writeBatch })
  }
  const rowCount = Math.min(count, limit > 0 ? limit : Infinity)
  writer.end(out, { rowCount, emptyReport: list.emptyReport })
  await writeChunks(out.stream(writer.drawBuffered?.() ?? []), write)
  return rowCount
}

/** Writes the matching rows as they arrive, and returns their number. */
async function writeRows<Row>(
  batches: Batches<Row>,
  { writer, out, write, matches, limit }: RowOutput<Row> & { limit: number },
): Promise<number> {
  const choice = chooseRows({ matches }, limit)
  for await (const batch of batches) {
    await writeChunks(formatRows(batch, { choice, writer, out }), write)
    if (choice.isComplete()) break
  }
  return choice.count()
}

/** Returns the rows to print, and counts the matches. Without an order, it stops at the limit. */
async function holdMatches<Row>(
  { batches, retention }: RowList<Row>,
  selection: RowSelection<Row>,
  { order, limit }: { order: RowOrder<Row> | undefined; limit: number },
): Promise<{ rows: readonly Row[]; count: number }> {
  const { RowSorter } = await loadSorting()
  const sorter = new RowSorter(order ?? { columns: [], isDescending: false }, { limit, retention })
  const choice = chooseRows(selection, order ? 0 : limit)
  for await (const batch of batches) {
    sorter.addBatch(batch, (row) => !choice.isComplete() && choice.accepts(row))
    if (choice.isComplete()) break
  }
  return { rows: sorter.finish(), count: choice.count() }
}

/** The groups of --count-by are a list of their own, which passes the stages after the first. */
async function printGroups<Row>(
  { batches, columns: offered, limit }: RowList<Row>,
  { columns: fields, matches }: RowSelection<Row>,
  deps: RowListDeps,
): Promise<number> {
  const { RowGrouper, groupColumns } = await import('./selection/row-groups.js')
  const grouper = new RowGrouper(fields, { offered, query: deps.settings.query })
  for await (const batch of batches) for (const row of batch) if (matches(row)) grouper.add(row)
  const groups = { columns: groupColumns(fields), batches: [grouper.finish()], limit }
  const settings = { ...deps.settings, isGrouped: false, columns: [] }
  return printRowList({ ...groups, isFiltered: true, writeSimpleRow() {} }, { ...deps, settings })
}

async function loadRowWriter<Row>(
  { header, writeSimpleRow }: RowList<Row>,
  columns: readonly Column<Row>[],
  { plan, settings }: { plan: OutputPlan; settings: FormatSettings },
): Promise<RowWriter<Row>> {
  if (plan.isCountOnly) return { writeRow() {}, end: (out, it) => out.ascii(`${it.rowCount}\n`) }
  if (!plan.format.isText) return (await loadRowFormat(plan, settings))(columns)
  let pendingHeader = header
  const writeRow: SimpleRowWriter<Row> = (out, row) => {
    if (pendingHeader !== undefined) out.styled([['heading', pendingHeader], '\n'])
    pendingHeader = undefined
    writeSimpleRow(out, row)
  }
  return { writeRow: header === undefined ? writeSimpleRow : writeRow, end() {} }
}

/** Applies --where early, for a command that counts or completes the matching rows. */
export function filterBatches<Row>(
  batches: Batches<Row>,
  { matches, hasConditions }: RowSelection<Row>,
): Batches<Row> {
  function* matchingRows(batch: Iterable<Row>): Generator<Row> {
    for (const row of batch) if (matches(row)) yield row
  }
  async function* matchingBatches(): AsyncGenerator<Iterable<Row>> {
    for await (const batch of batches) yield matchingRows(batch)
  }
  return hasConditions ? matchingBatches() : batches
}
