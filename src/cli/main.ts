// This module runs one invocation of tsctl: it finds the command, builds its context and runs it.
// It is also where an error becomes an exit code.

import { errorMessage } from '../platform/error-message.js'
import { causeChain, hasErrorCode } from '../platform/operating-error.js'
import { ExitCode } from '../platform/process/exit-codes.js'
import { originalError } from '../platform/system-error.js'
import { setLocalZone } from '../platform/time/local-time.js'
import { loadTimeZone } from '../platform/time/time-zone.js'
import {
  type CommandContext,
  type CommandLine,
  type DefinedCommand,
  type Environment,
  UsageError,
} from './command.js'
import {
  checkConflicts,
  checkEmptyArgs,
  checkEmptyValues,
} from './command-line/arguments/declaration.js'
import {
  type ParsedArgs,
  parseCommandLine,
  parseServerArgs,
} from './command-line/arguments/parse.js'
import type { ProgramName } from './command-line/arguments/program.js'
import { hideSecretArguments } from './command-line/arguments/secret-arguments.js'
import type { DeclaredLine } from './command-line/checks/declared-line.js'
import { isLineOfOriginal } from './command-line/checks/etcdctl-lines.js'
import { findExtraArgs } from './command-line/checks/extra-arguments.js'
import { checkLine, findFlagAfterChild } from './command-line/checks/line-checks.js'
import {
  endsWithChildCommand,
  type Program,
  type ResolvedCommand,
  resolveCommand,
  UnknownCommandError,
} from './command-line/resolve-command.js'
import { registry } from './commands/registry.js'
import { exitCodeOf } from './errors.js'
import { planAudience } from './output/audience.js'
import { hasCheckFlag } from './output/plan.js'
import { findStrictOrigin } from './runtime/command-run/strict-mode.js'
import { createCommandRun } from './runtime/command-run.js'
import { loadCurrentContext } from './runtime/contexts/current.js'
import { createOutput, flushOutput, pageOutput } from './runtime/host/output.js'
import {
  type EntryPointIo,
  endProcess,
  type ProcessIo,
  processArgs,
  processIo,
} from './runtime/host/process-io.js'
import { interruptSignal } from './runtime/host/signals.js'
import { terminalWidth } from './runtime/streams/appearance.js'
import type { OutputState } from './runtime/streams/io.js'
import { createOutputWriter, OutputClosed, OutputError } from './runtime/streams/output-writer.js'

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
    if (error instanceof OutputError && output.outcome !== undefined)
      notify({ kind: 'warning', text: `${output.outcome}, but the result could not be printed` })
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
  { name, registry }: Program,
  io: ProcessIo,
  output: OutputState,
): Promise<void> {
  const resolved = await resolveCommand(argv, registry, name)
  const isServer = resolved.node?.kind === 'command' && resolved.node.isServer
  const parsed = (isServer ? parseServerArgs : parseCommandLine)(
    resolved.remainingArgs,
    resolved.flags,
  )
  const action = chooseAction(resolved, parsed, io.env)
  if (action.kind === 'version') {
    const { formatFullVersion } = await import('./commands/version.js')
    const isTerminal = io.stdout.isTTY === true
    return output.writer.write(formatFullVersion(io.program ?? 'tsctl', { isTerminal }))
  }
  const isLong = action.kind === 'help' || action.command.isPaged
  if (isLong && name === 'tsctl' && parsed.values.noPager !== true) await pageOutput(io, output)
  if (action.kind === 'help') {
    const { formatHelp } = await import('./help/help.js')
    return output.writer.write(await formatHelp(resolved, registry, terminalWidth(io)))
  }
  const typed = { argv, resolved, parsed, command: action.command }
  const invocation = { ...typed, ...decideStrictness(typed, io), io, output }
  const prepared = await prepareCommand(invocation)
  await prepareStreams(invocation, prepared)
  await runCommand(invocation, prepared)
}

type Action = { kind: 'version' } | { kind: 'help' } | { kind: 'run'; command: DefinedCommand }

function chooseAction(resolved: ResolvedCommand, parsed: ParsedArgs, env: Environment): Action {
  const { values, positionals } = parsed
  const { node, program } = resolved
  if (node === undefined) return values.version === true ? { kind: 'version' } : { kind: 'help' }
  if (values.help === true) {
    // In `lock job df -h`, the help would be printed in place of running the command.
    const line = { ...resolved, ...parsed }
    const problem = findFlagAfterChild(line)
    if (problem && (!isLineOfOriginal(line, program) || findStrictOrigin(resolved, parsed, env)))
      throw new UsageError(problem)
    return { kind: 'help' }
  }
  if (node.kind === 'command') return { kind: 'run', command: node }
  // etcdctl prints the help of a group for a subcommand that it does not know.
  const [subcommand] = positionals
  if (subcommand === undefined || program !== 'tsctl') return { kind: 'help' }
  throw new UnknownCommandError(subcommand, resolved)
}

/** A command line that names a command. */
interface TypedLine {
  readonly argv: readonly string[]
  readonly resolved: ResolvedCommand
  readonly parsed: ParsedArgs
  readonly command: DefinedCommand
}

function decideStrictness(line: TypedLine, { env, program = 'tsctl' }: ProcessIo) {
  const { resolved, parsed, command } = line
  const strictOrigin = command.isServer ? undefined : findStrictOrigin(resolved, parsed, env)
  return { strictOrigin, isDropIn: !strictOrigin && isLineOfOriginal(declaredLine(line), program) }
}

/** A command line, how strictly it is checked, and the streams that it runs with. */
interface Invocation extends TypedLine, Readonly<ReturnType<typeof decideStrictness>> {
  readonly io: ProcessIo
  readonly output: OutputState
}

const declaredLine = ({ argv, resolved, command, parsed }: TypedLine): DeclaredLine => ({
  ...resolved,
  ...command,
  ...parsed,
  argv,
})

type PreparedCommand = ReturnType<DefinedCommand['prepare']>

/** Validates the flags and arguments. */
async function prepareCommand(invocation: Invocation): Promise<PreparedCommand> {
  const { argv, resolved, parsed, command, io, output } = invocation
  const { explicitFlags, values, typedFlags, positionalsBeforeSeparator, positionals } = parsed
  const { env, program = 'tsctl' } = io
  const line: CommandLine = {
    argv,
    explicitFlags,
    values,
    typedFlags,
    positionalsBeforeSeparator,
    env,
    program,
    isDropIn: invocation.isDropIn,
  }
  checkConflicts(resolved.declaredFlags, values)
  // The server follows etcd, where an empty value switches a setting off.
  if (!command.isServer) checkEmptyValues(resolved.declaredFlags, values)
  checkEmptyArgs(resolved, positionals)
  try {
    return command.prepare(localFlags(resolved, values), positionals, line)
  } catch (error) {
    // etcdctl has one message for every wrong number, which often says that an argument is missing.
    const text =
      error instanceof UsageError ? findExtraArgs(declaredLine(invocation), line) : undefined
    if (text !== undefined && planAudience(io).gets('remedy')) output.notify({ kind: 'hint', text })
    throw error
  }
}

async function prepareStreams(
  { resolved, parsed, io, output }: Invocation,
  { isLongRunning, startsChildren, endsWithReader }: PreparedCommand,
): Promise<void> {
  if (isLongRunning || startsChildren || endsWithChildCommand(resolved, parsed))
    await io.recordInheritance?.()
  if (isLongRunning) await io.useNonBlockingOutput?.()
  // The exit code is then the result, which `| head` must not turn into 0.
  if (hasCheckFlag(parsed.values) && !output.isPaged)
    output.writer = createOutputWriter(io.stdout, { outlastsReader: true })
  if (endsWithReader)
    output.observeReader = (listener) => io.onReaderGone?.(() => listener(output.writer.markClosed))
}

async function openCommandRun(
  invocation: Invocation,
  { printsData, startsChildren }: PreparedCommand,
) {
  const { resolved, parsed, command, strictOrigin, isDropIn, io, output } = invocation
  const { env, program = 'tsctl' } = io
  const { isServer, countFlags, filtersRows, sorting } = command
  const getCurrentContext = isServer
    ? () => undefined
    : await loadCurrentContext({ parsed, env, program })
  return createCommandRun(parsed, io, {
    output,
    getCurrentContext,
    isTsctlOnly: resolved.isTsctlOnly,
    // What a child prints is unknown.
    printsData: printsData || startsChildren || endsWithChildCommand(resolved, parsed),
    strictOrigin,
    isDropIn,
    flags: { ...parsed, countFlags, filtersRows, sorting },
    loadRows: () => command.loadRows(localFlags(resolved, parsed.values)),
  })
}

async function runCommand(invocation: Invocation, prepared: PreparedCommand): Promise<void> {
  const { run } = prepared
  const { argv, command, io } = invocation
  const { context: ctx, printer, close } = await openCommandRun(invocation, prepared)
  const stopKeepingAlive = io.stayAwake()
  let hasFailed = false
  try {
    await printer.checkRowFlags(argv)
    if (!command.isServer) checkLine(ctx, declaredLine(invocation))
    await runJudged(ctx, run)
    await printer.finish()
  } catch (thrown) {
    const error = originalError(thrown)
    hasFailed = exitCodeOf(error) !== ExitCode.conditionNotMet
    await explainError(error, ctx, invocation)
    throw error
  } finally {
    await close({ hasFailed }).finally(stopKeepingAlive)
  }
}

/** Looks for the cause of an error, or else for a remedy, while the connections are still open. */
async function explainError(
  error: unknown,
  ctx: CommandContext,
  { argv, resolved, parsed, output }: Invocation,
): Promise<void> {
  if (!(error instanceof Error) || error instanceof UsageError || output.strictError) return
  if (output.writer.isReaderGone() || interruptSignal !== undefined) return
  const { explainFailure, printRemedy } = await import('./advice/explain-error.js')
  output.explanation = await explainFailure(error, ctx, argv)
  const failed = { name: resolved.path.join(' '), args: parsed.positionals, values: parsed.values }
  if (output.explanation === '') await printRemedy(error, ctx, failed)
}

/** Runs a command whose code 7 must not come from rows that were misjudged. */
const runJudged = (ctx: CommandContext, run: PreparedCommand['run']): Promise<void> =>
  run(ctx).catch((error: unknown) => {
    if (exitCodeOf(error) === ExitCode.conditionNotMet) ctx.out.refuseDoubtfulResult()
    throw error
  })

/**
 * Returns the values of the command's own flags, with defaults applied and without the global
 * flags.
 */
function localFlags(
  { declaredFlags }: ResolvedCommand,
  values: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const flags: Record<string, unknown> = {}
  for (const { key, defaultValue } of declaredFlags) {
    flags[key] = Object.hasOwn(values, key) ? values[key] : defaultValue
  }
  return flags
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
