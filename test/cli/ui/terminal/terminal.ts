// terminal.ts: a terminal in memory, with `tsctl browse` on it: what is typed goes in, and the
// screen is there as text.
import { PassThrough, Writable } from 'node:stream'
import { main } from '../../../../src/cli/main.js'
import { textWidth } from '../../../../src/cli/output/text-width.js'
import { systemClock } from '../../../../src/platform/clock.js'
import { systemFiles } from '../../../../src/platform/files.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { eventually } from '../../../support/cluster.js'
import { patience } from '../../framework/run.js'

export interface Size {
  readonly columns: number
  readonly rows: number
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: this is what terminals are told by.
const commands = /\x1b\[([?<]?[\d;]*)([A-Za-z])|\x1b\]52;c;([^\x07]*)\x07|([^\x1b])/gu

/** As much of a terminal as the screen makes use of. */
export class TerminalText {
  #cells: string[][] = []
  #size: Size
  #row = 0
  #column = 0
  clipboard = ''
  /** Switches that are on: `1049`, the second screen. */
  readonly modes = new Set<string>()

  constructor(size: Size) {
    this.#size = size
    this.resize(size)
  }

  resize(size: Size): void {
    this.#size = size
    this.#cells = Array.from({ length: size.rows }, () => Array(size.columns).fill(' '))
  }

  write(text: string): void {
    for (const [, values = '', command, clipboard, character] of text.matchAll(commands)) {
      if (character !== undefined) this.#put(character)
      else if (clipboard !== undefined) this.clipboard = Buffer.from(clipboard, 'base64').toString()
      else this.#obey(command ?? '', values)
    }
  }

  text(): string {
    return this.#cells.map((row) => row.join('').trimEnd()).join('\n')
  }

  #put(character: string): void {
    const row = this.#cells[this.#row]
    const width = textWidth(character)
    if (row === undefined || this.#column + width > this.#size.columns) {
      throw new Error(`${JSON.stringify(character)} does not fit into line ${this.#row}`)
    }
    row[this.#column] = character
    for (let more = 1; more < width; more++) row[this.#column + more] = ''
    this.#column += width
  }

  #obey(command: string, values: string): void {
    if (command === 'h') this.modes.add(values.slice(1))
    else if (command === 'l') this.modes.delete(values.slice(1))
    else if (command === 'J') this.resize(this.#size)
    else if (command === 'X') {
      this.#cells[this.#row]?.fill(' ', this.#column, this.#column + Number(values))
    } else if (command === 'H') {
      const [row = 1, column = 1] = values.split(';').map(Number)
      this.#row = row - 1
      this.#column = column - 1
    } else if (command !== 'm') throw new Error(`unknown to this terminal: ${values}${command}`)
  }
}

export interface Browsing {
  /** Letters one by one; `\r` is Enter, `\x1b` Esc. */
  type(text: string): void
  /** In one piece, as a terminal sends what is no letter. */
  paste(text: string): void
  /** Resolves when the screen matches. */
  shows(pattern: RegExp): Promise<string>
  text(): string
  resize(size: Size): void
  readonly terminal: TerminalText
  /** Whether single keys are handed over, as a shell does not want them. */
  isRaw(): boolean
  /** As SIGTERM does; before the command catches signals, as soon as it does. */
  interrupt(): void
  /** What is on the terminal behind the screen. */
  said(): string
  /** Bytes that went out. */
  sent(): number
  /** The exit code. */
  readonly ended: Promise<number>
}

export function browse(
  words: readonly string[],
  { size, env }: { size: Size; env: Record<string, string> },
): Browsing {
  const terminal = new TerminalText(size)
  let sent = 0
  let said = ''
  let isRaw = false
  const keyboard = Object.assign(new PassThrough(), {
    isTTY: true,
    setRawMode: (wanted: boolean) => (isRaw = wanted),
  })
  const screen = new Writable({
    decodeStrings: false,
    write(piece, _encoding, done) {
      const text = String(piece)
      sent += Buffer.byteLength(text)
      // What is said when the screen is gone is on the shell's.
      if (terminal.modes.has('1049') || text.includes('1049h')) terminal.write(text)
      else said += text
      done()
    },
  })
  const stderr = Object.assign(screen, { isTTY: true, ...size })
  const stdout = Object.assign(new PassThrough(), { isTTY: true, ...size })
  stdout.resume()
  const callbacks = new Set<(signal: 'SIGTERM') => void>()
  let isSignalDue = false
  const ended = main(['browse', ...words], {
    stdin: keyboard,
    stdout,
    stderr,
    env: { ...patience, ...env },
    clock: systemClock,
    random: systemRandom,
    files: systemFiles,
    onInterrupt(callback) {
      callbacks.add(callback)
      if (isSignalDue) queueMicrotask(() => callback('SIGTERM'))
      isSignalDue = false
      return () => callbacks.delete(callback)
    },
    stayAwake: () => () => undefined,
  })
  return {
    type(text) {
      for (const character of text) keyboard.write(character)
    },
    paste: (text) => void keyboard.write(text),
    async shows(pattern) {
      const text = async () => (pattern.test(terminal.text()) ? terminal.text() : undefined)
      return eventually(String(pattern), text).catch(() => {
        throw new Error(`${pattern} never came. The screen:\n${terminal.text()}`)
      })
    },
    text: () => terminal.text(),
    resize(next) {
      terminal.resize(next)
      Object.assign(stderr, next).emit('resize')
    },
    terminal,
    ended,
    isRaw: () => isRaw,
    interrupt: () => {
      isSignalDue = callbacks.size === 0
      for (const callback of [...callbacks]) callback('SIGTERM')
    },
    sent: () => sent,
    said: () => said,
  }
}
