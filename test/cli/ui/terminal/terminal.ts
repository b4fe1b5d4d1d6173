// This helper runs `tsctl browse` or `tsctl top` on an in-memory terminal. Tests send it keystrokes
// and read the screen as text.
import { PassThrough, Writable } from 'node:stream'
import { main } from '../../../../src/cli/main.js'
import { textWidth } from '../../../../src/cli/output/text/text-width.js'
import { systemFiles } from '../../../../src/platform/files/files.js'
import { systemRandom } from '../../../../src/platform/random.js'
import { type Clock, systemClock } from '../../../../src/platform/time/clock.js'
import { longTimeoutEnv } from '../../../support/cli/run.js'
import { eventually } from '../../../support/servers/cluster.js'

export interface Size {
  readonly columns: number
  readonly rows: number
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: terminal escape sequences contain them.
const terminalTokenPattern = /\x1b\[([?<]?[\d;]*)([A-Za-z])|\x1b\]52;c;([^\x07]*)\x07|([^\x1b]+)/gu

/** The widths of the characters seen so far. Measuring one that is not ASCII is slow. */
const widths = new Map<string, number>()

function widthOf(character: string): number {
  let width = widths.get(character)
  if (width === undefined) {
    width = textWidth(character)
    widths.set(character, width)
  }
  return width
}

/** A terminal emulator that supports only the escape sequences that the terminal UI uses. */
export class TerminalEmulator {
  #cells: string[][] = []
  #size: Size
  #row = 0
  #column = 0
  clipboard = ''
  /** The private modes that are enabled, such as `1049` for the alternate screen. */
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
    for (const [, values = '', command, clipboard, characters] of text.matchAll(
      terminalTokenPattern,
    )) {
      if (characters !== undefined) for (const character of characters) this.#put(character)
      else if (clipboard !== undefined) this.clipboard = Buffer.from(clipboard, 'base64').toString()
      else this.#executeCsi(command ?? '', values)
    }
  }

  text(): string {
    return this.#cells.map((row) => row.join('').trimEnd()).join('\n')
  }

  #put(character: string): void {
    const row = this.#cells[this.#row]
    const width = widthOf(character)
    if (row === undefined || this.#column + width > this.#size.columns) {
      throw new Error(`${JSON.stringify(character)} does not fit into line ${this.#row}`)
    }
    row[this.#column] = character
    for (let more = 1; more < width; more++) row[this.#column + more] = ''
    this.#column += width
  }

  #executeCsi(command: string, values: string): void {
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

export interface BrowseSession {
  /** Sends `text` one character at a time. `\r` is Enter and `\x1b` is Esc. */
  type(text: string): void
  /** Sends `text` in one chunk, as a terminal sends an escape sequence. */
  paste(text: string): void
  /** Resolves to the screen text once it matches `pattern`. */
  waitForScreen(pattern: RegExp): Promise<string>
  text(): string
  resize(size: Size): void
  readonly terminal: TerminalEmulator
  /**
   * Returns whether the terminal is in raw mode, which must be off when the shell takes over again.
   */
  isRaw(): boolean
  /**
   * Delivers SIGTERM. If the command has no signal handler yet, the signal is delivered as soon as
   * it installs one.
   */
  interrupt(): void
  /** Returns the text that was written outside of the alternate screen. */
  normalScreenText(): string
  /** Returns the number of bytes written to the terminal. */
  bytesWritten(): number
  /** Resolves to the exit code. */
  readonly ended: Promise<number>
}

interface TerminalOptions {
  readonly size: Size
  readonly env: Record<string, string>
  readonly clock?: Clock
}

export const browse = (args: readonly string[], options: TerminalOptions): BrowseSession =>
  runOnTerminal(['browse', ...args], options)

export function runOnTerminal(
  argv: readonly string[],
  { size, env, clock = systemClock }: TerminalOptions,
): BrowseSession {
  const terminal = new TerminalEmulator(size)
  let bytesWritten = 0
  let normalScreenText = ''
  let isRaw = false
  const keyboard = Object.assign(new PassThrough(), {
    isTTY: true,
    setRawMode: (mode: boolean) => (isRaw = mode),
  })
  const screen = new Writable({
    decodeStrings: false,
    write(chunk, _encoding, done) {
      const text = String(chunk)
      bytesWritten += Buffer.byteLength(text)
      // Text written outside of the alternate screen appears on the shell's normal screen.
      if (terminal.modes.has('1049') || text.includes('1049h')) terminal.write(text)
      else normalScreenText += text
      done()
    },
  })
  const stderr = Object.assign(screen, { isTTY: true, ...size })
  const stdout = Object.assign(new PassThrough(), { isTTY: true, ...size })
  stdout.resume()
  const callbacks = new Set<(signal: 'SIGTERM') => void>()
  let isSignalPending = false
  const ended = main(argv, {
    stdin: keyboard,
    stdout,
    stderr,
    env: { ...longTimeoutEnv, ...env },
    clock,
    random: systemRandom,
    files: systemFiles,
    onInterrupt(callback) {
      callbacks.add(callback)
      if (isSignalPending) queueMicrotask(() => callback('SIGTERM'))
      isSignalPending = false
      return () => callbacks.delete(callback)
    },
    stayAwake: () => () => undefined,
  })
  return {
    type(text) {
      for (const character of text) keyboard.write(character)
    },
    paste: (text) => void keyboard.write(text),
    async waitForScreen(pattern) {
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
      isSignalPending = callbacks.size === 0
      for (const callback of [...callbacks]) callback('SIGTERM')
    },
    bytesWritten: () => bytesWritten,
    normalScreenText: () => normalScreenText,
  }
}
