// This module finds what was meant by a command line that cannot be parsed, and writes the "Did you
// mean this?" suggestions. Under the name etcdctl or etcdutl, it suggests only similar commands, as
// those programs do.

import { ownValue } from '../../platform/own-value.js'
import { kindOf } from '../command-line/arguments/declaration.js'
import {
  describeDetachedValue,
  findDetachedValues,
} from '../command-line/arguments/detached-value.js'
import type { ParseError, UnknownFlag } from '../command-line/arguments/parse.js'
import {
  equivalentFlag,
  similarCommands,
  similarFlags,
} from '../command-line/arguments/similar-names.js'
import { ColumnListError, globalFlags } from '../command-line/flags/global-flags.js'
import {
  collectFlags,
  findCommandIndex,
  type Program,
  type ResolvedCommand,
  resolveCommand,
  UnknownCommandError,
} from '../command-line/resolve-command.js'
import { describeUnknownCommand, type UsageAdvice } from '../help/usage-error.js'
import { formatNames } from '../output/format-traits.js'
import { explainQuotes } from '../output/selection/foreign-paths.js'
import { adviseOnRecursiveFlag } from './recursive-flag.js'

/** Maps command names from other tools and from etcd 2 to the equivalent tsctl commands. */
const foreignCommands: Readonly<Record<string, readonly string[]>> = {
  apply: ['import'],
  cat: ['get'],
  'cluster-health': ['status', 'endpoint health'],
  config: ['context'],
  count: ['get --prefix --count-only', 'ls -l'],
  create: ['put'],
  'current-context': ['context show'],
  delete: ['del'],
  dump: ['export'],
  'exec-watch': ['watch KEY -- COMMAND'],
  'get-contexts': ['context list'],
  health: ['status', 'endpoint health'],
  keys: ['ls', 'find --name'],
  kv: ['get', 'put', 'del', 'ls'],
  list: ['ls'],
  load: ['import'],
  log: ['history', 'watch'],
  logs: ['history', 'watch'],
  mk: ['put --if-absent'],
  move: ['copy --move'],
  mv: ['copy --move'],
  cp: ['copy'],
  read: ['get'],
  remove: ['del'],
  rename: ['copy --move'],
  restore: ['rollback', 'snapshot restore'],
  rm: ['del'],
  rmdir: ['del'],
  save: ['snapshot save'],
  set: ['put'],
  'set-context': ['context set'],
  start: ['server'],
  tree: ['ls'],
  undo: ['rollback'],
  update: ['put'],
  'use-context': ['context use'],
  write: ['put'],
}

/** Groups of subcommand names that are synonyms. */
const subcommandSynonyms: readonly (readonly string[])[] = [
  ['add', 'create', 'new', 'grant', 'set'],
  ['remove', 'delete', 'del', 'rm', 'revoke', 'disarm'],
  ['list', 'ls'],
  ['get', 'show', 'info', 'describe', 'view', 'current', 'timetolive'],
  ['set', 'edit', 'update', 'change', 'modify'],
  ['use', 'switch', 'select'],
  ['save', 'backup', 'create', 'take'],
  ['passwd', 'password'],
]

/**
 * Returns suggestions for an invalid use of `backup`. `input` is the unknown subcommand, if any.
 * Users may expect `backup FILE` from other tools, or `backup --data-dir … --backup-dir …` from
 * etcd 2.
 */
const backupSuggestions = (input: string): readonly string[] =>
  input === 'restore' ? ['rollback', 'snapshot restore'] : ['snapshot save', 'backup follow']

const followFlags = (command: string) => ({ f: command, follow: command, watch: command })

const printFlags = (command: string) =>
  Object.fromEntries(
    ['get', 'print', 'print-value', 'print-value-only', 'raw', 'show'].map((it) => [it, command]),
  )

const revisionFlags = (counterpart: string) => ({ rev: counterpart, revision: counterpart })
const pastState = revisionFlags('--from')

/** --command-timeout limits a request, and does not end a command that runs until it is stopped. */
const noTimeout = { timeout: '' }

/**
 * Maps the flags of other tools and commands to the flag or command that does their job, by command
 * and flag. It precedes `equivalentFlag`, and an empty text means that nothing does the job.
 */
export const counterparts: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'backup follow': noTimeout,
  browse: { ...pastState, ...noTimeout },
  'check datascale': { all: '' },
  'check perf': { all: '' },
  copy: pastState,
  diff: pastState,
  du: pastState,
  elect: noTimeout,
  env: { ...pastState, ...noTimeout },
  export: pastState,
  find: {
    ...pastState,
    ...followFlags('watch --prefix'),
    delete: 'del PREFIX/ --prefix --name GLOB',
  },
  get: followFlags('watch --initial'),
  history: { ...revisionFlags('--since'), ...followFlags('watch --diff') },
  'lease keep-alive': noTimeout,
  'lease list': { keys: '--columns id,keys' },
  lock: { timeout: '--wait' },
  ls: { ...pastState, ...followFlags('watch --prefix'), r: 'find', recursive: 'find' },
  'make-mirror': noTimeout,
  'mirror follow': noTimeout,
  rollback: pastState,
  run: noTimeout,
  top: { timeout: '--for' },
  ui: { ...pastState, ...noTimeout },
  'user add': { p: '--new-user-password', pass: '--new-user-password' },
  wait: printFlags('watch --initial --count 1'),
  watch: { once: '--count 1', 'after-index': '--rev' },
}

export async function adviseOnUsage(
  error: UnknownCommandError | ParseError,
  argv: readonly string[],
  program: Program,
): Promise<UsageAdvice> {
  const { registry, name } = program
  if (error instanceof UnknownCommandError) return adviseOnCommand(error, argv, program)
  if (name !== 'tsctl' && !(error.cause instanceof ColumnListError)) return {}
  const resolved = await resolveCommand(argv, registry, name)
  const inMessage =
    error.cause instanceof ColumnListError ? `; ${explainQuotes(error.cause.list)}` : ''
  const { unknownFlag } = error
  const unknownSubcommand = unknownFlag && findUnknownSubcommand(unknownFlag, resolved)
  if (unknownSubcommand !== undefined) {
    const { before = '', after = '' } = adviseOnCommand(unknownSubcommand, argv, program)
    const message = describeUnknownCommand(unknownSubcommand, name)
    return { before: `${before}${message}\n${after}`, replacesUsage: true }
  }
  const isBackupGroup = resolved.path.join() === 'backup'
  const advice = unknownFlag && adviseOnRecursiveFlag(unknownFlag, resolved)
  const forFlag =
    advice?.suggestions ?? (unknownFlag && (await flagSuggestions(unknownFlag, resolved, program)))
  const explanation = unknownFlag && explainFlag(unknownFlag, resolved, forFlag?.length !== 0)
  const suggestions = isBackupGroup ? backupSuggestions('') : explanation ? [] : (forFlag ?? [])
  const reason = unknownFlag?.name === 'where' ? `${whereRefusal}\n` : ''
  const replacesUsage = suggestions.length > 0
  const before = explanation ?? advice?.explanation ?? explainDash(error, resolved, replacesUsage)
  return { before, inMessage, after: reason + formatSuggestions(suggestions), replacesUsage }
}

const whereRefusal = '--where only selects rows to print, or the keys that `del` deletes.'

/** A group does not know the flags of the subcommand that was meant, so parsing fails on those. */
function findUnknownSubcommand(
  { positionalsBefore }: UnknownFlag,
  resolved: ResolvedCommand,
): UnknownCommandError | undefined {
  const { node, remainingArgs, flags } = resolved
  if (node?.kind !== 'group' || positionalsBefore === 0) return undefined
  const name = remainingArgs[findCommandIndex(remainingArgs, flags) ?? -1]
  return name === undefined ? undefined : new UnknownCommandError(name, resolved)
}

function adviseOnCommand(
  { commandName: input, group }: UnknownCommandError,
  argv: readonly string[],
  { name, registry }: Program,
): UsageAdvice {
  const names =
    group?.node?.kind === 'group'
      ? Object.keys(group.node.commands)
      : registry.map((entry) => entry.name).filter((it) => it !== 'help')
  // A flag's value was taken for the command if the real command follows it.
  const detached = findDetachedValues(argv).find(
    ({ index }) => argv[index] === input && argv.slice(index).some((arg) => names.includes(arg)),
  )
  if (name === 'tsctl' && detached !== undefined)
    return { before: `${describeDetachedValue(detached)}\n` }
  const after =
    group === undefined
      ? suggestCommands(input, names, name)
      : suggestSubcommands(input, names, group.path)
  return { after }
}

function suggestCommands(
  input: string,
  names: readonly string[],
  program: Program['name'],
): string {
  const suggestions =
    (program === 'tsctl' && ownValue(foreignCommands, input.toLowerCase())) ||
    similarCommands(input, names)
  return program === 'etcdutl' && suggestions.length === 0
    ? 'etcdutl works only on files. For a running cluster, use etcdctl or tsctl.\n'
    : formatSuggestions(suggestions)
}

function suggestSubcommands(
  input: string,
  names: readonly string[],
  path: readonly string[],
): string {
  const lowercase = input.toLowerCase()
  const synonyms = subcommandSynonyms.filter((group) => group.includes(lowercase)).flat()
  const equivalents = names.filter((name) => synonyms.includes(name))
  const closestNames = equivalents.length > 0 ? equivalents : similarCommands(input, names)
  const suggestions =
    path[0] === 'backup' && closestNames.length === 0 ? backupSuggestions(lowercase) : closestNames
  return suggestions.length > 0
    ? formatSuggestions(suggestions)
    : `Available commands: ${names.join(', ')}\n`
}

const formatSuggestions = (suggestions: readonly string[]): string =>
  suggestions.length === 0
    ? ''
    : `\nDid you mean this?\n${suggestions.map((suggestion) => `\t${suggestion}\n`).join('')}\n`

/** The letters that other tools follow with a value, as in `-ojson` or `-pSECRET`. */
const lettersWithValue = ['C', 'o', 'p', 'u']

/** Returns the flags or commands to suggest for an unknown flag. */
async function flagSuggestions(
  { name: parsedName, word = parsedName, value = '' }: UnknownFlag,
  { path, flags }: ResolvedCommand,
  program: Program,
): Promise<readonly string[]> {
  // `-field=x` is a long flag with one dash, and says nothing about `-f`.
  const name = lettersWithValue.includes(parsedName) ? parsedName : word
  const counterpart = ownValue(counterparts[path.join(' ')] ?? {}, name.toLowerCase())
  if (counterpart !== undefined) return counterpart === '' ? [] : [counterpart]
  const names = flags.map((flag) => flag.name)
  if (isFormatName(name) && names.includes('write-out'))
    return [names.includes('format') ? '--format' : `-w ${closestFormat(name)}`]
  const similar = similarFlags(name, names)
  // `-prefix` has the name of one of the command's own flags.
  const isGuess = similar.length > 0 && !names.includes(name) && !equivalentFlag(name, names)
  if (isGuess && (await isFlagOfAnyCommand(name, program))) return []
  return similar.map((it) =>
    it === 'write-out' && isFormatName(value) ? `-w ${closestFormat(value)}` : `--${it}`,
  )
}

/** A real flag is no typo, so a flag with a similar name is not what the user has meant. */
async function isFlagOfAnyCommand(name: string, { registry }: Program): Promise<boolean> {
  if (globalFlags.some((flag) => flag.name === name)) return true
  const nodes = await Promise.all(registry.map((entry) => entry.load()))
  const subcommands = nodes.flatMap((node) =>
    node.kind === 'group' ? Object.values(node.commands).map(({ command }) => command) : [],
  )
  return [...nodes, ...subcommands].some(({ declareArgs }) =>
    collectFlags(declareArgs).some((flag) => flag.name === name),
  )
}

/** Returns the line for a flag that is misplaced or needless, which no other flag can replace. */
function explainFlag(
  flag: UnknownFlag,
  resolved: ResolvedCommand,
  hasSuggestion: boolean,
): string | undefined {
  const command = `\`${resolved.path.join(' ')}\``
  if (followsChildCommand(flag, resolved, hasSuggestion)) {
    const advice = `put \`--\` before that command, and all flags of ${command} before the \`--\``
    return `the flags of the command to run are read as flags of ${command}; ${advice}\n`
  }
  if (resolved.path[0] === 'put' && namesValueFile(flag, resolved))
    return `${command} reads a file from standard input; use \`put KEY < FILE\`\n`
  if (formattingFlags.includes(flag.name))
    return `there is no --${flag.name}; \`tsctl help formatting\` shows how to print fields\n`
  const [argument] = resolved.declaredArgs
  if (flag.name !== 'prefix' || !argument || kindOf(argument) !== 'prefix') return undefined
  const meaning = 'its argument already is a prefix, so /app selects all keys under /app/'
  return `${command} needs no --prefix: ${meaning}\n`
}

/** The flags with which other tools read a value from a file. */
const fileFlags = ['file', 'filename', 'from-file', 'value-file', 'data-file', 'input-file']

/** `-foo`, and `-f` without an argument, are more likely a value that begins with a dash. */
const namesValueFile = ({ name, value }: UnknownFlag, { remainingArgs }: ResolvedCommand) =>
  name === 'f'
    ? value !== undefined && remainingArgs.some((arg) => /^-(f|file|from-file)(=|$)/.test(arg))
    : fileFlags.includes(name)

/** The flags with which gh and kubectl format their output. */
const formattingFlags = ['jq', 'template', 'no-headers']

/** Returns whether the command for a child process has begun before `flag`, without a `--`. */
function followsChildCommand(
  { name, positionalsBefore }: UnknownFlag,
  { declaredArgs, flags, remainingArgs }: ResolvedCommand,
  hasSuggestion: boolean,
): boolean {
  const hasChildFlag = flags.some(
    (flag) => flag.parse.kind === 'childCommand' && remainingArgs.includes(`--${flag.name}`),
  )
  if (hasChildFlag) return positionalsBefore > declaredArgs.length
  const index = declaredArgs.findIndex((argument) => kindOf(argument) === 'childCommand')
  if (index < 0) return false
  // In `watch KEY sh -c`, the program takes the place of the optional end of the range.
  const mayBeProgram = index > 1 && positionalsBefore === index
  return positionalsBefore > index || (mayBeProgram && (name.length === 1 || !hasSuggestion))
}

const isFormatName = (text: string): boolean => formatNames.some((name) => name === text)

/** Users of other tools expect readable JSON, but `json` has etcdctl's base64. */
const closestFormat = (name: string): string => (name === 'json' ? 'jsonl' : name)

/** Returns the line for a key or a value that was taken for a flag, or '' if it is unlikely. */
function explainDash(error: ParseError, { path }: ResolvedCommand, hasSuggestion: boolean): string {
  const isPut = path[0] === 'put'
  // A single letter is weak evidence for a suggestion, because `-param` may be a value.
  const { name } = error.unknownFlag ?? {}
  const mayBeValue = isPut && name !== undefined && (name.length === 1 || !hasSuggestion)
  if (!error.isText && !mayBeValue) return ''
  const advice = isPut
    ? 'use `put [FLAGS] -- KEY VALUE`, or pass the value on standard input'
    : 'put `--` before it, and all flags before the `--`'
  return `an argument that begins with a dash is read as a flag; ${advice}\n`
}
