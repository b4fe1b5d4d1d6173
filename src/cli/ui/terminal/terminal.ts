// `Terminal` controls the terminal while the terminal UI runs, and writes only the parts of a frame
// that have changed. It restores the terminal's original mode on exit, for an editor, and for
// Ctrl-Z.
import { disableInputReports, enableInputReports } from './input-decoder.js'
import type { Frame, LineSegment } from './view.js'

/** The part of standard input that the terminal UI uses. */
export type KeyboardStream = Pick<
  NodeJS.ReadableStream,
  'on' | 'once' | 'off' | 'pause' | 'resume'
> & {
  setRawMode?(isRaw: boolean): unknown
}

const [enterAlternateScreen, leaveAlternateScreen] = [
  '\x1b[?1049h\x1b[?25l',
  '\x1b[?25h\x1b[?1049l',
]

export class Terminal {
  readonly #keyboard: KeyboardStream
  readonly #write: (text: string) => void
  /** The segments currently displayed on each line. The content of a missing line is unknown. */
  #displayedLines: readonly (readonly LineSegment[])[] = []

  #isAcquired = false

  constructor(keyboard: KeyboardStream, write: (text: string) => void) {
    this.#keyboard = keyboard
    this.#write = write
  }

  /**
   * Takes over the terminal: enables raw mode and mouse and paste reports, and switches to the
   * alternate screen.
   */
  acquire(): void {
    this.#isAcquired = true
    this.#keyboard.setRawMode?.(true)
    this.#keyboard.resume()
    this.#write(enterAlternateScreen + enableInputReports)
    this.clear()
  }

  /**
   * Restores the terminal. A second call does nothing, because leaving the alternate screen again
   * would move the cursor back to its saved position.
   */
  release(): void {
    if (!this.#isAcquired) return
    this.#isAcquired = false
    this.#write(disableInputReports + leaveAlternateScreen)
    this.#keyboard.setRawMode?.(false)
    this.#keyboard.pause()
  }

  /** Clears the screen, so that the next `draw()` writes everything. */
  clear(): void {
    this.#displayedLines = []
    this.#write('\x1b[2J')
  }

  draw({ lines, caret }: Frame): void {
    const text = lines
      .map((line, row) => drawChangedSegments(line, this.#displayedLines[row], row))
      .join('')
    this.#displayedLines = lines
    const cursor =
      caret === undefined ? '\x1b[?25l' : `${moveCursorTo(caret.row, caret.column)}\x1b[?25h`
    if (text !== '' || caret !== undefined) this.#write(text + cursor)
  }

  /** Copies text to the terminal's clipboard with OSC 52, which also works over SSH. */
  copy(text: string): void {
    this.#write(`\x1b]52;c;${Buffer.from(text).toString('base64')}\x07`)
  }
}

const moveCursorTo = (row: number, column: number): string => `\x1b[${row + 1};${column + 1}H`

function drawChangedSegments(
  line: readonly LineSegment[],
  displayed: readonly LineSegment[] | undefined,
  row: number,
) {
  const writes = line.map((segment, index) => {
    const { column, columns, text } = segment
    const previous = displayed?.[index]
    const isSame =
      previous?.column === column && previous.columns === columns && previous.text === text
    // Erase the segment first, so that a shorter text needs no padding.
    return isSame ? '' : `${moveCursorTo(row, column)}\x1b[${columns}X${text}`
  })
  return writes.join('')
}
