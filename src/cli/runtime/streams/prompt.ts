// This module prompts for a password or a confirmation and reads one line from standard input. The
// caller's `write` decides where the prompt goes. A terminal does not echo the password. SIGINT,
// SIGTERM and Ctrl-C restore the terminal and end the command, with exit code 255 at a password
// prompt (as in etcdctl) and 5 at a confirmation.

import {
  convertMarkedText,
  findPasswordWarning,
  utf16EncodingOf,
} from '../../../data/documents/file-text.js'
import { ExitCode } from '../../../platform/process/exit-codes.js'
import { bytesToArg } from '../../command-line/arguments/argument.js'
import { CommandExit } from '../../errors.js'

export interface PromptDeps {
  readonly stdin: NodeJS.ReadableStream & {
    readonly isTTY?: boolean
    readonly readableEnded?: boolean
    setRawMode?(isRaw: boolean): unknown
  }
  write(text: string): Promise<void>
  /** Catches SIGINT and SIGTERM until the returned function is called. */
  onInterrupt(callback: () => void): () => void
}

/** The maximum length of a line, so that a stream without newlines cannot exhaust memory. */
const lineBytesMax = 64 * 1024

/** Reads one line without echo and trims it. Without `prompt`, nothing is written. */
export async function promptPassword(
  prompt: string | undefined,
  { stdin, write, onInterrupt, warn }: PromptDeps & { warn?(text: string): void },
): Promise<string> {
  const setRaw = (isRaw: boolean): void => {
    if (stdin.isTTY) stdin.setRawMode?.(isRaw)
  }
  setRaw(true) // disable echo before the prompt appears
  if (prompt !== undefined) await write(prompt)
  const interrupted = new AbortController()
  const stopCatching = onInterrupt(() => interrupted.abort())
  try {
    const password = await readLine(stdin, interrupted.signal)
    if (prompt !== undefined) await write('\n')
    const warning = findPasswordWarning(password)
    if (warning !== undefined) warn?.(warning)
    return password.trim()
  } catch (error) {
    // Start a new line for the shell's prompt.
    if (stdin.isTTY && prompt !== undefined) await write('\n')
    throw error
  } finally {
    stopCatching()
    setRaw(false) // restore echo for the shell
  }
}

/** Prompts for confirmation, with echo. Any reply other than "y" or "yes" means no. */
export async function promptYesNo(
  question: string,
  { stdin, write, onInterrupt }: PromptDeps,
): Promise<boolean> {
  await write(`${question} [y/N] `)
  const interrupted = new AbortController()
  const stopCatching = onInterrupt(() => interrupted.abort())
  try {
    return /^y(es)?$/i.test((await readLine(stdin, interrupted.signal)).trim())
  } catch (error) {
    await write('\n')
    throw interrupted.signal.aborted ? new CommandExit(ExitCode.interrupted) : error
  } finally {
    stopCatching()
  }
}

/** The byte-order mark of each stream in UTF-16. Only the first of its lines starts with it. */
const utf16Marks = new WeakMap<PromptDeps['stdin'], readonly number[]>()

/**
 * Reads one line byte by byte, so that the following input stays in the stream for the next reader.
 */
function readLine(stdin: PromptDeps['stdin'], interrupted: AbortSignal): Promise<string> {
  const line = [...(utf16Marks.get(stdin) ?? [])]
  return new Promise((resolve, reject) => {
    const settle = (complete: () => void): void => {
      stdin.off('readable', onReadable)
      stdin.off('end', onEnd)
      stdin.off('error', onError)
      interrupted.removeEventListener('abort', onInterrupt)
      // Only a pause after the listener has gone stops the reads, which would otherwise take the
      // input of a child command. The stream notices the removal in the next tick.
      process.nextTick(() => {
        stdin.pause()
        complete()
      })
    }
    const finishLine = (): void =>
      settle(() => resolve(bytesToArg(convertMarkedText(Buffer.from(line)))))
    const onEnd = finishLine
    const onError = (error: Error): void => settle(() => reject(error))
    const onInterrupt = (): void => settle(() => reject(new CommandExit(interruptedExitCode)))
    const onReadable = (): void => {
      for (let chunk = stdin.read(1); chunk !== null; chunk = stdin.read(1)) {
        const byte = Buffer.from(chunk)[0] ?? 0
        const isUtf16 = utf16Marks.has(stdin)
        const action = isUtf16 ? 'text' : classifyByte(byte, stdin.isTTY === true)
        const isFull = line.length >= lineBytesMax
        if (action === 'interrupt' || action === 'end' || isFull) {
          if (action === 'interrupt') onInterrupt()
          else finishLine()
          return
        }
        if (action === 'erase') line.pop()
        else line.push(byte)
        if (line.length === 2 && !stdin.isTTY && utf16EncodingOf(Buffer.from(line)) !== undefined)
          utf16Marks.set(stdin, [...line])
        if (isUtf16 && endsWithUtf16Newline(line)) {
          line.length -= 2
          finishLine()
          return
        }
      }
    }
    // A stream that ended during an earlier prompt does not emit 'end' again.
    if (stdin.readableEnded) {
      resolve('')
      return
    }
    stdin.on('readable', onReadable)
    stdin.on('end', onEnd)
    stdin.on('error', onError)
    interrupted.addEventListener('abort', onInterrupt)
    // If an earlier reader still listens, as in `txn`, a new listener does not resume a terminal.
    onReadable()
  })
}

/** `line` starts with a byte-order mark. The byte 0x0a is also a half of other characters. */
function endsWithUtf16Newline(line: readonly number[]): boolean {
  if (line.length % 2 !== 0) return false
  const lastUnit = Buffer.from([...line.slice(0, 2), ...line.slice(-2)])
  return convertMarkedText(lastUnit).toString() === '\n'
}

/** etcdctl's exit code for an interrupted password prompt. */
const interruptedExitCode = 255

type KeyAction = 'interrupt' | 'end' | 'erase' | 'text'

/**
 * Classifies an input byte. In raw mode, the terminal passes on control keys instead of handling
 * them.
 */
function classifyByte(byte: number, isTerminal: boolean): KeyAction {
  if (byte === 0x0a) return 'end'
  return (isTerminal ? controlKeys.get(byte) : undefined) ?? 'text'
}

/**
 * The actions of Ctrl-C (0x03), Ctrl-D (0x04), Enter (0x0d), Backspace (0x08) and Delete (0x7f).
 */
const controlKeys: ReadonlyMap<number, KeyAction> = new Map([
  [0x03, 'interrupt'],
  [0x04, 'end'],
  [0x0d, 'end'],
  [0x08, 'erase'],
  [0x7f, 'erase'],
])
