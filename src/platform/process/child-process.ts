// This module runs child processes, and reports how they end.
import type { ChildProcess } from 'node:child_process'
import { inheritance } from './inheritance.js'
import { spawn } from './spawn.js'

/** How a child process ended, or why it could not be started. */
export type ChildExit =
  | { kind: 'exit'; code: number }
  | { kind: 'signal'; signal: NodeJS.Signals }
  | { kind: 'unstarted'; file: string; error: NodeJS.ErrnoException }

export interface Child {
  /** Undefined if the child could not be started. */
  readonly pid: number | undefined
  readonly exited: Promise<ChildExit>
  isRunning(): boolean
  /** Sends a signal to the child. Does nothing if the child has already exited. */
  kill(signal: NodeJS.Signals): void
}

export interface ChildOptions {
  /** The child's standard input: none (the default), our own, or the given bytes. */
  stdin?: 'ignore' | 'inherit' | { text: Uint8Array }
  /** Whether the first argument is a command line for the system shell. */
  shell?: boolean
}

/** Runs a command without input, and returns its output. Rejects if it cannot be started. */
export function captureOutput(
  [file = '', ...args]: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): Promise<{ hasSucceeded: boolean; stdout: string; stderr: string }> {
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    const output = { stdout: '', stderr: '' }
    for (const name of ['stdout', 'stderr'] as const) {
      child[name]?.setEncoding('utf8').on('data', (text: string) => {
        output[name] += text
      })
    }
    child.on('error', reject)
    child.on('close', (code) => resolve({ hasSucceeded: code === 0, ...output }))
  })
}

/**
 * Starts a command that shares our standard output and error. A failure to start is reported
 * through `Child.exited`, not thrown.
 */
export function startChild(
  [file = '', ...args]: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
  { stdin = 'ignore', shell = false }: ChildOptions = {},
): Child {
  const input = typeof stdin === 'string' ? stdin : 'pipe'
  let child: ChildProcess | undefined
  const exited = new Promise<ChildExit>((resolve) => {
    const fail = (error: Error): void => resolve({ kind: 'unstarted', file, error })
    try {
      child = withInheritedDescriptors((descriptors) =>
        spawn(file, args, { env, shell, stdio: [input, 'inherit', 'inherit', ...descriptors] }),
      )
    } catch (error) {
      return fail(error as Error) // Node throws some errors, such as E2BIG, and emits the others.
    }
    // Ignore EPIPE: the command does not have to read its input.
    child.stdin?.on('error', () => undefined)
    if (typeof stdin !== 'string') child.stdin?.end(stdin.text)
    child.on('error', (error: NodeJS.ErrnoException) => {
      // Node also emits 'error' when a signal cannot be sent, although the child is still running.
      if (error.syscall !== 'kill') fail(error)
    })
    child.on('close', (code, signal) => {
      // The runtimes report a death by a real-time signal (34 and above) as the exit code 0.
      resolve(signal === null ? { kind: 'exit', code: code ?? 0 } : { kind: 'signal', signal })
    })
  })
  return {
    pid: child?.pid,
    exited,
    isRunning: () => child?.exitCode === null && child.signalCode === null,
    kill: (signal) => void child?.kill(signal),
  }
}

/**
 * Calls `start` with the `stdio` entries from descriptor 3 on. If the system refuses one of them,
 * it was the runtime's own, and the child is started with the standard streams alone.
 */
function withInheritedDescriptors(
  start: (entries: readonly (number | 'ignore')[]) => ChildProcess,
): ChildProcess {
  const { descriptors } = inheritance()
  const length = Math.max(2, ...descriptors) - 2
  const entries = Array.from({ length }, (_, index) =>
    descriptors.includes(index + 3) ? index + 3 : 'ignore',
  )
  try {
    return start(entries)
  } catch (error) {
    if (entries.length === 0) throw error
    return start([])
  }
}
