// This module computes the shell completion candidates for the last argument of a command line.
// Commands and flags come from the same declarations that the parser and help use, so completion
// never suggests one that does not exist.

import { Command, type Option } from 'commander'
import { ownValue } from '../../../platform/own-value.js'
import { formatNames } from '../../output/result.js'
import { defaultFlagValues, type Flag, parseCommandLine } from '../arguments/parse.js'
import {
  type CommandEntry,
  type ResolvedCommand,
  resolveCommand,
} from '../arguments/resolve-command.js'
import { globalFlags } from '../flags/global-flags.js'
import { declareProgramFlags } from '../flags/program-flags.js'
import { loadDeclaredColumns } from '../flags/row-flags.js'
import type { ProgramName } from '../process/program.js'
import { shellNames } from './typed-line.js'

export interface Candidate {
  readonly value: string
  readonly description?: string
}

/** A kind of candidate that must be looked up at run time. */
export type CandidateLookup = 'contexts' | 'keys' | 'members'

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
  /** The command that the preceding arguments resolve to. */
  readonly resolved: ResolvedCommand
}

/**
 * The possible values of each flag that takes one of a fixed set, by flag name. They apply to every
 * command that declares the flag, unless `flagChoicesByCommand` overrides them.
 */
export const flagChoices: Readonly<Record<string, readonly string[]>> = {
  'write-out': formatNames.toSorted(),
  'table-style': ['ascii', 'unicode'],
  color: ['auto', 'always', 'never'],
  consistency: ['l', 's'],
  order: ['ASCEND', 'DESCEND'],
  'sort-by': ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
  load: ['s', 'm', 'l', 'xl'],
  'initial-cluster-state': ['new', 'existing'],
  'auto-compaction-mode': ['periodic', 'revision'],
  'log-level': ['debug', 'info', 'warn', 'error'],
}

/**
 * Overrides of `flagChoices` for flags whose meaning depends on the command, by command and flag
 * name.
 */
export const flagChoicesByCommand: Readonly<
  Record<string, Readonly<Record<string, readonly string[]>>>
> = {
  export: { format: ['env', 'jsonl', 'yaml'] },
  find: { 'sort-by': ['revision', 'size', 'version'] },
  top: { 'sort-by': ['bytes', 'writes'] },
}

/**
 * Returns the candidates for the last of `args`, which is being typed and may be empty. `args` does
 * not include the program name.
 */
export async function findCompletions(
  args: readonly string[],
  table: readonly CommandEntry[],
  program: ProgramName,
): Promise<Completions> {
  const partial = args.at(-1) ?? ''
  const resolved = await resolveCommand(args.slice(0, -1), table, program)
  const { isAfterSeparator, pendingFlag, positionalCount } = scanArgs(resolved)
  const isFlag = partial.startsWith('-') && !isAfterSeparator && pendingFlag === undefined
  const flagPrefix = isFlag ? (/^-[^=]+=/.exec(partial)?.[0] ?? '') : ''
  const flag = pendingFlag ?? findFlag(flagPrefix.slice(0, -1), resolved)
  const base = { resolved, flagPrefix, allowsFiles: false }
  if (flag?.name === 'columns' || flag?.name === 'where') {
    const candidates = await columnCandidates(flag, resolved, partial.slice(flagPrefix.length))
    return { ...base, candidates, mayContinue: true }
  }
  if (flag !== undefined) {
    const syntax = declaredOptions(resolved).find(({ long }) => long === `--${flag.name}`)?.flags
    const allowsFiles = fileFlagPattern.test(flag.name) || fileValuePattern.test(syntax ?? '')
    return { ...base, candidates: flagValueCandidates(flag.name, resolved), allowsFiles }
  }
  if (isFlag) return { ...base, candidates: flagCandidates(resolved) }
  if (isAfterSeparator && runsProgram(resolved))
    return { ...base, candidates: [], allowsFiles: true }
  const candidates = positionalCandidates(resolved, positionalCount, table)
  return { ...base, candidates, allowsFiles: isFileArgument(resolved, positionalCount) }
}

/** Matches the flags of etcd and etcdctl that take a path. Their help calls it a string. */
const fileFlagPattern = /^((dest|discovery)-)?(cacert|cert|key)$|-(file|dir)$|^log-outputs?$/

/** Matches the syntax of a flag whose value may be a path. */
const fileValuePattern = /<(file|dir|folder|source|backup|command|name=dir)>/

const runsProgram = ({ path: [command = ''], remainingArgs }: ResolvedCommand): boolean =>
  ['env', 'lock', 'run', 'watch'].includes(command) || remainingArgs.includes('--while')

function isFileArgument({ node, path }: ResolvedCommand, index: number): boolean {
  if (path[0] === 'run' || (path[0] === 'lock' && index > 0)) return true
  const name = node?.declareArgs(new Command()).registeredArguments[index]?.name() ?? ''
  return /^(file|filename|folder)$/.test(name)
}

const declaredOptions = ({ program, group, node }: ResolvedCommand): readonly Option[] =>
  [declareProgramFlags(program), group?.declareArgs, node?.declareArgs].flatMap(
    (declareArgs) => declareArgs?.(new Command()).options ?? [],
  )

const findFlag = (arg: string, { flags }: ResolvedCommand): Flag | undefined =>
  flags.find(({ name, short }) => arg === `--${name}` || arg === `-${short}`)

interface ScanState {
  /** Whether `--` was seen, after which there are no flags. */
  readonly isAfterSeparator: boolean
  /** The flag whose value is the next argument, if any. */
  readonly pendingFlag: Flag | undefined
  readonly positionalCount: number
}

function scanArgs(resolved: ResolvedCommand): ScanState {
  let pendingFlag: Flag | undefined
  let positionalCount = 0
  for (const [index, arg] of resolved.remainingArgs.entries()) {
    if (pendingFlag !== undefined) {
      pendingFlag = undefined
      continue
    }
    if (arg === '--') {
      positionalCount += resolved.remainingArgs.length - index - 1
      return { isAfterSeparator: true, pendingFlag, positionalCount }
    }
    const flag = findFlag(arg, resolved)
    if (flag?.isBoolean === false) pendingFlag = flag
    if (!arg.startsWith('-')) positionalCount++
  }
  return { isAfterSeparator: false, pendingFlag, positionalCount }
}

const toCandidates = (values: readonly string[] = []): Candidate[] =>
  values.map((value) => ({ value }))

function flagValueCandidates(
  flag: string,
  { path: [command = ''] }: ResolvedCommand,
): Completions['candidates'] {
  if (['context', 'from', 'to'].includes(flag)) return 'contexts'
  return toCandidates(
    ownValue(flagChoicesByCommand[command] ?? {}, flag) ?? ownValue(flagChoices, flag),
  )
}

/** Completes the last name of a list for --columns, or the field of a condition for --where. */
async function columnCandidates(
  flag: Flag,
  { node, remainingArgs, flags, declaredFlags }: ResolvedCommand,
  typed: string,
): Promise<readonly Candidate[]> {
  // The empty argument is the value of the flag, if that is still pending.
  const { values } = parseCommandLine([...remainingArgs, ''], flags)
  const rows =
    node?.kind === 'command'
      ? await node.loadRows({ ...defaultFlagValues(declaredFlags), ...values })
      : undefined
  if (rows === undefined) return []
  const { printable, comparable } = await loadDeclaredColumns(rows)
  if (flag.name === 'where') return toCandidates(comparable.map(({ name }) => name))
  const chosen = typed.split(',').slice(0, -1)
  const names = printable.map(({ name }) => name).filter((name) => !chosen.includes(name))
  return toCandidates(names.map((name) => [...chosen, name].join(',')))
}

function flagCandidates(resolved: ResolvedCommand): readonly Candidate[] {
  const commonFlags = globalFlags.filter((flag) => resolved.flags.includes(flag))
  const options = declaredOptions(resolved).filter(({ hidden }) => !hidden)
  return [
    { value: '--help' },
    ...commonFlags.map(({ name, description }) => ({ value: `--${name}`, description })),
    ...options.map(({ long, description }) => ({ value: long ?? '', description })),
  ]
}

/**
 * Returns the subcommands, or the candidates for the positional argument at the zero-based `index`.
 */
function positionalCandidates(
  { path, node, program }: ResolvedCommand,
  index: number,
  table: readonly CommandEntry[],
): Completions['candidates'] {
  const commandCandidate = (name: string, summary: string): Candidate => {
    return { value: name, description: summary.replaceAll('tsctl', program) }
  }
  const commands = table.map(({ name, summary }) => commandCandidate(name, summary))
  if (node === undefined) return commands
  if (node.kind === 'group') {
    return Object.entries(node.commands).map(([name, { summary }]) =>
      commandCandidate(name, summary),
    )
  }
  const command = path.join(' ')
  if (/^(copy|del|diff|get|mirror (follow|promote|reset))$/.test(command) && index < 2)
    return 'keys'
  if (command === 'role grant-permission' && index === 1) {
    return toCandidates(['read', 'write', 'readwrite'])
  }
  if (index > 0) return []
  if (command === 'completion') return toCandidates(shellNames)
  if (command === 'help') return commands
  if (command === 'auth can-i') return toCandidates(['read', 'write'])
  if (/^context (set|use|show|remove)$/.test(command)) return 'contexts'
  if (/^(member (remove|replace|update|promote)|move-leader)$/.test(command)) return 'members'
  return /^(browse|du|edit|env|export|find|history|ls|put|rollback|top|ui|wait|watch)$/.test(
    command,
  )
    ? 'keys'
    : []
}
