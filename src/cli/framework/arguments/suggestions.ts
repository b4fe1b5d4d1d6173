// This module formats the error for a command line that cannot be parsed: the message, "Did you
// mean this?" suggestions, and a pointer to help. It is loaded only after such an error. When the
// CLI is invoked as etcdctl or etcdutl, it prints what they print: the full usage, and no
// suggestions based on other tools.
import { ownValue } from '../../../platform/own-value.js'
import { formatNames } from '../../output/result.js'
import { goQuote } from '../command.js'
import { formatUsage } from '../manual/help.js'
import type { ParseError, UnknownFlag } from './parse.js'
import {
  type Program,
  type ResolvedCommand,
  resolveCommand,
  UnknownCommandError,
} from './resolve-command.js'
import { similarCommands, similarFlags } from './similar-names.js'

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
  'get-contexts': ['context list'],
  health: ['status', 'endpoint health'],
  keys: ['ls', 'find --name'],
  kv: ['get', 'put', 'del', 'ls'],
  list: ['ls'],
  load: ['import'],
  log: ['history', 'watch'],
  logs: ['history', 'watch'],
  mk: ['put'],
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

/** Maps the flags of other tools to the command that does their job, by command and flag. */
const commandsForFlags: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  find: { ...followFlags('watch --prefix'), delete: 'del --prefix --name GLOB' },
  get: followFlags('watch --initial'),
  history: followFlags('watch --diff'),
  ls: { ...followFlags('watch --prefix'), r: 'find', recursive: 'find' },
}

/** Returns the complete text for standard error. */
export async function formatCommandLineError(
  error: UnknownCommandError | ParseError,
  argv: readonly string[],
  program: Program,
): Promise<string> {
  const { registry, name } = program
  const isTsctl = name === 'tsctl'
  if (error instanceof UnknownCommandError) {
    const { commandName: input, group } = error
    if (group !== undefined) return formatUnknownSubcommand(input, group, name)
    const names = registry.map((entry) => entry.name).filter((it) => it !== 'help')
    const suggestions =
      (isTsctl && ownValue(foreignCommands, input.toLowerCase())) || similarCommands(input, names)
    const errorLine = `Error: unknown command ${goQuote(input)} for "${name}"\n`
    const hint =
      name === 'etcdutl' && suggestions.length === 0
        ? 'etcdutl works only on files. For a running cluster, use etcdctl or tsctl.\n'
        : formatSuggestions(suggestions)
    return `${errorLine}${hint}Run '${name} --help' for usage.\n`
  }
  const resolved = await resolveCommand(argv, registry, name)
  const errorLine = error.message === '' ? '' : `Error: ${error.message}\n`
  if (!isTsctl) return `${errorLine}${formatUsage(resolved, registry)}\n`
  const { unknownFlag } = error
  const isBackupGroup = resolved.path.join() === 'backup'
  const forFlag = unknownFlag === undefined ? [] : flagSuggestions(unknownFlag, resolved)
  const suggestions = isBackupGroup ? backupSuggestions('') : forFlag
  const usage =
    suggestions.length > 0 ? '' : `${formatUsage(resolved, registry).split('\n\n')[0]}\n\n`
  const command = [name, ...resolved.path].join(' ')
  const helpHint = `Run '${command} --help' for its flags.\n`
  const reason = unknownFlag?.name === 'where' ? `${whereRefusal}\n` : ''
  const dashHint = explainDash(error, resolved, suggestions.length > 0)
  return `${dashHint}${errorLine}${reason}${formatSuggestions(suggestions)}${usage}${helpHint}`
}

const whereRefusal = '--where only selects rows to print, or the keys that `del` deletes.'

function formatUnknownSubcommand(
  input: string,
  { path, node }: NonNullable<UnknownCommandError['group']>,
  programName: string,
): string {
  const names = node?.kind === 'group' ? Object.keys(node.commands) : []
  const lowercase = input.toLowerCase()
  const synonyms = subcommandSynonyms.filter((group) => group.includes(lowercase)).flat()
  const equivalents = names.filter((name) => synonyms.includes(name))
  const closestNames = equivalents.length > 0 ? equivalents : similarCommands(input, names)
  const command = [programName, ...path].join(' ')
  const suggestions =
    path[0] === 'backup' && closestNames.length === 0 ? backupSuggestions(lowercase) : closestNames
  const errorLine = `Error: unknown command ${goQuote(input)} for "${command}"\n`
  const hint =
    suggestions.length > 0
      ? formatSuggestions(suggestions)
      : `Available commands: ${names.join(', ')}\n`
  return `${errorLine}${hint}Run '${command} --help' for usage.\n`
}

const formatSuggestions = (suggestions: readonly string[]): string =>
  suggestions.length === 0
    ? ''
    : `\nDid you mean this?\n${suggestions.map((suggestion) => `\t${suggestion}\n`).join('')}\n`

/** Returns the flags or commands to suggest for an unknown flag. */
function flagSuggestions(
  { name, value = '' }: UnknownFlag,
  { path, flags }: ResolvedCommand,
): readonly string[] {
  const command = ownValue(commandsForFlags[path.join(' ')] ?? {}, name.toLowerCase())
  if (command !== undefined) return [command]
  const names = flags.map((flag) => flag.name)
  if (isFormatName(name) && names.includes('write-out'))
    return [names.includes('format') ? '--format' : `-w ${closestFormat(name)}`]
  return similarFlags(name, names).map((it) =>
    it === 'write-out' && isFormatName(value) ? `-w ${closestFormat(value)}` : `--${it}`,
  )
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
