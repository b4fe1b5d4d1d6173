// This module composes the `CommandContext` for one run of a command from the parts in
// `command-run/`. The process is passed in as `Io`, so tests can run any command in-process.

import { setMaxListeners } from 'node:events'
import { once } from '../../platform/once.js'
import type { CommandContext } from '../command.js'
import type { ParsedArgs } from '../command-line/arguments/parse.js'
import type { GlobalOptions } from '../command-line/flags/global-flags.js'
import { formatDebugSettings, resolveSettings } from '../command-line/flags/settings.js'
import { planAudience } from '../output/audience.js'
import { createClusterOptions } from './command-run/cluster-options.js'
import { createRunConnections } from './command-run/connections.js'
import { createRunFiles } from './command-run/files.js'
import { createMistakeHandler, type StrictOrigin } from './command-run/strict-mode.js'
import type { ContextGetter } from './contexts/current.js'
import { timeLeftMs } from './streams/fast-path-result.js'
import type { Io } from './streams/io.js'
import type { OutputDeps } from './streams/planned-output.js'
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

interface CommandRunOptions extends Omit<OutputDeps, 'audience' | 'globals' | 'mistake'> {
  getCurrentContext: ContextGetter
  strictOrigin: StrictOrigin | undefined
  isDropIn: boolean
  /** Whether the output may be for a program in any format, so that no progress may precede it. */
  printsData: boolean
}

/**
 * Creates the context in which one command runs. Nothing is opened or resolved until the command
 * uses it.
 */
export function createCommandRun(
  parsed: ParsedArgs,
  io: Io,
  options: CommandRunOptions,
): CommandRun {
  const { output, getCurrentContext, strictOrigin, isDropIn } = options
  const isStrict = strictOrigin !== undefined
  const { env, clock, random, lookup, onInterrupt } = io
  const abortController = new AbortController()
  const { signal } = abortController
  // Every in-flight RPC adds a listener to this signal, and their number has no limit.
  setMaxListeners(0, signal)
  const { writer, writeStderr, notify } = output
  writer.closedSignal.addEventListener('abort', () => abortController.abort())
  let stopCatchingInterrupts: (() => void) | undefined

  // Settings are resolved lazily, so that an invalid ETCDCTL_ variable or --write-out value does
  // not break a command that never uses it.
  const settings = once(() => {
    const resolved = resolveSettings({ parsed, env }, getCurrentContext())
    output.isDebug = resolved.options.debug
    output.color = resolved.options.color
    if (resolved.options.debug) writeStderr(formatDebugSettings(parsed, resolved, env))
    return resolved
  })
  const globals = (): GlobalOptions => settings().options
  const warning = (text: string): void => (context.logWarning ?? context.warning)(text)
  const abort = (): void => abortController.abort()
  const audience = planAudience(io, { values: parsed.values, getFormat: () => printer.format })
  const mistakeDeps = { output, strictOrigin, notify, abort }
  const mistake = createMistakeHandler(mistakeDeps)

  const input = new StandardInput(io, { ...options, audience })
  const printer: Printer = new Printer(io, { ...options, audience, globals, mistake })
  const { resolve, forget, ...clusters } = createClusterOptions(io, {
    parsed,
    settings,
    promptPassword: input.promptPassword,
    warning,
    mistake: createMistakeHandler({ ...mistakeDeps, notify: ({ text }) => warning(text) }),
    isDropIn,
  })
  let connectProgress: ConnectProgress | undefined
  const { closeAll, ...connections } = createRunConnections(io, {
    signal,
    async resolveOptions(cluster) {
      await printer.prepare()
      return resolve(cluster)
    },
    forgetOptions: forget,
    loadProgress: once(async () => {
      if (options.printsData || env.TERM === 'dumb' || !audience.gets('screenDetail'))
        return undefined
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
    ...createRunFiles(io, { parsed, signal, globals, warning }),
    startCommandTimeout() {
      const end = clock.now() + timeLeftMs(globals().commandTimeoutMs, io.fastPathResult)
      return () => ({ deadlineMs: Math.max(0, end - clock.now()) })
    },
    commandTimeout: () => ({ deadlineMs: globals().commandTimeoutMs }),
    writeStderr,
    warning: (text, command) => notify({ kind: 'warning', text, command }),
    hint: (text, command) => notify({ kind: 'hint', text, command }),
    mistake,
    isStrict,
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
        abortController.abort()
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
      printer.reportOnRows({ reportMistake: hasFailed ? context.warning : mistake })
    } finally {
      stopCatchingInterrupts?.()
      input.close()
      if (!io.leavesConnections) await closeAll()
    }
  }

  return { context, printer, close }
}
