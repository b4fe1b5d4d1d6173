// This module composes the `CommandContext` for one run of a command from the parts in
// `command-run/`. The process is passed in as `Io`, so tests can run any command in-process.

import { setMaxListeners } from 'node:events'
import { once } from '../../platform/once.js'
import type { Invocation } from '../command-line/invocation.js'
import type { CommandContext } from './command-context.js'
import { createClusterOptions } from './command-run/cluster-options.js'
import { createRunConnections } from './command-run/connections.js'
import { createRunFiles } from './command-run/files.js'
import { createMistakeHandler } from './command-run/strict-mode.js'
import type { Outcome } from './outcome.js'
import { timeLeftMs } from './streams/fast-path-result.js'
import type { Io, OutputState } from './streams/io.js'
import { Printer } from './streams/printer.js'
import { StandardInput } from './streams/standard-input.js'
import type { ConnectProgress } from './terminal/connect-progress.js'

/** The context of one command run, with the steps that end the run. */
export interface CommandRun {
  readonly context: CommandContext
  readonly printer: Printer
  /**
   * Prints the last warnings, releases standard input and the signal handlers, and closes the
   * connections unless `Io.leavesConnections` is set. Under --strict, such a warning fails the run,
   * but does not hide the error of one that `hasFailed`.
   */
  close(outcome: { hasFailed: boolean }): Promise<void>
}

interface CommandRunDeps {
  readonly output: OutputState
  /** Whether the output may be for a program in any format, so that no progress may precede it. */
  readonly printsData: boolean
  advise(outcome: Outcome, ctx: CommandContext): Promise<void>
}

/**
 * Creates the context in which one command runs. Nothing is opened or resolved until the command
 * uses it.
 */
export function createCommandRun(invocation: Invocation, io: Io, deps: CommandRunDeps): CommandRun {
  const { parsed, settings, audience, strictOrigin, isDropIn } = invocation
  const { output } = deps
  const { writer, writeStderr, notify } = output
  const { env, clock, random, lookup, onInterrupt } = io
  const globals = () => settings().options

  const abortController = new AbortController()
  const { signal } = abortController
  const abort = (): void => abortController.abort()
  // Every in-flight RPC adds a listener to this signal, and their number has no limit.
  setMaxListeners(0, signal)
  writer.closedSignal.addEventListener('abort', abort)
  let stopCatchingInterrupts: (() => void) | undefined

  const warning = (text: string, command?: string) => notify({ kind: 'warning', text, command })
  // The warnings and mistakes of connections go to the log of a command that has one.
  let warningLog: (text: string) => void = warning
  const logWarning = (text: string): void => warningLog(text)
  const mistakeDeps = { output, strictOrigin, notify, abort }
  const mistake = createMistakeHandler(mistakeDeps)

  const input = new StandardInput(io, { ...invocation, output })
  const printer = new Printer(io, { ...invocation, output, mistake })
  const { resolve, forget, ...clusters } = createClusterOptions(io, {
    ...invocation,
    promptPassword: input.promptPassword,
    warning: logWarning,
    mistake: createMistakeHandler({ ...mistakeDeps, notify: ({ text }) => logWarning(text) }),
  })
  let connectProgress: ConnectProgress | undefined
  const { closeAll, ...connections } = createRunConnections(io, {
    signal,
    async resolveOptions(cluster) {
      // An invalid format must fail before the command writes to a cluster.
      await printer.prepare()
      return resolve(cluster)
    },
    forgetOptions: forget,
    loadProgress: once(async () => {
      if (deps.printsData || env.TERM === 'dumb' || !audience.gets('screenDetail')) return undefined
      const { ConnectProgress } = await import('./terminal/connect-progress.js')
      connectProgress = new ConnectProgress(io, output)
      return connectProgress
    }),
  })

  const context: CommandContext = {
    out: printer,
    audience,
    input,
    ...clusters,
    ...connections,
    ...createRunFiles(io, { parsed, signal, globals, warning: logWarning }),
    startCommandTimeout() {
      const end = clock.now() + timeLeftMs(globals().commandTimeoutMs, io.fastPathResult)
      return () => ({ deadlineMs: Math.max(0, end - clock.now()) })
    },
    commandTimeout: () => ({ deadlineMs: globals().commandTimeoutMs }),
    writeStderr,
    warning,
    logWarning,
    redirectWarnings(log) {
      warningLog = log
    },
    hint: (text, command) => notify({ kind: 'hint', text, command }),
    mistake,
    advise(outcome) {
      // `this` may be the context of a second cluster, which inherits from this one.
      return deps.advise(outcome, this)
    },
    isStrict: strictOrigin !== undefined,
    isDropIn,
    get isInteractive() {
      // Standard input is tested last, because opening it takes a fifth of a short command's time.
      return io.stdout.isTTY === true && io.stderr.isTTY === true && io.stdin.isTTY === true
    },
    get isOneOutput() {
      return io.isOneOutput ?? false
    },
    get stderr() {
      return io.stderr
    },
    signal,
    catchInterrupts() {
      stopCatchingInterrupts ??= onInterrupt(() => {
        stopCatchingInterrupts?.() // a second Ctrl-C terminates the process immediately
        abort()
      })
    },
    env,
    clock,
    random,
    lookup,
    onInterrupt,
    setV8Flag: io.setV8Flag,
    get globals() {
      return globals()
    },
    get settings() {
      return settings()
    },
    program: io.program ?? 'tsctl',
  }

  async function close({ hasFailed }: { hasFailed: boolean }): Promise<void> {
    connectProgress?.close()
    try {
      printer.reportOnRows({ reportMistake: hasFailed ? warning : mistake })
    } finally {
      stopCatchingInterrupts?.()
      input.close()
      if (!io.leavesConnections) await closeAll()
    }
  }

  return { context, printer, close }
}
