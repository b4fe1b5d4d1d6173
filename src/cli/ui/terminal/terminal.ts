// terminal.ts: the terminal while a screen is on it. It is always given back as it was: at the end,
// for an editor, for Ctrl-Z. Only what has changed is written.
import { disableInputReports, enableInputReports } from './input-decoder.js'
import type { Frame, LineSegment } from './view.js'

/** What a screen needs of standard input. */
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
  /** What stands on each line; undefined: nobody knows. */
  #displayedLines: readonly (readonly LineSegment[])[] = []

  #isAcquired = false

  constructor(keyboard: KeyboardStream, write: (text: string) => void) {
    this.#keyboard = keyboard
    this.#write = write
  }

  acquire(): void {
    this.#isAcquired = true
    this.#keyboard.setRawMode?.(true)
    this.#keyboard.resume()
    this.#write(enterAlternateScreen + enableInputReports)
    this.clear()
  }

  /** Once: the second time the cursor would go back to where it was then. */
  release(): void {
    if (!this.#isAcquired) return
    this.#isAcquired = false
    this.#write(disableInputReports + leaveAlternateScreen)
    this.#keyboard.setRawMode?.(false)
    this.#keyboard.pause()
  }

  /** Everything is drawn anew. */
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

  /** OSC 52: the clipboard of the terminal, over ssh, too. */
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
    // Erased first, so that a short text needs no blanks behind it.
    return isSame ? '' : `${moveCursorTo(row, column)}\x1b[${columns}X${text}`
  })
  return writes.join('')
}
