// help.ts: help and usage in the layout of etcdctl 3.7, made from the declaration that the parser
// reads too. Usage is the part that follows an error. Help adds what the manual says: what the
// command is for, examples, notes for scripts. The last line says where the global flags are, which
// are left out everywhere else.
import { Command, type Option } from 'commander'
import { defineCommand, goQuote } from './context.js'
import { type Entry, type Found, find, groups, UnknownCommandError } from './find.js'
import { globalFlags } from './global-flags.js'
import type { Example } from './manual/page.js'
import { type ProgramName, toolWords } from './program.js'

const about = (tool: ProgramName): string =>
  tool === 'etcdutl'
    ? 'etcdutl works on the files of etcd, without a server.'
    : `${tool} talks to etcd, and brings a server of its own.`

export async function helpText(found: Found, table: readonly Entry[]): Promise<string> {
  // Late, because an error prints usage without it.
  const { pages } = await import('./manual/pages.js')
  const page = pages[found.path.join(' ')]
  const description = page?.about ?? (found.summary || about(found.tool))
  const notes = (page?.scripts ?? []).map((note) => `  ${wrapped(note, '  ')}\n`).join('')
  const options = table.some(({ name }) => name === 'options')
  const { tool } = found
  const list = `a list of global command-line options (applies to all commands)`
  const hint = `Use "${tool} options" for ${list}.`
  return [
    `${description
      .split('\n')
      .map((line) => wrapped(line))
      .join('\n')}\n\n`,
    usageText(found, table, page?.examples),
    notes === '' ? '' : `\nFor scripts:\n${notes}\n`,
    options ? `${hint}\n` : '',
  ].join('')
}

/** Columns of a line of text: what most terminals have. */
const lineColumnsMax = 80

/** Lines that are too long are broken at blanks; `indent` stands before those that follow. */
function wrapped(text: string, indent = ''): string {
  let column = indent.length
  return text
    .split(' ')
    .map((word, at) => {
      const isNew = at > 0 && column + 1 + word.length > lineColumnsMax
      column = isNew ? indent.length + word.length : column + word.length + (at > 0 ? 1 : 0)
      return `${at === 0 ? '' : isNew ? `\n${indent}` : ' '}${word}`
    })
    .join('')
}

const exampleText = ({ what, run }: Example): string =>
  `  # ${what}\n${run.map((line) => `  ${line}\n`).join('')}`

export function usageText(
  found: Found,
  table: readonly Entry[],
  examples: readonly Example[] = [],
): string {
  const { tool, path, defined, group } = found
  const name = [tool, ...path].join(' ')
  const ofTool = toolWords(tool)(new Command(tool))
  const declared = defined?.words(new Command(path.at(-1))) ?? ofTool
  const inherited = group?.words(new Command(path.at(-2))) ?? (defined && ofTool)
  const isGroup = defined?.kind !== 'command'
  const sections = [
    `Usage:\n${isGroup ? `  ${name} [command]` : `  ${name}${operands(declared)} [flags]`}\n`,
  ]
  if (examples.length > 0) sections.push(`Examples:\n${examples.map(exampleText).join('\n')}`)
  if (defined === undefined) sections.push(...rootCommands(table))
  else if (defined.kind === 'group') {
    const rows = Object.entries(defined.commands).map(([word, { summary }]) => ({
      name: word,
      summary,
    }))
    sections.push(`Available Commands:\n${commandRows(rows)}`)
  }
  const shown = declared.options.filter(({ hidden }) => !hidden)
  const isPaged = defined?.kind === 'command' && defined.isPaged && tool === 'tsctl'
  const local = [...shown.map(row), helpRow(path.at(-1) ?? tool), ...(isPaged ? [noPagerRow] : [])]
  sections.push(`Flags:\n${flagRows(local)}`)
  if (inherited !== undefined && inherited.options.length > 0) {
    sections.push(`Global Flags:\n${flagRows(inherited.options.map(row))}`)
  }
  if (isGroup) {
    sections.push(`Use "${name} [command] --help" for more information about a command.\n`)
  }
  return sections.join('\n')
}

/** ` <key> [range_end]`, or what the declaration says instead. */
function operands(declared: Command): string {
  const usage = declared
    .usage()
    .replace(/\[options\]/, '')
    .trim()
  return usage === '' ? '' : ` ${usage}`
}

function rootCommands(table: readonly Entry[]): string[] {
  const sections: string[] = []
  for (const group of groups) {
    const entries = table.filter((entry) => entry.group === group)
    if (entries.length > 0) sections.push(`${group}\n${commandRows(entries)}`)
  }
  return sections
}

function commandRows(entries: readonly { name: string; summary: string }[]): string {
  const width = Math.max(11, ...entries.map(({ name }) => name.length))
  return [...entries]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, summary }) => `  ${name.padEnd(width)} ${summary}\n`)
    .join('')
}

interface FlagRow {
  readonly short: string | undefined
  readonly name: string
  readonly placeholder: string | undefined
  readonly description: string
  /** As shown; undefined when there is nothing to tell. */
  readonly defaultText: string | undefined
}

function row(option: Option): FlagRow {
  const [, placeholder] = /[<[]([^>\]]+)[>\]]/.exec(option.flags) ?? []
  return {
    short: option.short?.replace(/^-/, ''),
    name: (option.long ?? '').replace(/^--/, ''),
    placeholder,
    description: option.description,
    defaultText: option.defaultValueDescription ?? defaultText(option.defaultValue),
  }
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
  description: 'on a terminal, print without a pager',
}

/** A default that is no news (nothing, zero, no) is not shown. */
function defaultText(value: unknown): string | undefined {
  if (typeof value === 'string') return value === '' ? undefined : goQuote(value)
  if (Array.isArray(value)) return value.length === 0 ? undefined : `[${value.join(',')}]`
  const isNothing = value === undefined || value === false || value === 0 || value === 0n
  return isNothing ? undefined : String(value)
}

/** Flags by name, their descriptions in one column. */
function flagRows(rows: readonly FlagRow[]): string {
  const terms = rows.map(({ short, name, placeholder }) => {
    const letters = short === undefined ? '    ' : `-${short}, `
    return `  ${letters}--${name}${placeholder === undefined ? '' : ` ${placeholder}`}`
  })
  const width = Math.max(...terms.map((term) => term.length))
  return rows
    .map((flag, at) => ({ flag, term: terms[at] ?? '' }))
    .sort((a, b) => (a.flag.name < b.flag.name ? -1 : 1))
    .map(({ flag, term }) => {
      const initial = flag.defaultText === undefined ? '' : ` (default ${flag.defaultText})`
      return `${term.padEnd(width)}   ${flag.description}${initial}\n`
    })
    .join('')
}

/** The flags of every command, for `options`. */
export function globalFlagRows(): string {
  return flagRows(
    globalFlags.map((flag) => {
      // A duration is shown as it is written, not in the milliseconds that it is kept in.
      const isDuration = flag.placeholder === 'duration'
      return { ...flag, defaultText: isDuration ? flag.defaultText : defaultText(flag.default) }
    }),
  )
}

export const helpCommand = (table: readonly Entry[]) =>
  defineCommand({
    isPaged: true,
    words: (command) => command.argument('[command...]'),
    options: (_flags: unknown, args) => args,
    async run(ctx, topic) {
      const { program } = ctx
      try {
        await ctx.write(await helpText(await find(topic, table, program), table))
      } catch (error) {
        if (!(error instanceof UnknownCommandError)) throw error
        const words = topic.map((word) => `\`${word}\``).join(' ')
        ctx.warn(
          `Unknown help topic [${words}]\n${usageText(await find([], table, program), table)}`,
        )
      }
    },
  })
