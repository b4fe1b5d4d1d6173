// child.ts: a command that is run for the user (`watch … -- command`, `lock NAME command`). It
// writes where we write, and reads nothing unless it is told to. How it ended is told in Go's
// words where etcdctl has the command, and else as a shell tells it.
import { type StdioOptions, spawn } from 'node:child_process'
import { fstatSync, type Stats } from 'node:fs'
import { constants } from 'node:os'
import { isatty } from 'node:tty'
import { quoted } from '../../protocol/etcd/quote.js'
import { type CommandContext, CommandError, type Interrupt } from './context.js'

export type Ending =
  | { kind: 'exit'; code: number }
  | { kind: 'signal'; signal: NodeJS.Signals }
  | { kind: 'unstarted'; reason: string }

export interface Child {
  readonly ending: Promise<Ending>
  /** Nothing happens when it has ended. */
  kill(signal: NodeJS.Signals): void
}

export interface ChildOptions {
  /** Nothing, ours, or this text. */
  stdin?: 'ignore' | 'inherit' | { text: Uint8Array }
  /** The first word is a line for the system's shell. */
  shell?: boolean
}

export function startChild(
  [file = '', ...args]: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  { stdin = 'ignore', shell = false }: ChildOptions = {},
): Child {
  const input = typeof stdin === 'string' ? stdin : 'pipe'
  const stdio: StdioOptions = [input, 'inherit', 'inherit', ...otherDescriptors()]
  const child = spawn(file, args, { env, shell, stdio })
  // A command need not read what it gets.
  child.stdin?.on('error', () => undefined)
  if (typeof stdin !== 'string') child.stdin?.end(stdin.text)
  const ending = new Promise<Ending>((resolve) => {
    child.on('error', (error) => {
      // A signal that could not be sent is an error of the child, too, and no end of it.
      if (child.pid === undefined) resolve({ kind: 'unstarted', reason: startFailure(file, error) })
    })
    child.on('close', (code, signal) => {
      resolve(signal === null ? { kind: 'exit', code: code ?? 0 } : { kind: 'signal', signal })
    })
  })
  return { ending, kill: (signal) => void child.kill(signal) }
}

/** So many may be taken when Node has opened its own. */
const startDescriptorsMax = 32

/**
 * What a shell has opened for us as `3>&1` or `9<file`: Node keeps it from children. Node's own are
 * of no type, or pipes with both ends here, and fill the gaps before we open anything. So does
 * executable.ts.
 */
function otherDescriptors(): (number | 'ignore')[] {
  const open = Array.from({ length: startDescriptorsMax }, (_, descriptor) => {
    try {
      return fstatSync(descriptor)
    } catch {
      return undefined
    }
  })
  return open.slice(3, 10).map((one, index) => {
    if (one === undefined) return 'ignore'
    const isSame = (other: Stats | undefined) => other?.ino === one.ino && other.dev === one.dev
    const isPipe = one.isFIFO() && (open.findIndex(isSame) < 3 || open.filter(isSame).length === 1)
    const isGiven = isPipe || one.isFile() || one.isCharacterDevice() || one.isSocket()
    return isGiven ? index + 3 : 'ignore'
  })
}

/**
 * Runs a command as if the user had started it: it has our input, gets our signals, and when it
 * fails we end as it ended.
 */
export async function runToEnd(
  ctx: Pick<CommandContext, 'onInterrupt' | 'stderr'>,
  command: readonly string[],
  env: CommandContext['env'],
): Promise<void> {
  const child = startChild(command, env, { stdin: 'inherit' })
  const stopPassing = ctx.onInterrupt((signal) => passOn(signal, child, ctx))
  const ending = await child.ending.finally(stopPassing)
  if (ending.kind === 'exit' && ending.code === 0) return
  if (ending.kind === 'exit') throw new CommandError('', { exitCode: ending.code })
  if (ending.kind === 'signal') {
    throw new CommandError('', { exitCode: 128 + constants.signals[ending.signal] })
  }
  const isAbsent = ending.reason.includes('not found') || ending.reason.includes('no such file')
  const message = `cannot run ${command[0]}: ${ending.reason}`
  throw new CommandError(message, { exitCode: isAbsent ? 127 : 126 })
}

/**
 * A Ctrl-C at a terminal reaches the child by itself, being in our process group; handing it on
 * would make two of it, and to many programs the second one means "at once".
 */
export function passOn(
  signal: Interrupt,
  child: Child,
  { stderr }: Pick<CommandContext, 'stderr'>,
): void {
  const isOnTerminal = stderr.isTTY === true || [0, 1, 2].some(isatty)
  if (signal !== 'SIGINT' || !isOnTerminal) child.kill(signal)
}

/** Undefined when it went well. */
export function failureText(ending: Ending): string | undefined {
  if (ending.kind === 'unstarted') return ending.reason
  if (ending.kind === 'signal') return `signal: ${signalTexts[ending.signal] ?? ending.signal}`
  return ending.code === 0 ? undefined : `exit status ${ending.code}`
}

function startFailure(file: string, { code, message }: NodeJS.ErrnoException): string {
  const isPath = file.includes('/')
  const reason = code === 'ENOENT' ? 'no such file or directory' : 'permission denied'
  if (code !== 'ENOENT' && code !== 'EACCES') return message
  if (isPath) return `fork/exec ${file}: ${reason}`
  return `exec: ${quoted(file)}: executable file not found in $PATH`
}

const signalTexts: Readonly<Record<string, string>> = {
  SIGABRT: 'aborted',
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGKILL: 'killed',
  SIGPIPE: 'broken pipe',
  SIGQUIT: 'quit',
  SIGSEGV: 'segmentation fault',
  SIGTERM: 'terminated',
}
