// This module runs one invocation of tsctl: it has the line decided, runs the command, and asks for
// advice on its outcome. It is also where an error becomes an exit code.

import { errorMessage } from '../platform/error-message.js'
import { causeChain, hasErrorCode } from '../platform/operating-error.js'
import { ExitCode } from '../platform/process/exit-codes.js'
import { originalError } from '../platform/system-error.js'
import { setLocalZone } from '../platform/time/local-time.js'
import { loadTimeZone } from '../platform/time/time-zone.js'
import type { PreparedCommand } from './command.js'
import type { ProgramName } from './command-line/arguments/program.js'
import { hideSecretArguments } from './command-line/arguments/secret-arguments.js'
import { decideLine } from './command-line/decide-line.js'
import type { Invocation } from './command-line/invocation.js'
import type { Program } from './command-line/resolve-command.js'
import { registry } from './commands/registry.js'
import { exitCodeOf, UsageError } from './errors.js'
import type { CommandContext } from './runtime/command-context.js'
import { loadSettings } from './runtime/command-run/run-settings.js'
import { createCommandRun } from './runtime/command-run.js'
import { createOutput, flushOutput, openStdoutWriter, pageOutput } from './runtime/host/output.js'
import {
  type EntryPointIo,
  endProcess,
  type ProcessIo,
  processArgs,
  processIo,
} from './runtime/host/process-io.js'
import { interruptSignal } from './runtime/host/signals.js'
import type { Outcome } from './runtime/outcome.js'
import { terminalWidth } from './runtime/streams/appearance.js'
import type { OutputState } from './runtime/streams/io.js'
import { OutputClosed, OutputError } from './runtime/streams/output-writer.js'

// The golden tests of the formats also run on the build, where only this module's names are kept.
export { loadFormat } from './output/format.js'
export type { Io } from './runtime/streams/io.js'
// The build runs commands with these to fill the code cache.
export { processArgs, processIo }

/** Runs one command line and returns the exit code, after flushing standard output. */
export async function main(argv: readonly string[], io: ProcessIo): Promise<number> {
  const output = createOutput(io)
  const { notify } = output
  const program = await loadProgram(io.program ?? 'tsctl')
  try {
    await runCommandLine(argv, program, io, output)
    if (output.strictError) throw output.strictError
    await flushOutput(io, output)
    return ExitCode.success
  } catch (thrown) {
    const { strictError } = output
    const error = strictError ?? findGuardError(thrown) ?? thrown
    // If the reader closed the pipe (`| head`), exit successfully, whatever error that caused in
    // the command.
    if (!strictError && (error instanceof OutputClosed || output.writer.isReaderGone())) {
      if (output.isPaged) await flushOutput(io, output)
      return ExitCode.success
    }
    await flushOutput(io, output).catch(() => undefined)
    if (error instanceof OutputError && output.completedWrite !== undefined)
      notify({
        kind: 'warning',
        text: `${output.completedWrite}, but the result could not be printed`,
      })
    const variables = Object.entries(io.env).filter(([name]) => /^(ETCD|TSCTL)/.test(name))
    const given = [...argv, ...variables.map(([, it]) => it ?? '')]
    const report = await import('./error-report.js').catch(() => undefined)
    // Loading fails if no file descriptors are left, or if tsctl was upgraded meanwhile.
    if (report === undefined)
      output.writeStderr(hideSecretArguments(`Error: ${errorMessage(error)}\n`, given))
    else await report.reportError(error, { argv, given, program, io, output })
    return exitCodeOf(error)
  }
}

async function loadProgram(name: ProgramName): Promise<Program> {
  // As etcd, the program runs `tsctl server`, and has its flags and its help.
  if (name !== 'etcdutl') return { name: name === 'etcd' ? 'tsctl' : name, registry }
  return { name, registry: (await import('./commands/etcdutl-registry.js')).etcdutlRegistry }
}

async function runCommandLine(
  argv: readonly string[],
  program: Program,
  io: ProcessIo,
  output: OutputState,
): Promise<void> {
  const { env, program: name = 'tsctl' } = io
  const decision = await decideLine(argv, program, {
    host: io,
    loadSettings: (parsed, { isServer }) =>
      loadSettings({ parsed, env, program: name, isServer }, output),
    notify: output.notify,
  })
  if (decision.isPaged) await pageOutput(io, output)
  switch (decision.kind) {
    case 'version': {
      const { formatFullVersion } = await import('./commands/version.js')
      return output.writer.write(formatFullVersion(name, { isTerminal: io.stdout.isTTY === true }))
    }
    case 'help': {
      const { formatHelp } = await import('./help/help.js')
      const text = await formatHelp(decision.resolved, program.registry, terminalWidth(io))
      return output.writer.write(text)
    }
    case 'run':
      await prepareStreams({ ...decision, io, output })
      return runCommand({ ...decision, io, output })
  }
}

interface Run {
  readonly invocation: Invocation
  readonly prepared: PreparedCommand
  readonly io: ProcessIo
  readonly output: OutputState
}

async function prepareStreams({ prepared, io, output }: Run): Promise<void> {
  const { isLongRunning, startsChildren, endsWithReader, isCheck } = prepared
  if (isLongRunning || startsChildren) await io.recordInheritance?.()
  if (isLongRunning) await io.useNonBlockingOutput?.()
  // The exit code is then the result, which `| head` must not turn into 0.
  if (isCheck && !output.isPaged)
    output.writer = openStdoutWriter(io, output, { outlastsReader: true })
  if (endsWithReader)
    output.observeReader = (listener) => io.onReaderGone?.(() => listener(output.writer.markClosed))
}

async function runCommand({ invocation, prepared, io, output }: Run): Promise<void> {
  // What a child prints is unknown.
  const printsData = prepared.printsData || prepared.startsChildren
  const run = createCommandRun(invocation, io, { output, printsData, advise })
  const { context: ctx, printer } = run
  const stopKeepingAlive = io.stayAwake()
  let hasFailed = false
  try {
    printer.printNotices()
    await prepared.run(ctx).catch((error: unknown) => {
      // Code 7 must not come from rows that were misjudged.
      if (exitCodeOf(error) === ExitCode.conditionNotMet) printer.refuseDoubtfulResult()
      throw error
    })
    await printer.finish()
  } catch (thrown) {
    const error = originalError(thrown)
    hasFailed = exitCodeOf(error) !== ExitCode.conditionNotMet
    await explainError(error, ctx, { invocation, output })
    throw error
  } finally {
    await run.close({ hasFailed }).finally(stopKeepingAlive)
  }
}

/** Advice is optional, so neither its failure nor its absence changes the result of a command. */
async function advise(outcome: Outcome, ctx: CommandContext): Promise<void> {
  const advice = await import('./advice/outcomes.js')
    .then(({ adviseOn }) => adviseOn(outcome, ctx))
    .catch(() => undefined)
  if (typeof advice === 'string') ctx.writeStderr(advice)
  else for (const { text, command } of advice ?? []) ctx.hint(text, command)
}

/** Looks for the cause of an error, or else for a remedy, while the connections are still open. */
async function explainError(
  error: unknown,
  ctx: CommandContext,
  { invocation, output }: Pick<Run, 'invocation' | 'output'>,
): Promise<void> {
  if (!(error instanceof Error) || error instanceof UsageError || output.strictError) return
  if (output.writer.isReaderGone() || interruptSignal !== undefined) return
  const { describeOutcome } = await import('./runtime/plans/unknown-outcome.js')
  const cause = await import('./advice/explain-error.js')
    .then(({ explainFailure }) => explainFailure(error, ctx, invocation))
    .catch(() => '')
  output.explanation = cause + describeOutcome(error)
  if (output.explanation === '' && ctx.audience.gets('remedy'))
    await ctx.advise({ kind: 'error', error, invocation })
}

/**
 * Finds a `GuardError` (a write that the context's restrictions forbid) in the chain of causes. It
 * is reported directly, even if the command wrapped it.
 */
const findGuardError = (error: unknown): Error | undefined =>
  causeChain(error).find((each) => hasErrorCode(each, 'forbiddenByContext'))

const lostBytes =
  'an argument has U+FFFD, which on this system replaces bytes that are not UTF-8; ' +
  'pass such a value on standard input, and such a key as "\\xff" in `txn`'

/** Runs the command line of this process, and exits. Both entry points call it. */
export async function runProcess(fromEntryPoint: EntryPointIo): Promise<void> {
  const io = processIo(fromEntryPoint)
  const args = processArgs(() => createOutput(io).notify({ kind: 'warning', text: lostBytes }))
  setLocalZone(() => loadTimeZone(process.env))
  endProcess(await main(io.program === 'etcd' ? ['server', ...args] : args, io))
}
