// This module sorts rows by formatting each one as it arrives, and holding only those bytes. That
// saves a copy of every row, and a second decoding of its value. It needs a format whose header
// does not depend on the rows. With a limit, most of the formatting would be wasted.
import { OutputBuffer } from './output-buffer.js'
import type { RowWriter } from './result.js'
import type { RowOrder } from './selection/select-rows.js'
import { type RowRetention, RowSorter } from './selection/sort-rows.js'
import { formatRows, type RowOutput, writeChunks } from './stages.js'

/** Writes all matching rows in their order, and returns their number. */
export async function writeSortedRows<Row>(
  batches: AsyncIterable<Iterable<Row>> | Iterable<Iterable<Row>>,
  { order, matches, writer, out, write }: RowOutput<Row> & { order: RowOrder<Row> },
): Promise<number> {
  // The text with the index i lies between the offsets i and i + 1.
  const offsets = [0]
  function print(row: Row): number {
    writer.writeRow(out, row)
    return offsets.push(out.sizeBytes) - 2
  }
  const retention: RowRetention<Row, number> = {
    detach(row) {
      // The first row is formatted twice, so the texts 0 and 1 differ by the header.
      if (offsets.length === 1) print(row)
      return print(row)
    },
    copy: (index) => index,
    sizeOf: (index) => (offsets[index + 1] ?? 0) - (offsets[index] ?? 0),
  }
  const sorter = new RowSorter(order, { limit: 0, retention })
  for await (const batch of batches) sorter.addBatch(batch, matches)
  const indexes = sorter.finish()
  if (indexes[0] === undefined) return 0

  const bytes = out.take()
  const textAt = (index: number): Buffer => bytes.subarray(offsets[index], offsets[index + 1])
  // The header takes the place of any separator, as `[` does that of a comma in JSON.
  const [header, separator] = removeCommonEnd(textAt(0), textAt(1))
  const sorted = new OutputBuffer({ hex: false })
  sorted.bytes(header).bytes(textAt(indexes[0]).subarray(separator.length))
  const copier: RowWriter<number> = { writeRow: (to, index) => to.bytes(textAt(index)), end() {} }
  await writeChunks(formatRows(indexes.slice(1), { writer: copier, out: sorted }), write)
  return indexes.length
}

function removeCommonEnd(a: Buffer, b: Buffer): [Buffer, Buffer] {
  let size = 0
  while (size < Math.min(a.length, b.length) && a.at(-size - 1) === b.at(-size - 1)) size++
  return [a.subarray(0, a.length - size), b.subarray(0, b.length - size)]
}
