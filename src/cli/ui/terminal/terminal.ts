// terminal.ts: the terminal while a screen is on it. It is always given back as it was: at the end,
// for an editor, for Ctrl-Z. Only what has changed is written.
import { reportsOff, reportsOn } from './keyboard.js'
import type { Drawing, Piece } from './view.js'

/** What a screen needs of standard input. */
export type Keyboard = Pick<NodeJS.ReadableStream, 'on' | 'once' | 'off' | 'pause' | 'resume'> & {
  setRawMode?(isRaw: boolean): unknown
}

const [screenOn, screenOff] = ['\x1b[?1049h\x1b[?25l', '\x1b[?25h\x1b[?1049l']

export class Terminal {
  readonly #keyboard: Keyboard
  readonly #write: (text: string) => void
  /** What stands on each line; undefined: nobody knows. */
  #shown: readonly (readonly Piece[])[] = []

  #isTaken = false

  constructor(keyboard: Keyboard, write: (text: string) => void) {
    this.#keyboard = keyboard
    this.#write = write
  }

  take(): void {
    this.#isTaken = true
    this.#keyboard.setRawMode?.(true)
    this.#keyboard.resume()
    this.#write(screenOn + reportsOn)
    this.forget()
  }

  /** Once: the second time the cursor would go back to where it was then. */
  giveBack(): void {
    if (!this.#isTaken) return
    this.#isTaken = false
    this.#write(reportsOff + screenOff)
    this.#keyboard.setRawMode?.(false)
    this.#keyboard.pause()
  }

  /** Everything is drawn anew. */
  forget(): void {
    this.#shown = []
    this.#write('\x1b[2J')
  }

  draw({ lines, caret }: Drawing): void {
    const text = lines.map((line, row) => changedPieces(line, this.#shown[row], row)).join('')
    this.#shown = lines
    const cursor = caret === undefined ? '\x1b[?25l' : `${place(caret.row, caret.column)}\x1b[?25h`
    if (text !== '' || caret !== undefined) this.#write(text + cursor)
  }

  /** OSC 52: the clipboard of the terminal, over ssh, too. */
  copy(text: string): void {
    this.#write(`\x1b]52;c;${Buffer.from(text).toString('base64')}\x07`)
  }
}

const place = (row: number, column: number): string => `\x1b[${row + 1};${column + 1}H`

function changedPieces(line: readonly Piece[], shown: readonly Piece[] | undefined, row: number) {
  const pieces = line.map((piece, at) => {
    const { column, columns, text } = piece
    const old = shown?.[at]
    const isSame = old?.column === column && old.columns === columns && old.text === text
    // Erased first, so that a short text needs no blanks behind it.
    return isSame ? '' : `${place(row, column)}\x1b[${columns}X${text}`
  })
  return pieces.join('')
}
