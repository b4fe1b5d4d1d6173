// This module has the stages through which every row passes: select, sort, limit and count, format
// and write. `row-list.ts` runs them for each batch of a list, and `result-rows.ts` for each
// response, also of a watch. Without a sort, all but the last share one loop, because a generator
// for each slows `find` by a tenth.
import type { OutputBuffer } from './output-buffer.js'
import type { OutputPlan } from './plan.js'
import type { RowWriter } from './result.js'
import type { RowSelection } from './selection/select-rows.js'

/** The stages that choose the rows of one list or response, one row at a time. */
export interface RowChoice<Row> {
  /** Selects a row by --where, and counts it. Returns whether it is to be printed. */
  accepts(row: Row): boolean
  count(): number
  /** Returns whether the count has reached the limit, so that no further row is needed. */
  isComplete(): boolean
}

/** A `limit` of 0 means no limit. */
export function chooseRows<Row>(
  { matches }: Pick<RowSelection<Row>, 'matches'>,
  limit = 0,
): RowChoice<Row> {
  let count = 0
  function accepts(row: Row): boolean {
    if (!matches(row)) return false
    count++
    return true
  }
  return { accepts, count: () => count, isComplete: () => limit > 0 && count >= limit }
}

export const loadSorting = () => import('./selection/sort-rows.js')

/** Selects, sorts and limits rows that are all known. */
export type PickRows = <Row>(rows: readonly Row[], selection: RowSelection<Row>) => Row[]

export async function loadPickRows({ sortField, limit }: OutputPlan): Promise<PickRows> {
  const sorting = sortField === undefined ? undefined : await loadSorting()
  return (rows, { matches, order }) => {
    if (sorting === undefined || order === undefined)
      return rows.filter(matches).slice(0, limit > 0 ? limit : undefined)
    const sorter = new sorting.RowSorter(order, { limit })
    sorter.addBatch(rows, matches)
    return sorter.finish()
  }
}

/**
 * Formats the rows, or those that `choice` accepts, and yields all contents of `out`. A row is
 * requested only after the last one is formatted. A chunk is valid until the next is requested.
 */
export function* formatRows<Row>(
  rows: Iterable<Row>,
  { writer, out, choice }: { writer: RowWriter<Row>; out: OutputBuffer; choice?: RowChoice<Row> },
): Generator<Buffer> {
  for (const row of rows) {
    if (choice?.accepts(row) === false) continue
    writer.writeRow(out, row)
    if (choice?.isComplete()) break
    if (out.hasChunk) yield out.take()
  }
  if (out.sizeBytes > 0) yield out.take()
}

/** It must resolve only when it no longer needs the chunk, whose memory is then reused. */
export type WriteChunk = (chunk: Buffer) => Promise<void>

export interface RowOutput<Row> {
  matches(row: Row): boolean
  readonly writer: RowWriter<Row>
  /** It must be empty, and is left empty. */
  readonly out: OutputBuffer
  readonly write: WriteChunk
}

export async function writeChunks(chunks: Iterable<Buffer>, write: WriteChunk): Promise<void> {
  for (const chunk of chunks) await write(chunk)
}
