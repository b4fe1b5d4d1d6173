// This module computes the shell completion candidates for the last argument of a command line.
// Commands and flags come from the same declarations that the parser and help use, so completion
// never suggests one that does not exist.

import { defaultFlagValues, kindOf } from '../../command-line/arguments/declaration.js'
import type { ValueKind } from '../../command-line/arguments/flag-values.js'
import { type Flag, type ParsedArgs, parseCommandLine } from '../../command-line/arguments/parse.js'
import type { ProgramName } from '../../command-line/arguments/program.js'
import { loadDeclaredColumns } from '../../command-line/flags/row-flags.js'
import {
  type CommandEntry,
  endsWithChildCommand,
  type ResolvedCommand,
  resolveCommand,
} from '../../command-line/resolve-command.js'
import { withoutTitle } from '../../output/selection/column-titles.js'
import { helpTopics } from '../topics.js'

export interface Candidate {
  readonly value: string
  readonly description?: string
}

/** A command line cannot hold a control character or invalid UTF-8. */
export const canOffer = (value: string): boolean => !/[\p{Cc}\p{Cs}]/u.test(value)

/** A kind of candidate that must be looked up at run time. */
export type CandidateLookup = 'contexts' | 'keys' | 'leases' | 'members'

export interface Completions {
  /**
   * The text to put before each candidate, such as `--write-out=` when completing an attached
   * value.
   */
  readonly flagPrefix: string
  /** The candidates, or the kind of candidate that the caller has to look up. */
  readonly candidates: readonly Candidate[] | CandidateLookup
  /** Whether a file name is valid too. */
  readonly allowsFiles: boolean
  /** Whether the argument may continue after a candidate, as a list of columns does. */
  readonly mayContinue?: boolean
  /** The command that the preceding arguments resolve to, without a flag that lacks its value. */
  readonly resolved: ResolvedCommand
}

/**
 * Returns the candidates for the last of `args`, which is being typed and may be empty. `args` does
 * not include the program name.
 */
export async function findCompletions(
  args: readonly string[],
  registry: readonly CommandEntry[],
  program: ProgramName,
): Promise<Completions> {
  const partial = args.at(-1) ?? ''
  const resolved = await resolveCommand(args.slice(0, -1), registry, program)
  const { pendingFlag, ...scanned } = scanArgs(resolved)
  const isAfterSeparator = scanned.positionalsBeforeSeparator !== undefined
  const isFlag = partial.startsWith('-') && !isAfterSeparator && pendingFlag === undefined
  const flagPrefix = isFlag ? (/^-[^=]+=/.exec(partial)?.[0] ?? '') : ''
  const flag = pendingFlag ?? findFlag(flagPrefix.slice(0, -1), resolved)
  const remainingArgs = resolved.remainingArgs.slice(0, pendingFlag ? -1 : undefined)
  const base = { resolved: { ...resolved, remainingArgs }, flagPrefix, allowsFiles: false }
  if (isFlag && flag === undefined) return { ...base, candidates: flagCandidates(resolved) }
  const kind = flag === undefined ? positionalKind(resolved, scanned) : flag.parse.kind
  switch (kind) {
    case 'columns':
    case 'sortField':
    case 'condition': {
      const candidates = await columnCandidates(kind, resolved, partial.slice(flagPrefix.length))
      return { ...base, candidates, mayContinue: kind !== 'sortField' }
    }
    case 'commandName':
      return {
        ...base,
        candidates: [...commandCandidates(resolved, registry), ...topicCandidates(resolved)],
      }
    case 'path':
    case 'childCommand':
      return { ...base, candidates: [], allowsFiles: true }
    case 'urls':
    case 'name':
    case 'keyIsPrefix':
      return { ...base, candidates: [] }
    case 'prefix':
    case 'rangeEnd':
      // The prefix in a flag is often that of a file or of another cluster.
      return { ...base, candidates: flag === undefined ? 'keys' : [] }
    case 'source':
      return { ...base, candidates: 'contexts', allowsFiles: true }
    default:
      return { ...base, candidates: typeof kind === 'string' ? `${kind}s` : toCandidates(kind) }
  }
}

/** Returns the kind of the positional argument that follows the `scanned` ones. */
function positionalKind(resolved: ResolvedCommand, scanned: ScannedArgs): ValueKind | undefined {
  if (resolved.node?.kind !== 'command') return 'commandName'
  const positionals = [...scanned.positionals, '']
  if (endsWithChildCommand(resolved, { ...scanned, positionals })) return 'childCommand'
  const argument = resolved.declaredArgs[scanned.positionals.length]
  // An argument such as `[-- command…]` is valid only after the separator.
  return argument === undefined || argument.name().startsWith('--') ? undefined : kindOf(argument)
}

const findFlag = (arg: string, { flags }: ResolvedCommand): Flag | undefined =>
  flags.find(({ name, short }) => arg === `--${name}` || arg === `-${short}`)

type ScannedArgs = Omit<ParsedArgs, 'explicitFlags' | 'typedFlags'>

/** Unlike the parser, this accepts any line. The next argument is the value of `pendingFlag`. */
function scanArgs(resolved: ResolvedCommand): ScannedArgs & { pendingFlag: Flag | undefined } {
  const values: Record<string, boolean> = {}
  const positionals: string[] = []
  let pendingFlag: Flag | undefined
  let positionalsBeforeSeparator: number | undefined
  for (const arg of resolved.remainingArgs) {
    const flag = findFlag(arg, resolved)
    if (pendingFlag !== undefined) pendingFlag = undefined
    else if (positionalsBeforeSeparator !== undefined || !arg.startsWith('-')) positionals.push(arg)
    else if (arg === '--') positionalsBeforeSeparator = positionals.length
    else if (flag?.isBoolean) values[flag.key] = true
    else pendingFlag = flag
  }
  return { values, positionals, positionalsBeforeSeparator, pendingFlag }
}

const toCandidates = (values: readonly string[] = []): Candidate[] =>
  values.map((value) => ({ value }))

/** Completes the last name of a list for --columns, or the field of --where or --sort-by. */
async function columnCandidates(
  kind: 'columns' | 'condition' | 'sortField',
  { node, remainingArgs, flags, declaredFlags }: ResolvedCommand,
  typed: string,
): Promise<readonly Candidate[]> {
  // The last argument stands for the value of the flag, if that is still pending.
  const { values } = parseCommandLine([...remainingArgs, 'key'], flags)
  const rows =
    node?.kind === 'command'
      ? await node.loadRows({ ...defaultFlagValues(declaredFlags), ...values })
      : undefined
  if (rows === undefined) return []
  const { printable, comparable } = await loadDeclaredColumns(rows)
  const fields = comparable.map(({ name }) => name)
  if (kind === 'condition') return toCandidates(fields)
  if (kind === 'sortField') {
    const words = (node?.kind === 'command' && node.sorting?.words) || []
    return toCandidates([...new Set([...words, ...fields])])
  }
  const chosen = typed.split(',').slice(0, -1).map(withoutTitle)
  // The title of `TITLE:FIELD` stays as it was typed.
  const start = /^(?:.*,)?(?:(?!value\.)[^:]*:)?/is.exec(typed)?.[0] ?? ''
  const names = printable.map(({ name }) => name).filter((name) => !chosen.includes(name))
  return toCandidates(names.map((name) => start + name))
}

const flagCandidates = ({ flags }: ResolvedCommand): readonly Candidate[] => [
  { value: '--help' },
  ...flags.flatMap(({ name, description }) =>
    description ? { value: `--${name}`, description } : [],
  ),
]

/** Returns the topics for the `help` command. As in its overview, etcdutl lists none. */
const topicCandidates = ({ path, program }: ResolvedCommand): readonly Candidate[] =>
  path.join() === 'help' && program !== 'etcdutl'
    ? helpTopics.map(({ name, summary }) => ({ value: name, description: summary }))
    : []

/** Returns the subcommands of a group, and otherwise the commands of the program. */
function commandCandidates({ node, program }: ResolvedCommand, registry: readonly CommandEntry[]) {
  const entries =
    node?.kind === 'group'
      ? Object.entries(node.commands)
      : registry.map((it) => [it.name, it] as const)
  return entries.map(([value, { summary }]): Candidate => {
    return { value, description: summary.replaceAll('tsctl', program) }
  })
}
