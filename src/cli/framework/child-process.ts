// child.ts: a command that is run for the user (`watch … -- command`, `lock NAME command`). It
// writes where we write, and reads nothing unless it is told to. How it ended is told in Go's
// words where etcdctl has the command, and else as a shell tells it.
import { type StdioOptions, spawn } from 'node:child_process'
import { fstatSync, type Stats } from 'node:fs'
import { constants } from 'node:os'
import { isatty } from 'node:tty'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import { type CommandContext, CommandError, type Interrupt } from './command.js'

export type ChildExit =
  | { kind: 'exit'; code: number }
  | { kind: 'signal'; signal: NodeJS.Signals }
  | { kind: 'unstarted'; reason: string }

export interface Child {
  readonly exited: Promise<ChildExit>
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
  const stdio: StdioOptions = [input, 'inherit', 'inherit', ...inheritedDescriptors()]
  const child = spawn(file, args, { env, shell, stdio })
  // A command need not read what it gets.
  child.stdin?.on('error', () => undefined)
  if (typeof stdin !== 'string') child.stdin?.end(stdin.text)
  const exited = new Promise<ChildExit>((resolve) => {
    child.on('error', (error) => {
      // A signal that could not be sent is an error of the child, too, and no end of it.
      if (child.pid === undefined)
        resolve({ kind: 'unstarted', reason: describeSpawnError(file, error) })
    })
    child.on('close', (code, signal) => {
      resolve(signal === null ? { kind: 'exit', code: code ?? 0 } : { kind: 'signal', signal })
    })
  })
  return { exited, kill: (signal) => void child.kill(signal) }
}

/** So many may be taken when Node has opened its own. */
const startupDescriptorsMax = 32

/**
 * What a shell has opened for us as `3>&1` or `9<file`: Node keeps it from children. Node's own are
 * of no type, or pipes with both ends here, and fill the gaps before we open anything. So does
 * executable.ts.
 */
function inheritedDescriptors(): (number | 'ignore')[] {
  const descriptorStats = Array.from({ length: startupDescriptorsMax }, (_, descriptor) => {
    try {
      return fstatSync(descriptor)
    } catch {
      return undefined
    }
  })
  return descriptorStats.slice(3, 10).map((stats, index) => {
    if (stats === undefined) return 'ignore'
    const isSame = (other: Stats | undefined) => other?.ino === stats.ino && other.dev === stats.dev
    const isPipe =
      stats.isFIFO() &&
      (descriptorStats.findIndex(isSame) < 3 || descriptorStats.filter(isSame).length === 1)
    const isInherited = isPipe || stats.isFile() || stats.isCharacterDevice() || stats.isSocket()
    return isInherited ? index + 3 : 'ignore'
  })
}

/**
 * Runs a command as if the user had started it: it has our input, gets our signals, and when it
 * fails we end as it ended.
 */
export async function runInForeground(
  ctx: Pick<CommandContext, 'onInterrupt' | 'stderr'>,
  command: readonly string[],
  env: CommandContext['env'],
): Promise<void> {
  const child = startChild(command, env, { stdin: 'inherit' })
  const stopForwarding = ctx.onInterrupt((signal) => forwardSignal(signal, child, ctx))
  const exit = await child.exited.finally(stopForwarding)
  if (exit.kind === 'exit' && exit.code === 0) return
  if (exit.kind === 'exit') throw new CommandError('', { exitCode: exit.code })
  if (exit.kind === 'signal') {
    throw new CommandError('', { exitCode: 128 + constants.signals[exit.signal] })
  }
  const isNotFound = exit.reason.includes('not found') || exit.reason.includes('no such file')
  const message = `cannot run ${command[0]}: ${exit.reason}`
  throw new CommandError(message, { exitCode: isNotFound ? 127 : 126 })
}

/**
 * A Ctrl-C at a terminal reaches the child by itself, being in our process group; handing it on
 * would make two of it, and to many programs the second one means "at once".
 */
export function forwardSignal(
  signal: Interrupt,
  child: Child,
  { stderr }: Pick<CommandContext, 'stderr'>,
): void {
  const isOnTerminal = stderr.isTTY === true || [0, 1, 2].some(isatty)
  if (signal !== 'SIGINT' || !isOnTerminal) child.kill(signal)
}

/** Undefined when it went well. */
export function describeChildFailure(exit: ChildExit): string | undefined {
  if (exit.kind === 'unstarted') return exit.reason
  if (exit.kind === 'signal') return `signal: ${goSignalNames[exit.signal] ?? exit.signal}`
  return exit.code === 0 ? undefined : `exit status ${exit.code}`
}

function describeSpawnError(file: string, { code, message }: NodeJS.ErrnoException): string {
  const isPath = file.includes('/')
  const reason = code === 'ENOENT' ? 'no such file or directory' : 'permission denied'
  if (code !== 'ENOENT' && code !== 'EACCES') return message
  if (isPath) return `fork/exec ${file}: ${reason}`
  return `exec: ${quoteGoString(file)}: executable file not found in $PATH`
}

const goSignalNames: Readonly<Record<string, string>> = {
  SIGABRT: 'aborted',
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGKILL: 'killed',
  SIGPIPE: 'broken pipe',
  SIGQUIT: 'quit',
  SIGSEGV: 'segmentation fault',
  SIGTERM: 'terminated',
}
