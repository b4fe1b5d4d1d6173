// Generates docs/reference/commands.md from the command declarations, their manual pages, and the
// output of their examples.
import { Command, type Option } from 'commander'
import { table } from '../../src/cli/commands/table.js'
import {
  type CommandEntry,
  helpSections,
} from '../../src/cli/framework/arguments/resolve-command.js'
import type { CommandNode } from '../../src/cli/framework/command.js'
import { envVariableName, globalFlags } from '../../src/cli/framework/flags/global-flags.js'
import type { ManualPage } from '../../src/cli/framework/manual/page.js'
import { pages } from '../../src/cli/framework/manual/pages.js'
import { maskVariableParts, recordTranscripts } from './transcript.js'

const preamble = `# Commands

<!-- Made by \`npm run manual\` from the source; changes here are lost. -->

Every command, what it is for, and examples with what they print. \`tsctl help COMMAND\` says the
same on the terminal. The examples of a command run one after the other, on a server that has what
they name.
`

/**
 * Returns the current text of the page. An example is kept from `previousText` if it differs only
 * in IDs or times. If `only` is given, the sections of all other commands are also kept.
 */
export async function commandsPage(
  previousText: string,
  only?: readonly string[],
): Promise<string> {
  const sections: string[] = [preamble, tableOfContents(), globalFlagsSection()]
  for (const group of helpSections) {
    const entries = table.filter((entry) => entry.helpSection === group)
    if (entries.length === 0) continue
    sections.push(`## ${group}\n`)
    for (const entry of entries) {
      const before =
        only?.includes(entry.name) === false ? findSection(previousText, entry.name) : undefined
      sections.push(...(before === undefined ? await sectionsOf(entry, previousText) : [before]))
    }
  }
  return sections.join('\n')
}

function tableOfContents(): string {
  const rows = helpSections.flatMap((group) => {
    const names = table.filter((entry) => entry.helpSection === group).map(({ name }) => name)
    const links = names.sort().map((name) => `[${name}](#${name})`)
    return links.length === 0 ? [] : [`| ${group} | ${links.join(', ')} |\n`]
  })
  return `| | |\n| --- | --- |\n${rows.join('')}`
}

function globalFlagsSection(): string {
  const rows = globalFlags.map(({ name, short, defaultText, description, isSecret }) => {
    const flag = `${short === undefined ? '' : `\`-${short}\`, `}\`--${name}\``
    const initial = defaultText === '' || isSecret ? '' : ` (${code(defaultText)})`
    return `| ${flag} | \`${envVariableName(name)}\` | ${cell(description)}${initial} |\n`
  })
  const head = '| flag | variable | meaning (default) |\n| --- | --- | --- |\n'
  return `## Flags of every command\n\n${head}${rows.join('')}`
}

async function sectionsOf(entry: CommandEntry, previousText: string): Promise<string[]> {
  const defined = await entry.load()
  const ownSection = await section([entry.name], entry.summary, defined, previousText)
  if (defined.kind === 'command') return [ownSection]
  const subsections: string[] = []
  for (const [name, { summary, command }] of Object.entries(defined.commands)) {
    subsections.push(await section([entry.name, name], summary, command, previousText))
  }
  return [ownSection, ...subsections]
}

/** Returns the section of a command, including the sections of its subcommands. */
const findSection = (previousText: string, name: string): string | undefined =>
  previousText.split(/\n(?=###? )/).find((text) => text.startsWith(`### ${name}\n`))

async function section(
  path: readonly string[],
  summary: string,
  defined: CommandNode,
  previousText: string,
): Promise<string> {
  const name = path.join(' ')
  const page: ManualPage = pages[name] ?? { description: summary }
  const declared = defined.declareArgs(new Command(path.at(-1)))
  const operands = declared.usage().replace('[options]', '').trim()
  const usage = `tsctl ${name}${operands === '' ? '' : ` ${operands}`}`
  const parts = [`##${'#'.repeat(path.length)} ${name}\n`, `${page.description}\n`]
  if (defined.kind === 'command') parts.push(`\`\`\`\n${usage}\n\`\`\`\n`)
  const options = declared.options.filter(({ hidden }) => !hidden)
  if (options.length > 0) {
    parts.push(`| flag | meaning |\n| --- | --- |\n${options.map(flagRow).join('')}`)
  }
  parts.push(...(await examplesOf(page, previousText)))
  if (page.scriptNotes !== undefined) {
    parts.push(`For scripts:\n\n${page.scriptNotes.map((note) => `- ${note}\n`).join('')}`)
  }
  return parts.join('\n')
}

async function examplesOf({ examples = [] }: ManualPage, previousText: string): Promise<string[]> {
  const run = examples.filter(({ skipReason }) => skipReason === undefined)
  const lines = run.flatMap(({ setupCommands = [], commands }) => [setupCommands, commands])
  const printed = run.length === 0 ? [] : await recordTranscripts(lines)
  return examples.map((example) => {
    const commandText = example.commands.map((line) => `$ ${line}\n`).join('')
    const text = printed[2 * run.indexOf(example) + 1] ?? commandText
    const title = `${example.title[0]?.toUpperCase()}${example.title.slice(1)}:\n\n\`\`\`console\n`
    const before = findMatchingBlock(previousText, title, text)
    return `${title}${before ?? text}\`\`\`\n`
  })
}

/**
 * Returns the previous block under this title, if it matches `text` apart from values that vary
 * between runs.
 */
function findMatchingBlock(previousText: string, title: string, text: string): string | undefined {
  return previousText
    .split(title)
    .slice(1)
    .map((rest) => rest.slice(0, rest.indexOf('```\n')))
    .find((block) => maskVariableParts(block) === maskVariableParts(text))
}

function flagRow({ flags, description, ...option }: Option): string {
  const text = option.defaultValueDescription ?? String(option.defaultValue ?? '')
  const initial = ['', 'false', '0'].includes(text) ? '' : ` (${code(text)})`
  return `| ${code(flags)} | ${cell(description)}${initial} |\n`
}

const code = (text: string): string => `\`${text.replaceAll('|', '\\|')}\``

const cell = (text: string): string => text.replaceAll('|', '\\|').replaceAll('<', '\\<')
