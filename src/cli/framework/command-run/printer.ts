// This module prints the results of one run of a command in its --write-out format, which is
// loaded on first use.

import { loadPaint, noPaint, renderSpans } from '../../output/colors.js'
import type { ValueDecoder } from '../../output/decode.js'
import { escapeForTerminal } from '../../output/display-text.js'
import { loadFormat } from '../../output/format.js'
import type { Notice } from '../../output/notice.js'
import {
  type Format,
  type FormatSettings,
  hasColumns,
  isRowFormat,
  type Output,
  type Result,
} from '../../output/result.js'
import type { ParsedArgs } from '../arguments/parse.js'
import type { CommandContext } from '../command.js'
import type { DecodeFlags } from '../flags/decode-flags.js'
import type { GlobalOptions } from '../flags/global-flags.js'
import { isTsctl, shouldUseColor, terminalWidth } from './appearance.js'
import type { Io, OutputState } from './io.js'
import { once } from './once.js'

interface ResultPrinterDeps {
  readonly parsed: ParsedArgs
  readonly output: OutputState
  globals(): GlobalOptions
}

interface ResultPrinter
  extends Pick<
    CommandContext,
    | 'print'
    | 'printLines'
    | 'printRange'
    | 'printRows'
    | 'writeStyled'
    | 'loadScreenPaint'
    | 'loadDecoder'
  > {
  /** Loads the format. It rejects if --write-out or a flag that belongs to it is invalid. */
  format(): Promise<Format>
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
  { parsed, output, globals }: ResultPrinterDeps,
): ResultPrinter {
  const { writer } = output
  const textPaint = once(() => loadPaint(isTsctl(io) && shouldUseColor(globals(), io)))
  // A notice describes the output, so it is held until that has been written.
  const notices: Notice[] = []
  const printNotices = (): void => {
    for (const notice of notices.splice(0)) output.notify(notice)
  }
  const loadDecoder = once(() => loadRequestedDecoder(parsed, io))
  const formatSettings = once(
    async (): Promise<FormatSettings> => ({
      ...(await resolveFormatSettings(parsed, globals(), io)),
      ...toDecodeSettings(await loadDecoder()),
      onNotice: (notice) => notices.push(notice),
    }),
  )
  let pendingFormat: Promise<Format> | undefined
  const format = (): Promise<Format> => {
    pendingFormat ??= formatSettings().then((options) => loadFormat(globals().writeOut, options))
    return pendingFormat
  }

  async function writeOutput({ stdout, stderr }: Output, write = writer.write): Promise<void> {
    if (stderr?.length) {
      // Colors that were chosen for a terminal must not go into a file.
      const isRedirected = io.stdout.isTTY === true && io.stderr.isTTY !== true
      output.writeStyledStderr(stderr, isRedirected ? noPaint : await textPaint())
    }
    await write(stdout)
    printNotices()
  }

  const finish = once(async (): Promise<void> => {
    const { end } = (await pendingFormat) ?? {}
    if (end !== undefined) await writeOutput(end())
  })

  return {
    format,
    loadScreenPaint: textPaint,
    loadDecoder,
    async writeStyled(spans) {
      const escapeText = io.stdout.isTTY ? escapeForTerminal : undefined
      await writer.write(renderSpans(spans, await textPaint(), escapeText))
    },
    async print(result) {
      output.outcome = writeOutcomes[result.kind]
      await writeOutput((await format()).print(result))
    },
    async printLines(result) {
      const { writeOut } = globals()
      const hasLines = writeOut === 'simple' || isRowFormat(writeOut)
      const write = hasLines ? writer.writeLines : writer.writeThrough
      const lines = (await format()).print(result)
      // More rows will follow, so the hint about a growing table goes above its header.
      printNotices()
      await writeOutput(lines, write)
    },
    async printRange(messages, options) {
      const printer = (await format()).createRangePrinter(options)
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
      const list = { columns, batches, writeSimpleRow: simple, ...options }
      for await (const chunk of formatRowList(list, globals().writeOut, await formatSettings())) {
        await writer.writeThrough(chunk)
      }
      printNotices()
    },
    finish,
  }
}

async function resolveFormatSettings(
  { explicitFlags }: ParsedArgs,
  globals: GlobalOptions,
  io: Io,
): Promise<FormatSettings> {
  const { hex, tableStyle, writeOut } = globals
  // A format without columns rejects an explicit --columns. It ignores a value from ETCDCTL_COLUMNS
  // or a context, which may be meant for other commands.
  const columns = explicitFlags.has('columns') || hasColumns(writeOut) ? globals.columns : []
  const isTerminal = io.stdout.isTTY === true
  const color = shouldUseColor(globals, io)
  const paint = await loadPaint(color && isTsctl(io))
  return { hex, tableStyle, columns, isTerminal, color, width: terminalWidth(io), paint }
}

async function loadRequestedDecoder(
  { values }: ParsedArgs,
  { files, stdout }: Io,
): Promise<ValueDecoder | undefined> {
  if (values.decode !== true) return undefined
  const { parseDecodeOptions, loadValueDecoder } = await import('../flags/decode-flags.js')
  const options = parseDecodeOptions(values as DecodeFlags)
  return loadValueDecoder({ files, isTerminal: stdout.isTTY === true }, options)
}

const toDecodeSettings = (decoder: ValueDecoder | undefined): Partial<FormatSettings> =>
  decoder === undefined ? {} : { decode: decoder.decode, decodedText: decoder.renderText }
