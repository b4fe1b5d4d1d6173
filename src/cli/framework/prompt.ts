// prompt.ts: asks for a password. The prompt goes to standard output, where etcdctl puts it. On a
// terminal nothing of the answer is shown; elsewhere one line of standard input is the answer.
// SIGINT, SIGTERM and Ctrl-C give the terminal back and end the command: with code 255, as in
// etcdctl, where a password was asked for, else with 5.
import { bytesToArg } from './argument.js'
import { CommandError } from './command.js'

export interface PromptDeps {
  readonly stdin: NodeJS.ReadableStream & {
    readonly isTTY?: boolean
    readonly readableEnded?: boolean
    setRawMode?(isRaw: boolean): unknown
  }
  write(text: string): Promise<void>
  /** Catches SIGINT and SIGTERM until the answer is called. */
  onInterrupt(callback: () => void): () => void
}

/** Longest answer that is waited for, so that a stream without line feeds cannot fill memory. */
const lineBytesMax = 64 * 1024

export async function promptPassword(
  prompt: string | undefined,
  { stdin, write, onInterrupt }: PromptDeps,
): Promise<string> {
  const setRaw = (isRaw: boolean): void => {
    if (stdin.isTTY) stdin.setRawMode?.(isRaw)
  }
  setRaw(true) // before anybody can know that it is time to type
  if (prompt !== undefined) await write(prompt)
  const interrupted = new AbortController()
  const stopCatching = onInterrupt(() => interrupted.abort())
  try {
    const password = await readLine(stdin, interrupted.signal)
    if (prompt !== undefined) await write('\n')
    return password.trim()
  } catch (error) {
    // The shell's next prompt has a line of its own.
    if (stdin.isTTY && prompt !== undefined) await write('\n')
    throw error
  } finally {
    stopCatching()
    setRaw(false) // the shell must not get a silent terminal back
  }
}

/** Asks a question whose answer can be seen. Anything but y and yes is a no. */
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
    throw interrupted.signal.aborted ? new CommandError('', { exitCode: 5 }) : error
  } finally {
    stopCatching()
  }
}

/** One line, byte by byte, so that what follows it stays in the stream for the next reader. */
function readLine(stdin: PromptDeps['stdin'], interrupted: AbortSignal): Promise<string> {
  const line: number[] = []
  return new Promise((resolve, reject) => {
    const settle = (complete: () => void): void => {
      stdin.pause()
      stdin.off('readable', onReadable)
      stdin.off('end', onEnd)
      stdin.off('error', onError)
      interrupted.removeEventListener('abort', onInterrupt)
      complete()
    }
    const finishLine = (): void => settle(() => resolve(bytesToArg(Buffer.from(line))))
    const onEnd = finishLine
    const onError = (error: Error): void => settle(() => reject(error))
    const onInterrupt = (): void =>
      settle(() => reject(new CommandError('', { exitCode: interruptedExitCode })))
    const onReadable = (): void => {
      for (let chunk = stdin.read(1); chunk !== null; chunk = stdin.read(1)) {
        const byte = Buffer.from(chunk)[0] ?? 0
        const action = classifyByte(byte, stdin.isTTY === true)
        const isFull = line.length >= lineBytesMax
        if (action === 'interrupt' || action === 'end' || isFull) {
          if (action === 'interrupt') onInterrupt()
          else finishLine()
          return
        }
        if (action === 'erase') line.pop()
        else line.push(byte)
      }
    }
    // A stream that ended during an earlier question says so no more.
    if (stdin.readableEnded) {
      resolve('')
      return
    }
    stdin.on('readable', onReadable)
    stdin.on('end', onEnd)
    stdin.on('error', onError)
    interrupted.addEventListener('abort', onInterrupt)
  })
}

/** etcdctl's code for a question that was not answered. */
const interruptedExitCode = 255

type KeyAction = 'interrupt' | 'end' | 'erase' | 'text'

/** A raw terminal hands over the keys that it otherwise acts on itself. */
function classifyByte(byte: number, isTerminal: boolean): KeyAction {
  if (byte === 0x0a) return 'end'
  return (isTerminal ? controlKeys.get(byte) : undefined) ?? 'text'
}

const controlKeys: ReadonlyMap<number, KeyAction> = new Map([
  [0x03, 'interrupt'],
  [0x04, 'end'],
  [0x0d, 'end'],
  [0x08, 'erase'],
  [0x7f, 'erase'],
])
