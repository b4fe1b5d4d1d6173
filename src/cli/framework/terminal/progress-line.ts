// This module shows progress as a single line on standard error that is redrawn periodically.
//
// Drawing never blocks the command. A frame is skipped if the terminal has not yet accepted the
// previous one, as after Ctrl-S or on a stalled ssh connection. Nothing is drawn on a terminal that
// reports no width, as with `ssh -tt` under cron.
//
// The spinner library ora draws and erases the line. ora's `start()` is not used, because it
// replaces `process.stdout.write` and runs a timer that ignores the injected clock.
import { humanSize } from '../../output/numbers.js'
import type { CommandContext } from '../command.js'

export type ProgressDeps = Pick<CommandContext, 'stderr' | 'clock'>

const frameMs = 80

/**
 * The minimum terminal width for drawing the line. On a narrower terminal, the line would be
 * unreadable.
 */
const columnsMin = 20

/**
 * The escape sequences that turn line wrapping off and on. With wrapping off, long text is cut at
 * the edge of the terminal instead of taking a second line.
 */
const [wrapOff, wrapOn] = ['\x1b[?7l', '\x1b[?7h']
const [lineStart, clearToEnd] = ['\r', '\x1b[K']

/** The part of a tty.WriteStream that ora draws on. It collects a frame for a single write. */
class FrameBuffer {
  readonly isTTY = true
  /** With wrapping off, a frame takes one line however long it is. */
  readonly columns = Number.POSITIVE_INFINITY
  #text = ''

  write(text: string): boolean {
    this.#text += text
    return true
  }

  cursorTo(): boolean {
    return this.write(lineStart)
  }

  clearLine(): boolean {
    return this.write(clearToEnd)
  }

  flush(): string {
    const text = this.#text
    this.#text = ''
    return text
  }
}

/**
 * Shows a spinner with the current result of `text` until `stop()` is called. Writes nothing if
 * standard error is not a terminal.
 */
export async function startProgressLine({ stderr, clock }: ProgressDeps, text: () => string) {
  if (!stderr.isTTY) return { stop() {} }
  const { default: ora } = await import('ora')
  const buffer = new FrameBuffer()
  // ora's type requires a full stream, but ora uses only the members that FrameBuffer has.
  const stream = buffer as Partial<NodeJS.WriteStream> as NodeJS.WriteStream
  // `isEnabled` overrides ora's own terminal detection, because `stderr.isTTY` was already checked.
  const spinner = ora({ stream, isEnabled: true, discardStdin: false, hideCursor: false })
  let isFrameWritten = true
  let isShown = false
  const draw = (): void => {
    if (!isFrameWritten || !((stderr.columns ?? 0) >= columnsMin)) return
    isFrameWritten = false
    isShown = true
    spinner.text = text().replace(/\p{C}/gu, '?')
    spinner.render()
    stderr.write(`${wrapOff}${buffer.flush()}${wrapOn}`, () => {
      isFrameWritten = true
    })
  }
  draw()
  const frameTimer = clock.every(frameMs, draw)
  return {
    stop() {
      frameTimer.cancel()
      spinner.stop()
      if (isShown) stderr.write(buffer.flush())
    },
  }
}

const barWidthColumns = 30

/** Shows a progress bar such as `[==============> ] 29/60 s`. */
export async function startProgressBar(
  ctx: ProgressDeps,
  { total, unit }: { total: number; unit: string },
): Promise<{ advance(count?: number): void; stop(): void }> {
  let done = 0
  const line = await startProgressLine(ctx, () => formatProgressBar(done, total, unit))
  return {
    advance(count = 1) {
      done = Math.min(done + count, total)
    },
    stop: () => line.stop(),
  }
}

export function formatProgressBar(done: number, total: number, unit: string): string {
  const filled = Math.floor((done / total) * barWidthColumns)
  const head = filled < barWidthColumns ? '>' : ''
  const bar = `${'='.repeat(filled)}${head}`.padEnd(barWidthColumns)
  return `[${bar}] ${done}/${total} ${unit}`
}

interface ByteProgress {
  doneBytes: number
  totalBytes: number
}

/**
 * Runs `task` while showing a spinner. The task may call `report` with its progress at any rate.
 */
export async function withSpinner<T>(
  ctx: ProgressDeps,
  title: string,
  task: (report: (progress: ByteProgress) => void) => Promise<T>,
): Promise<T> {
  const startedAt = ctx.clock.now()
  let latestProgress: ByteProgress | undefined
  const line = await startProgressLine(ctx, () => {
    if (latestProgress === undefined) return title
    return `${title}: ${formatByteProgress(latestProgress, ctx.clock.now() - startedAt)}`
  })
  try {
    return await task((progress) => {
      latestProgress = progress
    })
  } finally {
    line.stop()
  }
}

/** Formats progress such as `12 MB of 1.1 GB, 96 MB/s, 11 s left`. */
export function formatByteProgress(
  { doneBytes, totalBytes }: ByteProgress,
  elapsedMs: number,
): string {
  const size = `${humanSize(doneBytes)} of ${humanSize(totalBytes)}`
  if (elapsedMs <= 0 || doneBytes === 0) return size
  const bytesPerSecond = Math.round((doneBytes / elapsedMs) * 1000)
  const remainingBytes = Math.max(totalBytes - doneBytes, 0)
  const secondsLeft = Math.ceil(remainingBytes / Math.max(bytesPerSecond, 1))
  return `${size}, ${humanSize(bytesPerSecond)}/s, ${secondsLeft} s left`
}
