// row-list.ts: lists of any length in the format of --write-out. Each batch of rows is written
// when it comes and then forgotten, so that the first line comes at once and memory stays flat;
// only a table has to wait for the last row.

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
 * Rows as they come: a page of keys, the events of an answer, or all at once in one batch. A row is
 * written before the next one is asked for, so that it may change then.
 */
export type Batches<Row> = AsyncIterable<Iterable<Row>> | Iterable<Iterable<Row>>

/** Writes a row in the format simple, line feed included. */
export type SimpleRowWriter<Row> = (out: OutputBuffer, row: Row) => unknown

/** Large enough that the cost of a write vanishes, small enough to stay in the cache. */
const chunkBytes = 64 * 1024

export interface RowList<Row> {
  columns: readonly Column<Row>[]
  batches: Batches<Row>
  simple: SimpleRowWriter<Row>
}

/** The output, piece by piece. A piece is valid until the next one is asked for. */
export async function* formatRowList<Row>(
  { columns, batches, simple }: RowList<Row>,
  formatName: string,
  settings: FormatSettings,
): AsyncGenerator<Buffer> {
  const { hex, isTerminal, decodedText } = settings
  const out = new OutputBuffer({ hex, quotesUnprintable: isTerminal, decodedText })
  const writer = await newRowWriter(columns, { simple, name: formatName, settings })
  for await (const batch of batches) {
    for (const row of batch) {
      writer.row(out, row)
      if (out.sizeBytes >= chunkBytes) yield out.take()
    }
    if (out.sizeBytes > 0) yield out.take()
  }
  writer.end(out)
  if (out.sizeBytes > 0) yield out.take()
}

async function newRowWriter<Row>(
  columns: readonly Column<Row>[],
  format: { simple: SimpleRowWriter<Row>; name: string; settings: FormatSettings },
): Promise<RowWriter<Row>> {
  const { simple, name, settings } = format
  if (settings.columns?.length && !hasColumns(name))
    throw UnsupportedFormatError.columnsUnsupported(name)
  if (name === 'simple') return { row: simple, end: () => undefined }
  const newWriter = await loadRowFormat(name, settings)
  return newWriter(selectColumns(columns, settings.columns))
}

/** Finds the format of rows by its name; throws UnsupportedFormatError when it has none. */
export async function loadRowFormat(name: string, settings: FormatSettings): Promise<RowFormat> {
  switch (name) {
    case 'jsonl':
      return (await import('./json-rows.js')).newJsonLines()
    case 'yaml':
      return (await import('./yaml.js')).newYaml()
    case 'csv':
      return (await import('./csv.js')).newCsv(settings)
    case 'markdown':
      return (await import('./markdown.js')).newMarkdown(settings)
    case 'json':
      return (await import('./json-rows.js')).newJsonList()
    case 'table':
      return (await import('./table.js')).newTableRowFormat(settings)
    default:
      throw UnsupportedFormatError.unsupportedResult(name)
  }
}
