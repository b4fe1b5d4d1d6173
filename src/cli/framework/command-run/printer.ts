// This module prints the results of one run of a command in its --write-out format, which is
// loaded on first use. All rows pass through it, so it also counts them for --count-only and
// --exit-code.

import { defaultColumns, type RowQuery } from '../../output/columns/column.js'
import { loadFormat } from '../../output/format.js'
import type { Notice } from '../../output/notice.js'
import {
  type Format,
  type FormatSettings,
  hasColumns,
  isRowFormat,
  type Output,
  type Result,
  tabSeparated,
  UnsupportedFormatError,
} from '../../output/result.js'
import { selectRows } from '../../output/selection/select-rows.js'
import type { FieldReaderOptions } from '../../output/selection/value-fields.js'
import { loadPaint, noPaint, renderSpans } from '../../output/text/colors.js'
import type { ValueDecoder } from '../../output/text/decode.js'
import { escapeForTerminal } from '../../output/text/display-text.js'
import { argToBytes } from '../arguments/argument.js'
import type { ParsedArgs } from '../arguments/parse.js'
import type { CommandContext, CountFlag, DeclaredRows } from '../command.js'
import { CommandError } from '../errors.js'
import type { DecodeFlags } from '../flags/decode-flags.js'
import type { GlobalOptions } from '../flags/global-flags.js'
import { isTsctl, shouldUseColor, tableWidth } from './appearance.js'
import type { Io, OutputState } from './io.js'
import { once } from './once.js'

interface ResultPrinterDeps extends Pick<CommandContext, 'mistake'> {
  readonly parsed: ParsedArgs
  readonly output: OutputState
  readonly isTsctlOnly: boolean | undefined
  readonly countFlags: readonly CountFlag[]
  readonly filtersRows: boolean
  globals(): GlobalOptions
  loadRows(): Promise<DeclaredRows | undefined>
}

interface ResultPrinter
  extends Pick<
    CommandContext,
    | 'print'
    | 'printEvents'
    | 'printRange'
    | 'printRows'
    | 'selectRows'
    | 'filterRows'
    | 'refuseMistypedConditions'
    | 'namedColumns'
    | 'writeStyled'
    | 'loadScreenPaint'
    | 'loadDecoder'
  > {
  /** Loads the format. It rejects if --write-out or a flag that belongs to it is invalid. */
  format(): Promise<Format>
  /** See `CommandContext.outputFormat`. */
  formatName(): string
  /** Throws if the command cannot honor the --columns or --where of its command line. */
  checkRowFlags(argv: readonly string[]): Promise<void>
  /** See `CommandContext.reportOnRows`. `report` receives the mistakes. */
  reportOnRows(report?: (text: string) => void): void
  /** Throws if --exit-code has found no row. */
  checkRowCount(): void
  /** Prints the trailer of the format, if the format was used and has one. */
  finish(): Promise<void>
}

const writeOutcomes: Partial<Record<Result['kind'], string>> = {
  put: 'the key was written',
  del: 'the deletion succeeded',
  txn: 'the transaction was executed',
}

export function createResultPrinter(
  io: Io,
  {
    parsed,
    output,
    globals,
    isTsctlOnly,
    countFlags,
    filtersRows,
    loadRows,
    mistake,
  }: ResultPrinterDeps,
): ResultPrinter {
  const { writer } = output
  const hasColors = (): boolean =>
    shouldUseColor(io, { stream: io.stdout, color: globals().color, isTsctlOnly })
  const textPaint = once(() => loadPaint(hasColors()))
  // A notice describes the output, so it is held until that has been written.
  const notices: Notice[] = []
  const mistakes: string[] = []
  const hasNotices = (): boolean => notices.length > 0 || mistakes.length > 0
  const printNotices = (report: (text: string) => void = mistake): void => {
    // A watch calls this for every response.
    if (!hasNotices()) return
    for (const notice of notices.splice(0)) output.notify(notice)
    for (const text of mistakes.splice(0)) report(text)
  }
  const loadDecoder = once(() =>
    loadRequestedDecoder(parsed, io, (text) => output.notify({ kind: 'warning', text })),
  )
  const onNotice = (notice: Notice): unknown => notices.push(notice)
  const { explicitFlags, values } = parsed
  const isCountOnly = values.countOnly === true && countFlags.includes('count-only')
  const needsRow = values.exitCode === true && countFlags.includes('exit-code')
  const where = filtersRows ? values.where : undefined
  const hasRowFlags = explicitFlags.has('columns') || where !== undefined
  let rowCount: number | undefined
  /** These columns replace a text of the simple format, from which --where cannot remove rows. */
  let textColumns: readonly string[] | undefined
  const formatName = (): string => {
    const { writeOut, columns } = globals()
    const isSelected = textColumns || (explicitFlags.has('columns') && columns.length > 0)
    return isCountOnly || (writeOut === 'simple' && isSelected) ? tabSeparated : writeOut
  }
  let query: RowQuery | undefined
  const formatSettings = once(async (): Promise<FormatSettings> => {
    const colors = { color: hasColors(), paint: await textPaint() }
    const requested = { ...resolveFormatSettings(parsed, globals(), io), ...colors }
    const columns = isCountOnly ? [] : textColumns
    const settings = columns === undefined ? requested : { ...requested, columns }
    const decoder = await loadDecoder()
    query = await loadRowQuery(where, settings, {
      decoder,
      onWarning: (text, { isMistake }) =>
        isMistake ? mistakes.push(text) : onNotice({ kind: 'warning', text }),
    })
    return { ...settings, ...toDecodeSettings(decoder), query, onNotice }
  })
  async function loadRequestedFormat(): Promise<Format> {
    const settings = await formatSettings()
    // The name of the format is still validated, although a count is the same in all of them.
    if (isCountOnly) return loadFormat(globals().writeOut, { ...settings, query: undefined })
    if (!hasRowFlags || hasPrintedRows(await loadRows()))
      return loadFormat(globals().writeOut, settings)
    if (formatName() === tabSeparated)
      throw new UnsupportedFormatError('--columns does not work here, because no rows are printed')
    return loadFormat(globals().writeOut, { ...settings, query: undefined })
  }
  let pendingFormat: Promise<Format> | undefined
  const format = (): Promise<Format> => {
    pendingFormat ??= loadRequestedFormat()
    return pendingFormat
  }

  async function writeOutput({ stdout, stderr }: Output): Promise<void> {
    if (stderr?.length) {
      // Colors that were chosen for a terminal must not go into a file.
      const isRedirected = io.stdout.isTTY === true && io.stderr.isTTY !== true
      output.writeStyledStderr(stderr, isRedirected ? noPaint : await textPaint())
    }
    await writer.write(stdout)
    printNotices()
  }

  const eventWriter = once(async () => {
    const { EventWriter } = await import('./event-writer.js')
    const loaded = await format()
    const { writeOut } = globals()
    return new EventWriter({
      writer,
      clock: io.clock,
      format: (await loaded.createEventPrinter?.()) ?? ((result) => [loaded.print(result).stdout]),
      hasLines: writeOut === 'simple' || isRowFormat(writeOut),
      hasNotices,
      printNotices,
    })
  })
  /** The watches of `watch -i` share the printer's buffer, so each response waits for the last. */
  let eventsWritten = Promise.resolve()

  const printCount = (count: number): Promise<void> => writeOutput({ stdout: `${count}\n` })

  const finish = once(async (): Promise<void> => {
    const { end } = (await pendingFormat) ?? {}
    if (end !== undefined) await writeOutput(end())
  })

  return {
    format,
    formatName,
    async checkRowFlags(argv) {
      const rows = hasRowFlags ? await loadRows() : undefined
      if (rows === undefined) return
      const { checkRowFlags, loadDeclaredColumns, refuseSplitColumns } = await import(
        '../flags/row-flags.js'
      )
      await refuseSplitColumns(rows, argv)
      if (rows.isSimpleText && needsRow && formatName() === 'simple') {
        const { printable } = await loadDeclaredColumns(rows)
        textColumns = defaultColumns(printable).map(({ name }) => name)
      }
      const format = isCountOnly ? 'jsonl' : globals().writeOut
      await checkRowFlags(rows, format, await formatSettings())
      printNotices()
    },
    checkRowCount() {
      // A text that is printed without rows, such as that of `auth export`, is never empty.
      if (needsRow && rowCount === 0) throw new CommandError('', { code: 'conditionNotMet' })
    },
    refuseMistypedConditions: (options) => query?.refuseMistyped(options),
    async filterRows(columns, rows) {
      const matching = rows.filter(selectRows(columns, await formatSettings()).matches)
      rowCount = matching.length
      return matching
    },
    reportOnRows(report) {
      // After `| head`, a field may be in the rows that were not read.
      if (!writer.isReaderGone()) query?.reportDoubts()
      printNotices(report)
    },
    async namedColumns() {
      const settings = await formatSettings()
      const rows = settings.columns?.length || query ? await loadRows() : undefined
      if (rows === undefined) return new Set()
      return (await import('../flags/row-flags.js')).findNamedColumns(rows, settings)
    },
    selectRows: async (columns, comparable) =>
      selectRows(columns, await formatSettings(), comparable),
    loadScreenPaint: textPaint,
    loadDecoder,
    async writeStyled(spans) {
      const escapeText = io.stdout.isTTY ? escapeForTerminal : undefined
      await writer.write(renderSpans(spans, await textPaint(), escapeText))
    },
    async print(result) {
      output.outcome = writeOutcomes[result.kind]
      if (isCountOnly || needsRow) {
        const { countResultRows } = await import('../../output/columns/result-columns.js')
        rowCount = countResultRows(result, await formatSettings())
        if (isCountOnly) return printCount(rowCount)
      }
      await writeOutput((await format()).print(result))
    },
    printEvents(results) {
      eventsWritten = eventsWritten.then(async () => (await eventWriter()).write(results))
      return eventsWritten
    },
    async printRange(messages, options) {
      const printer = await (await format()).createRangePrinter?.(options)
      if (printer === undefined) throw UnsupportedFormatError.unsupportedResult(formatName())
      for await (const message of messages) {
        for (const chunk of printer.add(message)) await writer.writeThrough(chunk)
      }
      for (const chunk of printer.end()) await writer.writeThrough(chunk)
      printNotices()
      // The range is the whole output, and `get --exit-code` may fail after printing it.
      await finish()
    },
    async printRows(columns, batches, simple, options) {
      const { formatRowList } = await import('../../output/row-list.js')
      let count = options?.omittedCount ?? 0
      const onEnd = (printedCount: number): void => {
        count += printedCount
      }
      const writeSimpleRow = isCountOnly ? () => undefined : simple
      const list = { columns, batches, writeSimpleRow, ...options, onEnd }
      const name = isCountOnly ? 'simple' : globals().writeOut
      for await (const chunk of formatRowList(list, name, await formatSettings())) {
        await writer.writeThrough(chunk)
      }
      rowCount = count
      if (isCountOnly) await printCount(count)
      printNotices()
      return count
    },
    finish,
  }
}

const hasPrintedRows = (rows: DeclaredRows | undefined): boolean =>
  rows !== undefined && ('kind' in rows || rows.columns.length > 0)

function resolveFormatSettings(
  { explicitFlags }: ParsedArgs,
  globals: GlobalOptions,
  io: Io,
): Omit<FormatSettings, 'color'> {
  const { hex, tableStyle, writeOut } = globals
  // A value from ETCDCTL_COLUMNS or a context may be meant for other commands, so only the formats
  // that always print columns apply it.
  const columns = explicitFlags.has('columns') || hasColumns(writeOut) ? globals.columns : []
  const isTerminal = io.stdout.isTTY === true
  const width = tableWidth(globals, io)
  return { hex, tableStyle, columns, isTerminal, width, rejectsWrites: !isTsctl(io) }
}

/** Fields are read from decoded values even without --decode, which only adds its keys. */
async function loadRowQuery(
  where: unknown,
  { columns = [] }: FormatSettings,
  {
    decoder,
    onWarning,
  }: { decoder: ValueDecoder | undefined } & Pick<FieldReaderOptions, 'onWarning'>,
): Promise<RowQuery | undefined> {
  const conditions = Array.isArray(where) ? where.map(argToBytes) : []
  if (conditions.length === 0 && !columns.some((name) => name.includes('.'))) return undefined
  const { createRowQuery } = await import('../../output/selection/row-query.js')
  return createRowQuery({
    conditions,
    decode: decoder?.decode,
    onWarning,
  })
}

async function loadRequestedDecoder(
  { values }: ParsedArgs,
  { files, stdout }: Io,
  warning: (text: string) => void,
): Promise<ValueDecoder | undefined> {
  if (values.decode !== true) return undefined
  const { loadValueDecoder } = await import('../flags/decode-flags.js')
  return loadValueDecoder(
    { files, warning, isTerminal: stdout.isTTY === true },
    values as DecodeFlags,
  )
}

const toDecodeSettings = (decoder: ValueDecoder | undefined): Partial<FormatSettings> =>
  decoder === undefined ? {} : { decode: decoder.decode, decodedText: decoder.renderText }
