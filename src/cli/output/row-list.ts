// This module streams a list of rows of any length in the --write-out format. Each batch is written
// as it arrives and then discarded, so that output starts immediately and memory use stays
// constant. Only the table format has to wait for the last row.

import type { Column } from './column.js'
import { selectColumns } from './column-selection.js'
import { OutputBuffer } from './output-buffer.js'
import {
  type FormatSettings,
  hasColumns,
  type RowFormat,
  type RowWriter,
  UnsupportedFormatError,
} from './result.js'

/**
 * Rows in batches, such as a page of keys, the events of one response, or all rows at once. Each
 * row is written before the next is requested, so the producer may reuse the row object.
 */
export type Batches<Row> = AsyncIterable<Iterable<Row>> | Iterable<Iterable<Row>>

/** Writes a row in the simple format, including its newline. */
export type SimpleRowWriter<Row> = (out: OutputBuffer, row: Row) => unknown

/**
 * The chunk size is large enough to make the overhead of a write negligible, and small enough to
 * fit in the CPU cache.
 */
const chunkBytes = 64 * 1024

/**
 * A list to print: its rows, its columns, and the function that writes a row in the simple format.
 */
export interface RowList<Row> {
  columns: readonly Column<Row>[]
  batches: Batches<Row>
  writeSimpleRow: SimpleRowWriter<Row>
  /** The sentence that Markdown has in place of a table without rows. */
  emptyReport?: string
}

/**
 * Yields the list in the format `formatName`, in chunks. Each chunk is valid only until the next is
 * requested.
 */
export async function* formatRowList<Row>(
  { columns, batches, writeSimpleRow, emptyReport }: RowList<Row>,
  formatName: string,
  settings: FormatSettings,
): AsyncGenerator<Buffer> {
  const { hex, isTerminal, decodedText, paint } = settings
  const out = new OutputBuffer({ hex, quotesUnprintable: isTerminal, decodedText, paint })
  const writer = await createRowWriter(columns, {
    simple: writeSimpleRow,
    name: formatName,
    settings,
  })
  for await (const batch of batches) {
    for (const row of batch) {
      writer.writeRow(out, row)
      if (out.sizeBytes >= chunkBytes) yield out.take()
    }
    if (out.sizeBytes > 0) yield out.take()
  }
  writer.end(out, emptyReport)
  if (out.sizeBytes > 0) yield out.take()
}

async function createRowWriter<Row>(
  columns: readonly Column<Row>[],
  format: { simple: SimpleRowWriter<Row>; name: string; settings: FormatSettings },
): Promise<RowWriter<Row>> {
  const { simple, name, settings } = format
  if (settings.columns?.length && !hasColumns(name))
    throw UnsupportedFormatError.columnsUnsupported(name)
  if (name === 'simple') return { writeRow: simple, end: () => undefined }
  const createWriter = await loadRowFormat(name, settings)
  return createWriter(selectColumns(columns, settings.columns))
}

/** Loads a row format by name. Throws `UnsupportedFormatError` if that format cannot print rows. */
export async function loadRowFormat(name: string, settings: FormatSettings): Promise<RowFormat> {
  switch (name) {
    case 'jsonl':
      return (await import('./json-rows.js')).createJsonLinesFormat()
    case 'yaml':
      return (await import('./yaml.js')).createYamlFormat()
    case 'csv':
      return (await import('./csv.js')).createCsvFormat(settings)
    case 'markdown':
      return (await import('./markdown.js')).createMarkdownFormat(settings)
    case 'json':
      return (await import('./json-rows.js')).createJsonArrayFormat()
    case 'table':
      return (await import('./table.js')).createTableRowFormat(settings)
    default:
      throw UnsupportedFormatError.unsupportedResult(name)
  }
}
