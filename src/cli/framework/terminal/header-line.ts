// This module adds a line of column titles to a list in the simple format. Only a terminal gets it,
// because scripts read every line as a row.
import type { Batches, RowList, SimpleRowWriter } from '../../output/row-list.js'
import type { CommandContext } from '../command.js'

interface HeadedList<Row>
  extends Pick<RowList<Row>, 'columns' | 'isFiltered' | 'limit' | 'omittedCount'> {
  readonly header: string | undefined
}

/** Like `ctx.printRows`. On a terminal, `header` precedes the first row, if there is one. */
export async function printRowsWithHeader<Row>(
  ctx: CommandContext,
  { columns, header, ...options }: HeadedList<Row>,
  batches: Batches<Row>,
  writeSimpleRow: SimpleRowWriter<Row>,
): Promise<number> {
  if (header === undefined || ctx.terminalWidth === undefined) {
    return ctx.printRows(columns, batches, writeSimpleRow, options)
  }
  let isFirst = true
  const writeWithHeader: SimpleRowWriter<Row> = (out, row) => {
    if (isFirst) out.styled([['heading', header], '\n'])
    isFirst = false
    writeSimpleRow(out, row)
  }
  return ctx.printRows(columns, batches, writeWithHeader, options)
}
