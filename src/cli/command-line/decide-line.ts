// `decideLine()` is the one step that judges a command line. It parses the line, builds the options
// of its command and the plan of its output, and makes the refusals that need no data. It contacts
// no server. An error that etcdctl reports only after a request is left to the run.

import type { Files } from '../../platform/files/files.js'
import type { Clock } from '../../platform/time/clock.js'
import {
  type CommandLine,
  type CommandNode,
  type DefinedCommand,
  explicitFormat,
  type PreparedCommand,
} from '../command.js'
import { UsageError } from '../errors.js'
import { planAudience } from '../output/audience.js'
import type { Notice } from '../output/notice.js'
import { type ParsedArgs, parseCommandLine, parseServerArgs } from './arguments/parse.js'
import type { Environment, ProgramName } from './arguments/program.js'
import type { DeclaredLine, LineContext } from './checks/declared-line.js'
import { checkEmptyValues, checkFlagRules } from './checks/declared-rules.js'
import { findExtraArgs } from './checks/extra-arguments.js'
import { checkLine, findFlagAfterChild } from './checks/line-checks.js'
import { type Settings, strictFlag } from './flags/global-flags.js'
import { parseEnvVariable } from './flags/settings.js'
import type { Invocation, StrictOrigin } from './invocation.js'
import { isLineOfOriginal } from './origin.js'
import { type PendingNotices, PlannedRows } from './planned-rows.js'
import {
  endsWithChildCommand,
  type Program,
  type ResolvedCommand,
  resolveCommand,
  UnknownCommandError,
} from './resolve-command.js'

export type Decision = { readonly isPaged: boolean } & (
  | { readonly kind: 'version' }
  | { readonly kind: 'help'; readonly resolved: ResolvedCommand }
  | { readonly kind: 'run'; readonly invocation: Invocation; readonly prepared: PreparedCommand }
)

/** The parts of the process that a decision reads. It writes to neither stream. */
interface Host {
  readonly program?: ProgramName
  readonly env: Environment
  readonly files: Files
  readonly clock: Clock
  readonly stdout: { readonly isTTY?: boolean }
  readonly stderr: { readonly isTTY?: boolean }
}

interface LineDeps {
  readonly host: Host
  loadSettings(parsed: ParsedArgs, command: DefinedCommand): Promise<() => Settings>
  /** Prints a hint for a line that is being refused. */
  notify(notice: Notice): void
}

/** Returns what the line asks for, or throws its refusal. */
export async function decideLine(
  argv: readonly string[],
  { name, registry }: Program,
  deps: LineDeps,
): Promise<Decision> {
  const resolved = await resolveCommand(argv, registry, name)
  const { node, remainingArgs, flags } = resolved
  const parse = node?.kind === 'command' && node.isServer ? parseServerArgs : parseCommandLine
  const parsed = parse(remainingArgs, flags)
  const { values, positionals } = parsed
  const isPaged = name === 'tsctl' && values.noPager !== true
  const help = { kind: 'help', resolved, isPaged } as const
  if (node === undefined)
    return values.version === true ? { kind: 'version', isPaged: false } : help
  const typed = { ...resolved, ...parsed, argv }
  const isDropIn = (): boolean => decideStrictness(typed, node, deps.host).isDropIn
  if (node.kind === 'group') {
    // etcdctl prints the help of a group for a subcommand that it does not know.
    const [subcommand] = positionals
    if (subcommand === undefined || values.help === true || isDropIn()) return help
    throw new UnknownCommandError(subcommand, resolved)
  }
  const line = { ...typed, command: node }
  if (values.help !== true)
    return {
      kind: 'run',
      isPaged: isPaged && node.isPaged === true,
      ...(await decideRun(line, deps)),
    }
  // In `lock job df -h`, the help would be printed in place of running the command.
  const problem = findFlagAfterChild(line)
  if (problem !== undefined && !isDropIn()) throw new UsageError(problem)
  return help
}

type TypedLine = ParsedArgs & Pick<ResolvedCommand, 'declaredFlags'>

function decideStrictness(line: TypedLine, node: CommandNode, { env, program = 'tsctl' }: Host) {
  const isServer = node.kind === 'command' && node.isServer
  const strictOrigin = isServer ? undefined : findStrictOrigin(line, env)
  return { strictOrigin, isDropIn: !strictOrigin && isLineOfOriginal(program, node.origin, line) }
}

/** --strict is resolved apart from the other settings, which a command may never need. */
function findStrictOrigin(line: TypedLine, env: Environment): StrictOrigin | undefined {
  const { strict } = line.values
  // The flag of `doctor` has the same name, but fails on its findings instead.
  const isOwnFlag = strict === true && line.declaredFlags.some(({ name }) => name === 'strict')
  if (strict !== undefined && !isOwnFlag) return strict ? '--strict' : undefined
  return parseEnvVariable(strictFlag, env) ? 'TSCTL_STRICT' : undefined
}

/** The order of the checks decides which error a line with several mistakes gets. */
async function decideRun(line: Required<DeclaredLine>, deps: LineDeps) {
  const { argv, path, command, values, explicitFlags } = line
  const { host } = deps
  const strictness = decideStrictness(line, command, host)
  checkEmptyValues(line)
  checkFlagRules(line)

  const flags = withDefaults(line)
  const settings = await deps.loadSettings(line, command)
  const pending: PendingNotices = { notices: [], mistakes: [] }
  const { countFlags, filtersRows, sorting } = command
  const rows = await PlannedRows.load({
    flags: { values, explicitFlags, countFlags, filtersRows, sorting },
    loadRows: () => command.loadRows(flags),
    host,
    settings,
    pending,
  })
  const audience = planAudience(host, { values, getFormat: () => rows.plan.format })
  const isTsctlOnly = command.origin === undefined
  const parts = { isTsctlOnly, audience, rows, pending, settings }
  const invocation: Invocation = { argv, path, parsed: line, ...strictness, ...parts }
  const ctx = toLineContext(invocation, host)

  const { env, program } = ctx
  const prepared = prepare({ ...line, ...strictness, env, program, plan: () => rows.plan })
  await rows.check(argv)
  if (!command.isServer) checkLine(ctx, line)
  await checkFormat(line, prepared)
  return { invocation, prepared: endsWithChildCommand(line, line) ? withChild(prepared) : prepared }

  function prepare(commandLine: CommandLine): PreparedCommand {
    try {
      return command.prepare(flags, commandLine)
    } catch (error) {
      // etcdctl's message for a wrong number of arguments often says that one is missing.
      const text = error instanceof UsageError ? findExtraArgs(line, ctx) : undefined
      if (text !== undefined && audience.gets('remedy')) deps.notify({ kind: 'hint', text })
      throw error
    }
  }
}

/** Returns the values of the command's own flags, without the global flags. */
const withDefaults = ({ declaredFlags, values }: TypedLine): Record<string, unknown> =>
  Object.fromEntries(
    declaredFlags.map(({ key, defaultValue }) => [
      key,
      Object.hasOwn(values, key) ? values[key] : defaultValue,
    ]),
  )

const withChild = (prepared: PreparedCommand): PreparedCommand => ({
  ...prepared,
  startsChildren: true,
})

function toLineContext(invocation: Invocation, { env, program = 'tsctl' }: Host): LineContext {
  const { audience, isDropIn, strictOrigin, pending } = invocation
  return {
    env,
    program,
    audience,
    isDropIn,
    isStrict: strictOrigin !== undefined,
    get settings() {
      return invocation.settings()
    },
    warning: (text) => pending.notices.push({ kind: 'warning', text }),
    mistake: (text) => pending.mistakes.push(text),
  }
}

async function checkFormat(line: ParsedArgs, prepared: PreparedCommand): Promise<void> {
  const { formats, doFormatsDependOnFlags: dependsOnFlags } = prepared
  const format = explicitFormat(line)
  if (format === undefined || formats === 'etcdctl') return
  const { requireFormat } = await import('./flags/supported-formats.js')
  requireFormat(format, formats, { dependsOnFlags })
}
