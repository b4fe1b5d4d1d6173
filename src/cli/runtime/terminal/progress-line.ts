// This module shows progress as a single line on standard error that is redrawn periodically.
//
// The line appears only after `showDelayMs`, so that it does not flash in a short run. Where the
// total is known, it has a bar and the remaining time:
//
//     ⠹ Saving a snapshot [=======>            ] 412 MB of 1.1 GB, 8 s left
//
// Drawing never blocks the command. A frame is skipped if the terminal has not yet accepted the
// previous one, as after Ctrl-S or on a stalled ssh connection. Nothing is drawn on a terminal that
// reports no width, as with `ssh -tt` under cron.
//
// The spinner library ora draws and erases the line. ora's `start()` is not used, because it
// replaces `process.stdout.write` and runs a timer that ignores the injected clock.

import { terminalColumns } from '../../../platform/streams/terminal-size.js'
import type { CommandContext } from '../../command.js'
import { humanSize } from '../../output/text/numbers.js'

export interface ProgressDeps extends Pick<CommandContext, 'clock'> {
  readonly program?: CommandContext['program']
  readonly stderr: Pick<CommandContext['stderr'], 'isTTY' | 'columns'> & {
    write(text: string, onWritten?: () => void): unknown
  }
}

/** Scripts read the output of `etcdctl` from a terminal too, as with `kubectl exec -it`. */
const canDraw = ({ stderr, program = 'tsctl' }: ProgressDeps): boolean =>
  stderr.isTTY === true && program === 'tsctl'

const frameMs = 80

/** Work that ends sooner than this shows no progress. */
export const showDelayMs = 500

/**
 * The minimum terminal width for drawing the line. On a narrower terminal, the line would be
 * unreadable.
 */
const columnsMin = 20

/** The width of the spinner and the space after it. */
const spinnerColumns = 2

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

/** The running lines of each terminal. They share one row, so only the newest is drawn. */
const spinnersByStream = new WeakMap<object, Set<object>>()

/**
 * Shows a spinner with the current result of `text` until `stop()` is called. Writes nothing if
 * standard error is not a terminal. `text` receives the number of columns that it may fill.
 */
export async function startProgressLine(deps: ProgressDeps, text: (columns: number) => string) {
  if (!canDraw(deps)) return { stop() {} }
  const { stderr, clock } = deps
  const { default: ora } = await import('ora')
  const buffer = new FrameBuffer()
  // ora's type requires a full stream, but ora uses only the members that FrameBuffer has.
  const stream = buffer as Partial<NodeJS.WriteStream> as NodeJS.WriteStream
  // `isEnabled` overrides ora's own terminal detection, because `stderr.isTTY` was already checked.
  // The spinner has no color, because ora would decide that by its own rules.
  const spinner = ora({
    stream,
    isEnabled: true,
    color: false,
    discardStdin: false,
    hideCursor: false,
  })
  const spinners = spinnersByStream.get(stderr) ?? new Set()
  spinnersByStream.set(stderr, spinners.add(spinner))
  let isFrameWritten = true
  let isShown = false
  const showAtMs = clock.now() + showDelayMs
  const draw = (): void => {
    const columns = terminalColumns(stderr) ?? 0
    if (!isFrameWritten || columns < columnsMin || clock.now() < showAtMs) return
    if ([...spinners].at(-1) !== spinner) return
    isFrameWritten = false
    isShown = true
    spinner.text = text(columns - spinnerColumns).replace(/\p{C}/gu, '?')
    spinner.render()
    stderr.write(`${wrapOff}${buffer.flush()}${wrapOn}`, () => {
      isFrameWritten = true
    })
  }
  const frameTimer = clock.every(frameMs, draw)
  return {
    stop() {
      frameTimer.cancel()
      spinners.delete(spinner)
      spinner.stop()
      if (isShown) stderr.write(buffer.flush())
    },
  }
}

export interface Progress {
  /** What is being done. It is left out on a narrow terminal. */
  readonly title?: string | undefined
  readonly done: number
  /** Without a total, only the title is shown. */
  readonly total: number | undefined
  readonly unit: 'bytes' | 'keys' | 's'
}

export interface ProgressBar {
  advance(count?: number): void
  /** Replaces the amounts, for work whose total becomes known after it has started. */
  update(amounts: Pick<Progress, 'done' | 'total'>): void
  stop(): void
}

/** Shows a progress bar until `stop()` is called. Progress may be reported at any rate. */
export async function startProgressBar(
  ctx: ProgressDeps,
  initial: Omit<Progress, 'done'>,
): Promise<ProgressBar> {
  const progress = { ...initial, done: 0 }
  const startMs = ctx.clock.now()
  const line = await startProgressLine(ctx, (columns) =>
    formatProgress(progress, { elapsedMs: ctx.clock.now() - startMs, columns }),
  )
  return {
    advance(count = 1) {
      progress.done += count
    },
    update: (amounts) => void Object.assign(progress, amounts),
    stop: () => line.stop(),
  }
}

/** Runs `task` while showing a spinner, which gets a bar once the task calls `report`. */
export async function withSpinner<T>(
  ctx: ProgressDeps,
  title: string,
  task: (report: (progress: { doneBytes: number; totalBytes: number }) => void) => Promise<T>,
): Promise<T> {
  const bar = await startProgressBar(ctx, { title, total: undefined, unit: 'bytes' })
  try {
    return await task(({ doneBytes, totalBytes }) =>
      bar.update({ done: doneBytes, total: totalBytes }),
    )
  } finally {
    bar.stop()
  }
}

/**
 * Returns the deps for a command that writes its data to standard output while it shows progress.
 * They draw nothing unless that output is a file, because the reader of a pipe, such as `grep` or
 * `less`, may print to the same terminal.
 */
export async function besideOutput(
  ctx: ProgressDeps & Pick<CommandContext, 'out' | 'files'>,
): Promise<ProgressDeps> {
  const mayDraw = canDraw(ctx) && !ctx.out.isTerminal
  const stats = mayDraw ? await ctx.files.stat('/dev/stdout').catch(() => undefined) : undefined
  return stats?.isFile ? ctx : withoutProgress(ctx)
}

/** Returns `print` for use while progress is shown. The next frame appears below its text. */
export const aboveProgress =
  (deps: ProgressDeps, print: (text: string) => void) =>
  (text: string): void => {
    if (canDraw(deps)) deps.stderr.write(`${lineStart}${clearToEnd}`)
    print(text)
  }

/** Returns deps with which nothing is drawn. */
export const withoutProgress = ({ clock }: ProgressDeps): ProgressDeps => ({
  clock,
  stderr: { isTTY: false, write: () => true },
})

const barColumns = 20

/** Before this time, the cost of starting would distort the remaining time. */
const estimateDelayMs = 1500

/** Formats a frame. If it is wider than `columns`, the title is left out, and then the bar. */
export function formatProgress(
  { title = '', done: reported, total, unit }: Progress,
  { elapsedMs, columns }: { elapsedMs: number; columns: number },
): string {
  if (total === undefined || total === 0) return title
  const done = Math.min(reported, total)
  const filled = Math.floor((done / total) * barColumns)
  const bar = `[${`${'='.repeat(filled)}>`.slice(0, barColumns).padEnd(barColumns)}]`
  const amounts =
    unit === 'bytes' ? `${humanSize(done)} of ${humanSize(total)}` : `${done} of ${total} ${unit}`
  const canEstimate = unit !== 's' && elapsedMs >= estimateDelayMs && done > 0 && done < total
  const remainingMs = (elapsedMs * (total - done)) / done
  const figures = canEstimate ? `${amounts}, ${formatRemainingTime(remainingMs)} left` : amounts
  const frames = [`${title} ${bar} ${figures}`.trimStart(), `${bar} ${figures}`]
  return frames.find((frame) => frame.length <= columns) ?? figures
}

/** Rounds up to whole minutes from 100 seconds on, because an estimate is no more exact. */
function formatRemainingTime(timeMs: number): string {
  const seconds = Math.ceil(timeMs / 1000)
  if (seconds < 100) return `${seconds} s`
  const minutes = Math.ceil(seconds / 60)
  return minutes < 60 ? `${minutes} min` : `${Math.floor(minutes / 60)} h ${minutes % 60} min`
}
