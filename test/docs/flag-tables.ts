// Formats the flag tables of docs/reference/commands.md. A flag that several commands declare in
// the same way is described once, and the settings of the server are left to their own page.
import type { Option } from 'commander'
import { envVariableName, globalFlags } from '../../src/cli/command-line/flags/global-flags.js'
import { allSettings } from '../../src/cli/commands/server/setting.js'
import { describeOption } from '../../src/cli/help/help.js'

export function globalFlagsSection(): string {
  const rows = globalFlags.map(({ name, short, defaultText, description }) => {
    const flags = `${short === undefined ? '' : `-${short}, `}--${name}`
    return formatRow({ flags, description, defaultText })
  })
  return `## Flags of every command

You can also set each of these flags with an environment variable,
such as \`${envVariableName('write-out')}\` for \`--write-out\`.
The variables for \`--context\` and \`--strict\` are \`${envVariableName('context')}\`
and \`${envVariableName('strict')}\`.

${formatTable(rows)}`
}

/**
 * Returns the table rows that occur more than once among `options`. Commands refer to a shared flag
 * by its name, so only the most frequent row of each name is shared.
 */
export function findSharedRows(options: readonly Option[]): string[] {
  const ownOptions = options.filter((option) => !isServerSetting(option))
  const names = [...new Set(ownOptions.map((option) => option.name()))].sort()
  return names.flatMap((name) => {
    const rows = ownOptions.filter((option) => option.name() === name).map(rowOf)
    const count = (row: string): number => rows.filter((other) => other === row).length
    const repeated = rows.filter((row) => count(row) > 1)
    return repeated.sort((a, b) => count(b) - count(a)).slice(0, 1)
  })
}

/** Most commands that print a list have all of these shared flags, so one name stands for them. */
const reportFlagNames = [
  ...['where', 'literal', 'allow-unjudged', 'sort-by', 'order', 'limit'],
  ...['count-only', 'exit-code', 'expect-count', 'require'],
]

export const sharedFlagsSection = (sharedRows: readonly string[]): string => `## Shared flags

These descriptions apply wherever a command lists the flag as shared. \`-y\` is short for \`--yes\`.
The *report flags* are ${formatNames(reportFlagNames)}.

${formatTable(sharedRows)}`

/** Returns the table of a command's own flags, and the paragraphs that name its other flags. */
export function describeFlags(options: readonly Option[], sharedRows: readonly string[]): string[] {
  const shared = options.filter((option) => sharedRows.includes(rowOf(option)))
  const settings = options.filter(isServerSetting)
  const own = options.filter((option) => !shared.includes(option) && !settings.includes(option))
  const parts: string[] = []
  if (own.length > 0) parts.push(formatTable(own.map(rowOf)))
  if (shared.length > 0) parts.push(`[Shared flags](#shared-flags): ${formatShared(shared)}\n`)
  if (settings.length >= serverFlagCount) {
    parts.push('[Server flags](server-flags.md) describes all other flags.\n')
  } else if (settings.length > 0) {
    parts.push(`[Server flags](server-flags.md): ${formatNames(namesOf(settings))}\n`)
  }
  return parts
}

const serverFlagCount = allSettings.filter(
  (setting) => 'kind' in setting && !setting.isKeyOnly,
).length

/** `backup follow` and `mirror follow` rotate their logs too, but run no server. */
const isServerSetting = (option: Option): boolean =>
  option.name() !== 'enable-log-rotation' &&
  allSettings.some(({ flag, about }) => flag === option.name() && about === option.description)

function formatShared(options: readonly Option[]): string {
  const names = namesOf(options)
  if (!reportFlagNames.every((name) => names.includes(name))) return formatNames(names)
  const otherNames = names.filter((name) => !reportFlagNames.includes(name))
  if (otherNames.length === 0) return 'the report flags'
  return `${formatNames(otherNames)} and the report flags`
}

const namesOf = (options: readonly Option[]): string[] => options.map((option) => option.name())

const formatNames = (names: readonly string[]): string =>
  names.map((name) => code(`--${name}`)).join(', ')

const formatTable = (rows: readonly string[]): string =>
  `| flag | meaning |\n| --- | --- |\n${rows.join('')}`

function rowOf(option: Option): string {
  const { flags, defaultValue, defaultValueDescription } = option
  const defaultText = defaultValueDescription ?? String(defaultValue ?? '')
  return formatRow({ flags, description: describeOption(option), defaultText })
}

function formatRow(flag: { flags: string; description: string; defaultText: string }): string {
  const suffix = ['', 'false', '0'].includes(flag.defaultText) ? '' : ` (${code(flag.defaultText)})`
  return `| ${code(flag.flags)} | ${cell(flag.description)}${suffix} |\n`
}

const code = (text: string): string => `\`${text.replaceAll('|', '\\|')}\``

const cell = (text: string): string => text.replaceAll('|', '\\|').replaceAll('<', '\\<')
