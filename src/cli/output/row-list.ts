// row-list.ts: lists of any length in the format of --write-out. Each batch of rows is written
// when it comes and then forgotten, so that the first line comes at once and memory stays flat;
// only a table has to wait for the last row.
import { ByteText } from './byte-text.js'
import type { Column } from './column.js'
import { chosenColumns } from './column-choice.js'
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
export type SimpleRow<Row> = (out: ByteText, row: Row) => unknown

/** Large enough that the cost of a write vanishes, small enough to stay in the cache. */
const pieceBytes = 64 * 1024

export interface RowList<Row> {
  columns: readonly Column<Row>[]
  batches: Batches<Row>
  simple: SimpleRow<Row>
}

/** The output, piece by piece. A piece is valid until the next one is asked for. */
export async function* rowPieces<Row>(
  { columns, batches, simple }: RowList<Row>,
  name: string,
  settings: FormatSettings,
): AsyncGenerator<Buffer> {
  const { hex, isTerminal, decodedText } = settings
  const out = new ByteText({ hex, isShown: isTerminal, decodedText })
  const writer = await writerFor(columns, { simple, name, settings })
  for await (const batch of batches) {
    for (const row of batch) {
      writer.row(out, row)
      if (out.sizeBytes >= pieceBytes) yield out.take()
    }
    if (out.sizeBytes > 0) yield out.take()
  }
  writer.end(out)
  if (out.sizeBytes > 0) yield out.take()
}

async function writerFor<Row>(
  columns: readonly Column<Row>[],
  format: { simple: SimpleRow<Row>; name: string; settings: FormatSettings },
): Promise<RowWriter<Row>> {
  const { simple, name, settings } = format
  if (settings.columns?.length && !hasColumns(name)) throw UnsupportedFormatError.noColumns(name)
  if (name === 'simple') return { row: simple, end: () => undefined }
  const newWriter = await rowFormatFor(name, settings)
  return newWriter(chosenColumns(columns, settings.columns))
}

/** Finds the format of rows by its name; throws UnsupportedFormatError when it has none. */
export async function rowFormatFor(name: string, settings: FormatSettings): Promise<RowFormat> {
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
      return (await import('./table.js')).newTableRows(settings)
    default:
      throw UnsupportedFormatError.combination(name)
  }
}
