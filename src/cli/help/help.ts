// This module formats help and usage in the layout of etcdctl 3.7, from the same declarations that
// the parser uses. Usage is the short form that follows an error. Help adds the command's manual
// page (a description, examples and notes for scripts) and its fields. Only the first paragraph of
// the description precedes the examples, so that they start on the first screen. Help lists only
// the global flags that `flag-sections.ts` selects, and refers to `tsctl options` for the others.
//
// If the `node` of a `ResolvedCommand` is undefined, the help is that of the root command, `tsctl`.
import { Command, type Option } from 'commander'
import { Secret } from '../../platform/secret.js'
import { defineCommand, etcdctl, goQuote } from '../command.js'
import { kindOf, shorthandOf } from '../command-line/arguments/declaration.js'
import type { ProgramName } from '../command-line/arguments/program.js'
import { type GlobalFlag, globalFlags } from '../command-line/flags/global-flags.js'
import { declareProgramFlags } from '../command-line/flags/program-flags.js'
import {
  type CommandEntry,
  helpSections,
  type ResolvedCommand,
  resolveCommand,
  UnknownCommandError,
} from '../command-line/resolve-command.js'
import { validNames } from '../output/selection/select-rows.js'
import type { FlagSection } from './flag-sections.js'
import { formatDefinitions, formatLines, lineColumnsMax } from './layout.js'
import type { Example } from './page.js'
import { type HelpTopic, helpTopics } from './topics.js'

const programDescription = (program: ProgramName): string =>
  program === 'etcdutl'
    ? 'etcdutl operates on etcd data files, without a server.'
    : `${program} is a command-line client for etcd with a built-in server.\n` +
      'The manual is in the folder docs/ of the npm package tsctl or a release archive.'

/** Returns the full help of a command. Its flags are wrapped at `terminalWidth`, if given. */
export async function formatHelp(
  resolved: ResolvedCommand,
  registry: readonly CommandEntry[],
  terminalWidth?: number,
): Promise<string> {
  // The manual is loaded lazily because the usage text after an error does not need it.
  const { pages } = await import('./pages.js')
  const { findConnectionSection, findReportSection } = await import('./flag-sections.js')
  const name = resolved.path.join(' ')
  const page = pages[name]
  const description =
    page?.description ?? (resolved.summary || programDescription(resolved.program))
  const [introduction = '', ...paragraphs] = description.split('\n\n')
  const details = paragraphs.map((paragraph) => formatLines(paragraph, '  ')).join('\n')
  const notes = (page?.scriptNotes ?? []).map((note) => formatLines(note, '  ')).join('')
  const { program } = resolved
  // The topics describe the client, which etcdutl is not.
  const hasTopics = program !== 'etcdutl'
  const report = await findReportSection(resolved)
  const flagSections = [findConnectionSection(resolved), report].filter((it) => it !== undefined)
  const isReport = report !== undefined && resolved.node !== undefined
  const sections = [
    await formatFields(resolved),
    isReport && hasTopics ? `\n${pointerToFormatting(program)}` : '',
    details === '' ? '' : `\nDetails:\n${details}`,
    notes === '' ? '' : `\nFor scripts:\n${notes}`,
    page?.specialCases === undefined ? '' : `\n${formatLines(pointerToReference(name))}`,
  ].join('')
  const hasOptionsCommand = registry.some((entry) => entry.name === 'options')
  const list = `a list of global command-line options (applies to all commands)`
  const etcdctlHint = `Use "${program} options" for ${list}.`
  const hint = program === 'tsctl' ? formatLines(etcdctlHint) : `${etcdctlHint}\n`
  const topics = resolved.node === undefined && hasTopics ? helpTopics : []
  return [
    `${formatLines(introduction)}\n`,
    formatUsage(resolved, registry, {
      examples: page?.examples,
      topics,
      flagSections,
      terminalWidth,
    }),
    sections === '' ? '' : `${sections}\n`,
    hasOptionsCommand ? hint : '',
  ].join('')
}

const pointerToFormatting = (program: ProgramName): string =>
  `Use "${program} help formatting" for examples of the report flags.\n`

const pointerToReference = (name: string): string =>
  `Special cases are in docs/reference/commands.md, in the section "${name}".`

/** Returns the sections with the fields that --columns and --where accept. */
async function formatFields(resolved: ResolvedCommand): Promise<string> {
  const { node, flags } = resolved
  if (node?.kind !== 'command') return ''
  const { formatFieldList, listFields } = await import('./fields.js')
  const hasFlag = (wanted: string): boolean => flags.some(({ name }) => name === wanted)
  const printed = hasFlag('columns') ? await listFields(resolved, 'printable') : []
  const section = (title: string, lines: readonly string[]): string =>
    lines.length === 0 ? '' : `\nFields for ${title}:\n${formatLines(lines.join('\n'), '  ')}`
  const lines = printed.map((list) => formatFieldList(list))
  const legend = lines.some((line) => line.includes('[')) ? ' ([...]: not printed by default)' : ''
  if (node.filtersRows && lines.length > 0) return section(`--columns and --where${legend}`, lines)
  const compared = hasFlag('where') ? await listFields(resolved, 'comparable') : []
  const comparedLines = compared.map(({ columns }) => validNames(columns).join(' '))
  return section(`--columns${legend}`, lines) + section('--where', comparedLines)
}

const formatExample = ({ title, commands, outputLines }: Example): string =>
  [`# ${title}`, ...commands, ...outputLines].map((line) => `  ${line}\n`).join('')

/** What help adds to the usage. */
interface UsageOptions {
  readonly examples?: readonly Example[] | undefined
  readonly topics?: readonly HelpTopic[]
  readonly flagSections?: readonly FlagSection[]
  readonly terminalWidth?: number | undefined
}

/** Returns the usage line, subcommands and flags of a command. */
export function formatUsage(
  resolved: ResolvedCommand,
  registry: readonly CommandEntry[],
  { examples = [], topics = [], flagSections = [], terminalWidth }: UsageOptions = {},
): string {
  const { program, path, node, group } = resolved
  const name = [program, ...path].join(' ')
  const rootCommand = declareProgramFlags(program)(new Command(program))
  const declaration = node?.declareArgs(new Command(path.at(-1))) ?? rootCommand
  const parentDeclaration = group?.declareArgs(new Command(path.at(-2))) ?? (node && rootCommand)
  const isGroup = node?.kind !== 'command'
  const synopsis = isGroup
    ? `${name} [command]`
    : `${name}${formatPositionals(declaration)} [flags]`
  const sections = [`Usage:\n  ${synopsis}\n`]
  if (examples.length > 0) sections.push(`Examples:\n${examples.map(formatExample).join('\n')}`)
  if (node === undefined) sections.push(...formatRootCommands(registry))
  else if (node.kind === 'group') {
    const rows = Object.entries(node.commands).map(([subcommandName, { summary }]) => ({
      name: subcommandName,
      summary,
    }))
    sections.push(`Available Commands:\n${formatCommandRows(rows)}`)
  }
  if (topics.length > 0)
    sections.push(`Help topics (${name} help TOPIC)\n${formatCommandRows(topics)}`)
  const movedFlags = flagSections.flatMap(({ options }) => options.map(({ long }) => long))
  const localOptions = declaration.options.filter(
    (it) => !it.hidden && !movedFlags.includes(it.long),
  )
  const isPaged = node?.kind === 'command' && node.isPaged && program === 'tsctl'
  const localRows = [
    ...localOptions.map(toFlagRow),
    helpRow(path.at(-1) ?? program),
    ...(isPaged ? [noPagerRow] : []),
  ]
  sections.push(`Flags:\n${formatFlagRows(sortByName(localRows), terminalWidth)}`)
  if (parentDeclaration !== undefined && parentDeclaration.options.length > 0) {
    const inheritedRows = sortByName(parentDeclaration.options.map(toFlagRow))
    sections.push(`Global Flags:\n${formatFlagRows(inheritedRows, terminalWidth)}`)
  }
  // The overview fits in 80 columns in a pipe too. `tsctl options` has each flag on one line.
  const width = terminalWidth ?? (node === undefined ? lineColumnsMax : undefined)
  for (const { title, globals, options } of flagSections) {
    const rows = [...globals.map(toGlobalFlagRow), ...options.map(toFlagRow)]
    sections.push(`${title}:\n${formatFlagRows(rows, width)}`)
  }
  if (isGroup) {
    sections.push(`Use "${name} [command] --help" for more information about a command.\n`)
  }
  return sections.join('\n')
}

/** Returns the positional arguments for the usage line, such as ` <key> [range_end]`. */
function formatPositionals(declaration: Command): string {
  const usage = declaration
    .usage()
    .replace(/\[options\]/, '')
    .trim()
  return usage === '' ? '' : ` ${usage}`
}

function formatRootCommands(registry: readonly CommandEntry[]): string[] {
  const sections: string[] = []
  for (const helpSection of helpSections) {
    const entries = registry.filter((entry) => entry.helpSection === helpSection)
    if (entries.length > 0) sections.push(`${helpSection}\n${formatCommandRows(entries)}`)
  }
  return sections
}

const sortByName = <T extends { readonly name: string }>(rows: readonly T[]): T[] =>
  rows.toSorted((a, b) => (a.name < b.name ? -1 : 1))

function formatCommandRows(entries: readonly { name: string; summary: string }[]): string {
  const width = Math.max(11, ...entries.map(({ name }) => name.length))
  return sortByName(entries)
    .map(({ name, summary }) => `  ${name.padEnd(width)} ${summary}\n`)
    .join('')
}

interface FlagRow {
  readonly short: string | undefined
  readonly name: string
  readonly placeholder: string | undefined
  readonly description: string
  /** The formatted default value, or undefined if none is shown. */
  readonly defaultText: string | undefined
}

function toFlagRow(option: Option): FlagRow {
  const [, placeholder] = /[<[]([^>\]]+)[>\]]/.exec(option.flags) ?? []
  return {
    short: shorthandOf(option),
    name: (option.long ?? '').replace(/^--/, ''),
    placeholder,
    description: describeOption(option),
    defaultText: option.defaultValueDescription ?? formatDefault(option.defaultValue),
  }
}

function toGlobalFlagRow(flag: GlobalFlag): FlagRow {
  // Show a duration as it is typed (`5s`), not in milliseconds as it is stored.
  const isDuration = flag.placeholder === 'duration'
  return { ...flag, defaultText: isDuration ? flag.defaultText : formatDefault(flag.default) }
}

/** Adds the choices of a flag to its description, unless that already names all of them. */
export function describeOption(option: Option): string {
  const kind = kindOf(option)
  const words = option.description.split(/[^\w.-]+/)
  if (typeof kind !== 'object' || kind.every((it) => words.includes(it))) return option.description
  return `${option.description} (${kind.join(', ')})`
}

const helpRow = (name: string): FlagRow => ({
  short: 'h',
  name: 'help',
  placeholder: undefined,
  description: `help for ${name}`,
  defaultText: undefined,
})

const noPagerRow: FlagRow = {
  ...helpRow(''),
  short: undefined,
  name: 'no-pager',
  description: 'do not pipe output into a pager',
}

/** Formats a default value. Returns undefined for empty, zero and false, which are not shown. */
function formatDefault(value: unknown): string | undefined {
  if (value instanceof Secret) return undefined
  if (typeof value === 'string') return value === '' ? undefined : goQuote(value)
  if (Array.isArray(value)) return value.length === 0 ? undefined : `[${value.join(',')}]`
  const isZeroValue = value === undefined || value === false || value === 0 || value === 0n
  return isZeroValue ? undefined : String(value)
}

/** Formats flags with their descriptions aligned and wrapped at `width`. */
function formatFlagRows(rows: readonly FlagRow[], width: number | undefined): string {
  const definitions = rows.map(({ short, name, placeholder, description, defaultText }) => {
    const shorthand = short === undefined ? '    ' : `-${short}, `
    const defaultSuffix = defaultText === undefined ? '' : ` (default ${defaultText})`
    return {
      term: `  ${shorthand}--${name}${placeholder === undefined ? '' : ` ${placeholder}`}`,
      description: description + defaultSuffix,
    }
  })
  return formatDefinitions(definitions, width)
}

/** Returns the text of `tsctl options`. Without a `terminalWidth`, each flag takes one line. */
export function formatGlobalFlags(terminalWidth: number | undefined): string {
  const rows = sortByName(globalFlags.map(toGlobalFlagRow))
  const title = 'The following options can be passed to any command:'
  return `${formatLines(title, '', terminalWidth)}\n${formatFlagRows(rows, terminalWidth)}`
}

/** Creates the `help` command for the commands in `registry`. */
export const createHelpCommand = (registry: readonly CommandEntry[]) =>
  defineCommand({
    origin: etcdctl(),
    isPaged: true,
    declareArgs: (command) => command.argument('[command...]', 'commandName'),
    options: (_flags: unknown, args) => args,
    async run(ctx, args) {
      const { program } = ctx
      const topic = helpTopics.find(({ name }) => name === args.join())
      if (topic !== undefined) return ctx.out.write(await topic.load())
      try {
        const resolved = await resolveCommand(args, registry, program)
        await ctx.out.write(await formatHelp(resolved, registry, ctx.out.terminalWidth))
      } catch (error) {
        if (!(error instanceof UnknownCommandError)) throw error
        const quotedTopic = args.map((arg) => `\`${arg}\``).join(' ')
        const usage = formatUsage(await resolveCommand([], registry, program), registry)
        ctx.writeStderr(`Unknown help topic [${quotedTopic}]\n${usage}`)
      }
    },
  })
