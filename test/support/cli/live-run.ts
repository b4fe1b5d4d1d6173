// This helper runs a long-lived command in this process on a real connection. While the command
// runs, a test can send it input, wait for its output and interrupt it.
import { PassThrough, Writable } from 'node:stream'
import { main } from '../../../src/cli/main.js'
import type { Io } from '../../../src/cli/runtime/streams/io.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { systemRandom } from '../../../src/platform/random.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { longTimeoutEnv } from './run.js'

export interface LiveRun {
  type(text: string): void
  /** Closes standard input. */
  endInput(): void
  /**
   * Resolves when the standard output and standard error received so far, concatenated, match
   * `pattern`.
   */
  waitForOutput(pattern: RegExp): Promise<void>
  /** Delivers SIGINT (Ctrl-C) or the given signal. */
  interrupt(signal?: NodeJS.Signals): void
  /** Resolves to the exit code when the command has finished. */
  readonly code: Promise<number>
  stdout(): string
  stderr(): string
  /** Returns standard output and standard error, interleaved in the order of writing. */
  shown(): string
}

interface LiveRunOptions {
  /** Makes standard error behave as an interactive terminal. */
  readonly isTerminal?: boolean
  /** Makes standard output a terminal. */
  readonly hasScreen?: boolean
  /** Makes standard input a terminal. */
  readonly hasKeyboard?: boolean
  /** The width of the terminals. The default is 80. */
  readonly columns?: number
  readonly clock?: Clock
  readonly connect?: Io['connect']
  readonly program?: Io['program']
}

/** Starts the command. */
export function liveRun(
  argv: readonly string[],
  env: Record<string, string> = {},
  {
    isTerminal,
    hasScreen,
    hasKeyboard,
    columns = 80,
    clock = systemClock,
    connect,
    program = 'tsctl',
  }: LiveRunOptions = {},
): LiveRun {
  const output = { stdout: '', stderr: '' }
  const chunks: Buffer[] = []
  const waiters = new Set<() => void>()
  const stdin = Object.assign(new PassThrough(), hasKeyboard && { isTTY: true })
  const signalListeners = new Set<(signal: NodeJS.Signals) => void>()
  const sink = (name: 'stdout' | 'stderr'): Writable =>
    new Writable({
      write(chunk: Buffer, _encoding, done) {
        output[name] += chunk.toString('latin1')
        chunks.push(Buffer.from(chunk))
        for (const wake of waiters) wake()
        done()
      },
    })
  const code = main(argv, {
    stdin,
    stdout: hasScreen ? asTerminal(sink('stdout'), columns) : sink('stdout'),
    stderr: isTerminal ? asTerminal(sink('stderr'), columns) : sink('stderr'),
    env: { ...longTimeoutEnv, ...env },
    program,
    clock,
    random: systemRandom,
    files: systemFiles,
    ...(connect !== undefined && { connect }),
    onInterrupt(callback) {
      signalListeners.add(callback)
      return () => signalListeners.delete(callback)
    },
    stayAwake: () => () => {},
  })
  return {
    type: (text) => void stdin.write(text),
    endInput: () => void stdin.end(),
    async waitForOutput(pattern) {
      const ended = code.then((status) => {
        if (pattern.test(output.stdout + output.stderr)) return
        throw new Error(`ended with ${status}: ${output.stdout}${output.stderr}`)
      })
      const matched = new Promise<void>((resolve) => {
        const check = (): void => {
          if (!pattern.test(output.stdout + output.stderr)) return
          waiters.delete(check)
          resolve()
        }
        waiters.add(check)
        check()
      })
      await Promise.race([matched, ended])
    },
    interrupt(signal = 'SIGINT') {
      for (const listener of [...signalListeners]) listener(signal)
    },
    code,
    stdout: () => output.stdout,
    stderr: () => output.stderr,
    shown: () => Buffer.concat(chunks).toString(),
  }
}

/**
 * Adds the TTY members that a spinner needs. Cursor movements do nothing, so tests can read
 * everything that was written.
 */
function asTerminal(stream: Writable, columns: number): Writable & { isTTY: boolean } {
  const noop = (): boolean => true
  const moves = { cursorTo: noop, moveCursor: noop, clearLine: noop }
  return Object.assign(stream, { isTTY: true, columns, ...moves })
}
