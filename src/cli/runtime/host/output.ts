// This module connects the output of a command to the standard streams or a pager, and flushes it.

import { terminalColumns } from '../../../platform/streams/terminal-size.js'
import { argToBytes } from '../../command.js'
import { formatPlainNotice, formatTerminalNotice, type Notice } from '../../output/notice.js'
import { noPaint, type Paint, renderSpans, type StyledText } from '../../output/text/colors.js'
import { escapeForTerminal } from '../../output/text/display-text.js'
import { isTsctl } from '../streams/appearance.js'
import type { Io, OutputState } from '../streams/io.js'
import { createOutputWriter, type OutputWriter } from '../streams/output-writer.js'
import { interruptSignal } from './signals.js'

/**
 * The maximum number of bytes that are buffered for standard error if its reader stalls. Further
 * messages are dropped, so that a server keeps running.
 */
const stderrBufferBytesMax = 1024 * 1024

/** How long an interrupted process waits for a stalled reader to accept the remaining output. */
export const flushTimeoutMs = 1000

export function writeRawStderr({ stderr }: Io, text: string): void {
  if ((stderr.writableLength ?? 0) < stderrBufferBytesMax) stderr.write(argToBytes(text))
}

export function createOutput(io: Io): OutputState {
  const write = (text: string): void => {
    output.beforeWrite?.('stderr')
    writeRawStderr(io, text)
  }
  // Messages repeat keys, names and servers' errors, which must not control the terminal.
  const writeStyledStderr = (spans: StyledText, paint: Paint): void =>
    write(renderSpans(spans, paint, io.stderr.isTTY ? escapeForTerminal : undefined))
  const writeStderr = (text: string): void => writeStyledStderr([text], noPaint)
  const notify = (notice: Notice): void => {
    const isLabeled = io.stderr.isTTY === true && isTsctl(io)
    if (isLabeled) write(formatTerminalNotice(notice, terminalColumns(io.stderr)))
    else writeStderr(formatPlainNotice(notice))
  }
  let writer: OutputWriter | undefined
  const output: OutputState = {
    // Standard output is opened lazily, because the kind of stream depends on the command.
    get writer() {
      writer ??= openStdoutWriter(io, output)
      return writer
    },
    set writer(replacement) {
      writer = replacement
    },
    writeStderr,
    writeStyledStderr,
    notify,
    isDebug: false,
  }
  return output
}

export const openStdoutWriter = (
  io: Io,
  output: OutputState,
  { outlastsReader = false } = {},
): OutputWriter =>
  createOutputWriter(io.stdout, {
    outlastsReader,
    beforeWrite: () => output.beforeWrite?.('stdout'),
  })

/** Sends the output through a pager, if it goes to a terminal. */
export async function pageOutput(io: Io, output: OutputState): Promise<void> {
  if (io.stdout.isTTY) (await import('./pager.js')).startPager(io, output)
}

export async function flushOutput({ clock }: Io, { writer, isPaged }: OutputState): Promise<void> {
  // The timeout never applies to a pager, which runs until the user closes it.
  if (interruptSignal === undefined || isPaged) return writer.flush()
  const timeout = new Promise<void>((resolve) => clock.after(flushTimeoutMs, resolve).hold?.())
  await Promise.race([writer.flush(), timeout])
}
