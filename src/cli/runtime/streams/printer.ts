// `Printer` is `ctx.out`: all that a command needs for its standard output. It passes a response, a
// list or the events of a watch to the stages in `output/stages.ts`, and writes their chunks.

import { once } from '../../../platform/once.js'
import { CommandError } from '../../errors.js'
import type { Column } from '../../output/columns/column.js'
import { loadFormat } from '../../output/format.js'
import { type RefusalMoment, throwIfRefused } from '../../output/plan.js'
import {
  type Format,
  type Output,
  type RangeOptions,
  type Result,
  type ResultOf,
  UnsupportedFormatError,
} from '../../output/result.js'
import type { Batches, RowList, SimpleRowWriter } from '../../output/row-list.js'
import { loadPickRows, type WriteChunk, writeChunks } from '../../output/stages.js'
import { noPaint, renderSpans, type StyledText } from '../../output/text/colors.js'
import { escapeForTerminal } from '../../output/text/display-text.js'
import { checkExpectedCount } from '../guards/expected-count.js'
import type { WriteOptions } from './event-writer.js'
import { PlannedOutput } from './planned-output.js'

/** The other methods of `Printer` are steps of the run, which a command does not call. */
export type CommandOutput = Omit<Printer, 'printNotices' | 'prepare' | 'finish'>

const writeOutcomes: Partial<Record<Result['kind'], string>> = {
  put: 'the key was written',
  del: 'the deletion succeeded',
  txn: 'the transaction was executed',
}

export class Printer extends PlannedOutput {
  #format: Promise<Format> | undefined
  /** The count of the last response or list. It is undefined until rows are printed. */
  #rowCount: number | undefined
  /** The watches of `watch -i` share the printer's buffer, so each response waits for the last. */
  #eventsWritten = Promise.resolve()

  /** Prints a response. Resolves when standard output can accept more data. */
  async print(result: Result): Promise<void> {
    this.deps.output.completedWrite = writeOutcomes[result.kind]
    await this.#writeOutput((await this.#loadFormat()).print(result))
  }

  /**
   * Prints a list, streaming each batch as it arrives, and returns the number of matching rows.
   * `writeSimpleRow` writes one row in the simple format, as in `(out, { key }) => out.line(key)`.
   */
  async printRows<Row>(
    columns: readonly Column<Row>[],
    batches: Batches<Row>,
    writeSimpleRow: SimpleRowWriter<Row> = () => undefined,
    options?: Omit<RowList<Row>, 'columns' | 'batches' | 'writeSimpleRow'>,
  ): Promise<number> {
    const { printRowList } = await import('../../output/row-list.js')
    const header = this.terminalWidth === undefined ? undefined : options?.header
    const list = { columns, batches, writeSimpleRow, ...options, header }
    const { writeThrough: write, enqueue, flush } = this.deps.output.writer
    const settings = await this.settings()
    try {
      this.#rowCount = await printRowList(list, { plan: this.plan, settings, write, enqueue })
    } finally {
      // A failed write cancels the read, so its error replaces that of the batches.
      if (list.isExpiring) await flush()
    }
    this.printNotices()
    return this.#rowCount
  }

  /**
   * Like `print()`, for responses of a watch, but resolves when they have been written. It streams
   * a large response and combines small ones; see `EventWriter`. Concurrent calls print in turn.
   */
  printEvents(results: Iterable<ResultOf<'watch'>>, options?: WriteOptions): Promise<void> {
    const write = async (): Promise<void> => (await this.#eventWriter()).write(results, options)
    this.#eventsWritten = this.#eventsWritten.then(write)
    return this.#eventsWritten
  }

  /**
   * If the plan `isRaw`, prints encoded RangeResponses as one response, streaming each as it
   * arrives. For a format that `isVerbatim`, the first message must contain the header.
   */
  async printRange(messages: AsyncIterable<Buffer> | Iterable<Buffer>, options: RangeOptions) {
    const printer = await (await this.#loadFormat()).createRangePrinter?.(options)
    if (printer === undefined) throw UnsupportedFormatError.unsupportedResult(this.format.name)
    for await (const message of messages) await writeChunks(printer.add(message), this.writeChunk)
    await writeChunks(printer.end(), this.writeChunk)
  }

  /** Writes raw data. Resolves when standard output can accept more. */
  readonly write = (data: string | Uint8Array): Promise<void> => this.deps.output.writer.write(data)

  /** Writes raw data. Resolves when the chunk's memory can be reused. */
  readonly writeChunk: WriteChunk = (chunk) => this.deps.output.writer.writeThrough(chunk)

  /**
   * If the command `endsWithReader`, calls `listener` once its pipe has no reader. `closeOutput`
   * aborts `ctx.signal`, and makes the next write fail.
   */
  observeReader(listener: (closeOutput: () => void) => void): void {
    this.deps.output.observeReader?.(listener)
  }

  /** Call it before drawing a full screen. It ends the progress lines of connections for good. */
  reserveScreen(): void {
    this.deps.output.hasFullScreen = true
    this.deps.output.beforeWrite?.('stdout')
  }

  /** Writes text with styles. On a terminal, the text is escaped. */
  async writeStyled(spans: StyledText): Promise<void> {
    const escapeText = this.isTerminal ? escapeForTerminal : undefined
    await this.write(renderSpans(spans, await this.loadPaint(), escapeText))
  }

  /** Picks and counts rows as `printRows()` does, for a command that formats them by itself. */
  async filterRows<Row>(columns: readonly Column<Row>[], rows: readonly Row[]): Promise<Row[]> {
    const pickRows = await loadPickRows(this.plan)
    const selection = await this.selectRows(columns)
    this.query?.restartCounts()
    const matching = pickRows(rows, selection)
    this.#rowCount = matching.length
    return matching
  }

  /** Records the number of rows, for a command that prints a text in their place. */
  countRows(count: number): void {
    this.#rowCount = count
  }

  /** Loads the format, so that an invalid one fails the command before it writes to a cluster. */
  async prepare(): Promise<void> {
    await this.#loadFormat('beforeConnecting')
  }

  /** Prints the trailer of the format, if it has one. Throws if the rows fail a test. */
  async finish(): Promise<void> {
    const { end } = (await this.#format) ?? {}
    if (end !== undefined) await this.#writeOutput(end())
    this.refuseDoubtfulResult()
    const unmet = this.query?.describeUnmet()
    if (unmet !== undefined) throw new CommandError(unmet, { code: 'conditionNotMet' })
    if (this.#rowCount === 0 && this.plan.needsRow)
      throw new CommandError('', { code: 'conditionNotMet' })
    // Making the plan would fail for an invalid variable, even in a command that prints no rows.
    const expectedCount = this.isCheck ? this.plan.expectedCount : undefined
    if (expectedCount === undefined) return
    if (this.#rowCount === undefined) throw new Error('internal error: the rows were not counted')
    checkExpectedCount({ expected: expectedCount, found: this.#rowCount })
  }

  #loadFormat(moment?: RefusalMoment): Promise<Format> {
    this.#format ??= this.settings().then((settings) => {
      if (moment !== undefined) throwIfRefused(this.plan, moment)
      return loadFormat(this.plan, settings, (rowCount) => (this.#rowCount = rowCount))
    })
    return this.#format
  }

  readonly #eventWriter = once(async () => {
    const { EventWriter } = await import('./event-writer.js')
    const { createEventPrinter, print } = await this.#loadFormat()
    return new EventWriter({
      writer: this.deps.output.writer,
      clock: this.io.clock,
      format: (await createEventPrinter?.()) ?? ((result) => [print(result).stdout]),
      hasLines: !this.format.isVerbatim && !this.format.isFitted,
      hasNotices: () => this.hasNotices,
      printNotices: () => this.printNotices(),
    })
  })

  async #writeOutput({ stdout, stderr }: Output): Promise<void> {
    if (stderr?.length) {
      // Colors that were chosen for a terminal must not go into a file.
      const isRedirected = this.isTerminal && this.io.stderr.isTTY !== true
      this.deps.output.writeStyledStderr(stderr, isRedirected ? noPaint : await this.loadPaint())
    }
    await this.write(stdout)
    this.printNotices()
  }
}
