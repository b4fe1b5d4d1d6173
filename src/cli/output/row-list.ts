// This module streams a list of rows of any length in the --write-out format. Each batch is written
// as it arrives and then discarded, so that output starts immediately and memory use stays
// constant. Only the table format has to wait for the last row.

import type { Column } from './columns/column.js'
import { OutputBuffer } from './output-buffer.js'
import {
  type FormatSettings,
  type RowFormat,
  type RowWriter,
  requireSelectableFormat,
  UnsupportedFormatError,
} from './result.js'
import { type RowSelection, selectRows } from './selection/select-rows.js'

/**
 * Rows in batches, such as a page of keys, the events of one response, or all rows at once. Each
 * row is written before the next is requested, so the producer may reuse the row object.
 */
export type Batches<Row> = AsyncIterable<Iterable<Row>> | Iterable<Iterable<Row>>

/** Writes a row in the simple format, including its newline. */
export type SimpleRowWriter<Row> = (out: OutputBuffer, row: Row) => unknown

/**
 * A list to print: its rows, its columns, and the function that writes a row in the simple format.
 */
export interface RowList<Row> {
  columns: readonly Column<Row>[]
  batches: Batches<Row>
  writeSimpleRow: SimpleRowWriter<Row>
  /** The sentence that Markdown has in place of a table without rows. */
  emptyReport?: string
  /** Whether the command has already applied --where. */
  isFiltered?: boolean
  /** The number of rows after which no further batch is requested, or 0 for no limit. */
  limit?: number | undefined
  /** The number of further matching rows, which are counted but too many to list. */
  omittedCount?: number
  /** Receives the number of rows that were printed. */
  onEnd?(rowCount: number): void
}

/**
 * Yields the list in the format `formatName`, in chunks. Each chunk is valid only until the next is
 * requested.
 */
export async function* formatRowList<Row>(
  {
    columns: offered,
    batches,
    writeSimpleRow,
    emptyReport,
    isFiltered,
    limit,
    onEnd,
  }: RowList<Row>,
  formatName: string,
  settings: FormatSettings,
): AsyncGenerator<Buffer> {
  const { hex, isTerminal, decodedText, paint } = settings
  const out = new OutputBuffer({ hex, quotesUnprintable: isTerminal, decodedText, paint })
  requireSelectableFormat(formatName, settings)
  const { columns, matches } = selectRows(offered, settings, isFiltered ? 'none' : offered)
  const writer: RowWriter<Row> =
    formatName === 'simple' && !settings.columns?.length
      ? { writeRow: writeSimpleRow, end: () => undefined }
      : (await loadRowFormat(formatName, settings))(columns)
  const rowCountMax = limit || Number.POSITIVE_INFINITY
  let rowCount = 0
  for await (const batch of batches) {
    for (const row of batch) {
      if (!matches(row)) continue
      writer.writeRow(out, row)
      if (++rowCount === rowCountMax) break
      if (out.hasChunk) yield out.take()
    }
    if (out.sizeBytes > 0) yield out.take()
    if (rowCount === rowCountMax) break
  }
  writer.end(out, emptyReport)
  yield* out.stream(writer.drawBuffered?.() ?? [])
  onEnd?.(rowCount)
}

/** Applies --where lazily, so that the producer may still reuse its row object. */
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

/** Loads a row format by name. Throws `UnsupportedFormatError` if that format cannot print rows. */
export async function loadRowFormat(name: string, settings: FormatSettings): Promise<RowFormat> {
  switch (name) {
    case 'simple':
      return (await import('./formats/tab-separated.js')).createTabSeparatedFormat(settings)
    case 'jsonl':
      return (await import('./formats/json-rows.js')).createJsonLinesFormat()
    case 'yaml':
      return (await import('./formats/yaml.js')).createYamlFormat()
    case 'csv':
      return (await import('./formats/csv.js')).createCsvFormat(settings)
    case 'markdown':
      return (await import('./formats/markdown.js')).createMarkdownFormat(settings)
    case 'json':
      return (await import('./formats/json-rows.js')).createJsonArrayFormat()
    case 'table':
      return (await import('./formats/table.js')).createTableRowFormat(settings)
    default:
      throw UnsupportedFormatError.unsupportedResult(name)
  }
}
