// This module writes an export to standard output: its header, one row for each key, and its end.
import type {
  StoredExportEnd,
  StoredExportHeader,
  StoredExportRow,
} from '../../../data/keyspace/export/export-file.js'
import type { CommandContext } from '../../command.js'
import type { Column } from '../../output/columns/column.js'
import { formatJson, type Value } from '../../output/columns/value.js'
import { createJsonLinesFormat } from '../../output/formats/json-rows.js'
import { OutputBuffer } from '../../output/output-buffer.js'
import type { RowFormat } from '../../output/result.js'
import { formatRows, writeChunks } from '../../output/stages.js'
import { besideOutput, startProgressBar } from '../../runtime/terminal/progress-line.js'

/** The names and their order belong to the stored format. */
const columns: readonly (Column<StoredExportRow> & { name: keyof StoredExportRow })[] = [
  { name: 'key', value: ({ key }) => key },
  { name: 'value', value: ({ value }) => value },
  { name: 'lease', value: ({ lease }) => lease },
  { name: 'ttl', value: ({ ttl }) => ttl },
]

interface ExportSyntax {
  /** Formats the header or the end. */
  formatObject(value: Value): string
  /** The text between the header and the first row. */
  readonly rowsStart: string
  readonly rowFormat: RowFormat
}

async function loadSyntax(format: 'jsonl' | 'yaml'): Promise<ExportSyntax> {
  if (format === 'jsonl') {
    const formatObject = (value: Value): string => `${formatJson(value)}\n`
    return { formatObject, rowsStart: '', rowFormat: createJsonLinesFormat() }
  }
  const { createYamlFormat, formatYaml } = await import('../../output/formats/yaml.js')
  return { formatObject: formatYaml, rowsStart: 'keys:\n', rowFormat: createYamlFormat() }
}

interface ExportOptions {
  readonly format: 'jsonl' | 'yaml'
  readonly header: StoredExportHeader
  readonly rows: AsyncIterable<readonly StoredExportRow[]>
}

export async function writeExport(
  ctx: CommandContext,
  { format, header, rows }: ExportOptions,
): Promise<void> {
  const { formatObject, rowsStart, rowFormat } = await loadSyntax(format)
  const output = { writer: rowFormat(columns), out: new OutputBuffer({ hex: false }) }
  // A write that failed later would only cancel the read, whose error does not name the cause.
  await ctx.out.writeChunk(Buffer.from(formatObject({ ...header }) + rowsStart))
  let writtenCount = 0
  const progress = await startProgressBar(await besideOutput(ctx), {
    title: 'Exporting',
    total: header.count,
    unit: 'keys',
  })
  try {
    for await (const batch of rows) {
      await writeChunks(formatRows(batch, output), ctx.out.writeChunk)
      writtenCount += batch.length
      progress.advance(batch.length)
    }
  } finally {
    progress.stop()
  }
  await ctx.out.write(formatObject({ end: writtenCount } satisfies StoredExportEnd))
}
