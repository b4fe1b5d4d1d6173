// This module composes the `CommandContext` for one run of a command from the parts in
// `command-run/`. The process is passed in as `Io`, so tests can run any command in-process.

import { setMaxListeners } from 'node:events'
import type { ParsedArgs } from './arguments/parse.js'
import type { ResolvedCommand } from './arguments/resolve-command.js'
import type { CommandContext, CountFlag, DeclaredRows } from './command.js'
import { tableWidth, terminalWidth } from './command-run/appearance.js'
import { createClusterOptions } from './command-run/cluster-options.js'
import { createRunConnections } from './command-run/connections.js'
import { createRunFiles } from './command-run/files.js'
import type { Io, OutputState } from './command-run/io.js'
import { once } from './command-run/once.js'
import { createResultPrinter } from './command-run/printer.js'
import { StandardInput } from './command-run/standard-input.js'
import type { ContextGetter } from './contexts/current.js'
import { timeLeftMs } from './fast-path-result.js'
import type { GlobalOptions } from './flags/global-flags.js'
import { formatDebugSettings, resolveSettings } from './flags/settings.js'
import { createMistakeHandler, type StrictMode } from './mistakes/strict-mode.js'

/** The context of one command run, with the steps that end the run. */
export interface CommandRun {
  readonly context: CommandContext
  /** Throws if the command cannot honor --columns or --where. Call it before the command. */
  checkRowFlags(argv: readonly string[]): Promise<void>
  /** Prints the output format's trailer, if any. Call it only after the command has succeeded. */
  finish(): Promise<void>
  /** Throws if --exit-code has found no row. Call it after `finish()`. */
  checkRowCount(): void
  /**
   * Prints the last warnings, releases standard input and the signal handlers, and closes the
   * connections unless `Io.leavesConnections` is set. Under --strict, such a warning fails the run,
   * but does not hide the error of one that `hasFailed`.
   */
  close(outcome: { hasFailed: boolean }): Promise<void>
}

interface CommandRunOptions extends Pick<ResolvedCommand, 'isTsctlOnly'> {
  output: OutputState
  getCurrentContext: ContextGetter
  strictMode: StrictMode | undefined
  countFlags: readonly CountFlag[]
  filtersRows: boolean
  loadRows(): Promise<DeclaredRows | undefined>
}

/**
 * Creates the context in which one command runs. Nothing is opened or resolved until the command
 * uses it.
 */
export function createCommandRun(
  parsed: ParsedArgs,
  io: Io,
  { output, getCurrentContext, isTsctlOnly, strictMode, ...rowDeclaration }: CommandRunOptions,
): CommandRun {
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
  const mistakeDeps = { parsed, output, strictMode, notify, abort }
  const { mistake, wouldRefuse } = createMistakeHandler(io, mistakeDeps)

  const input = new StandardInput(io, ({ kind, text }) => context[kind](text))
  const writeToStderr = async (text: string): Promise<void> => writeStderr(text)
  function promptPassword(prompt?: string): Promise<string> {
    // Only etcdctl's commands prompt on standard output, where the prompt mixes with the data. A
    // pager would show it too late, and consume the password that the user types.
    const write = isTsctlOnly || output.isPaged ? writeToStderr : writer.write
    const runPrompt = (): Promise<string> => input.promptPassword(prompt, write)
    return context.withTerminalReleased?.(runPrompt) ?? runPrompt()
  }

  const { format, formatName, checkRowFlags, checkRowCount, finish, ...printer } =
    createResultPrinter(io, { parsed, output, globals, mistake, isTsctlOnly, ...rowDeclaration })
  const { resolve, ...clusters } = createClusterOptions(io, {
    parsed,
    settings,
    promptPassword,
    warning,
    ...createMistakeHandler(io, { ...mistakeDeps, notify: ({ text }) => warning(text) }),
  })
  const { closeAll, ...connections } = createRunConnections(io, {
    signal,
    async resolveOptions(cluster) {
      // An invalid format must fail the command before it writes to the cluster.
      await format()
      return resolve(cluster)
    },
  })

  const context: CommandContext = {
    ...printer,
    ...clusters,
    ...connections,
    ...createRunFiles(io, { parsed, signal, globals, warning }),
    startCommandTimeout() {
      const end = clock.now() + timeLeftMs(globals().commandTimeoutMs, io.fastPathResult)
      return () => ({ deadlineMs: Math.max(0, end - clock.now()) })
    },
    commandTimeout: () => ({ deadlineMs: globals().commandTimeoutMs }),
    write: writer.write,
    writeStderr,
    warning: (text, command) => notify({ kind: 'warning', text, command }),
    hint: (text, command) => notify({ kind: 'hint', text, command }),
    mistake,
    wouldRefuse,
    readStdin: (notice = 'reading standard input until Ctrl-D') => input.readAll(notice),
    readStdinChunks: (notice) => input.chunks(notice),
    promptPassword,
    confirm: (question) => input.confirm(question, writeToStderr),
    get isInteractive() {
      // Standard input is tested last, because opening it takes a fifth of a short command's time.
      return io.stdout.isTTY === true && io.stderr.isTTY === true && io.stdin.isTTY === true
    },
    get isTerminal() {
      return io.stdout.isTTY === true
    },
    get terminalWidth() {
      return terminalWidth(io)
    },
    get tableWidth() {
      return tableWidth(globals(), io)
    },
    get outputFormat() {
      return formatName()
    },
    get isOneOutput() {
      return io.isOneOutput ?? false
    },
    get stdin() {
      return input.stream()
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
    try {
      printer.reportOnRows(hasFailed ? context.warning : mistake)
    } finally {
      stopCatchingInterrupts?.()
      input.close()
      if (!io.leavesConnections) await closeAll()
    }
  }

  return { context, checkRowFlags, checkRowCount, finish, close }
}
