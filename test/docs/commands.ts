// commands.ts: the text of docs/commands.md, made from what declares the commands, what the manual
// says about them, and what their examples print.
import { Command, type Option } from 'commander'
import { table } from '../../src/cli/commands/table.js'
import type { CommandNode } from '../../src/cli/framework/command.js'
import { envVariableName, globalFlags } from '../../src/cli/framework/global-flags.js'
import type { ManualPage } from '../../src/cli/framework/manual/page.js'
import { pages } from '../../src/cli/framework/manual/pages.js'
import { type CommandEntry, helpSections } from '../../src/cli/framework/resolve-command.js'
import { masked, transcripts } from './transcript.js'

const start = `# Commands

<!-- Made by \`npm run manual\` from the source; changes here are lost. -->

Every command, what it is for, and examples with what they print. \`tsctl help COMMAND\` says the
same on the terminal. The examples of a command run one after the other, on a server that has what
they name.
`

/**
 * The page as it is now. `known` is the one before: what differs only in ids or times stays, and so
 * do all commands that are not in `only`, if that is given.
 */
export async function commandsPage(known: string, only?: readonly string[]): Promise<string> {
  const sections: string[] = [start, contents(), globals()]
  for (const group of helpSections) {
    const entries = table.filter((entry) => entry.group === group)
    if (entries.length === 0) continue
    sections.push(`## ${group}\n`)
    for (const entry of entries) {
      const before = only?.includes(entry.name) === false ? sectionIn(known, entry.name) : undefined
      sections.push(...(before === undefined ? await sectionsOf(entry, known) : [before]))
    }
  }
  return sections.join('\n')
}

function contents(): string {
  const rows = helpSections.flatMap((group) => {
    const names = table.filter((entry) => entry.group === group).map(({ name }) => name)
    const links = names.sort().map((name) => `[${name}](#${name})`)
    return links.length === 0 ? [] : [`| ${group} | ${links.join(', ')} |\n`]
  })
  return `| | |\n| --- | --- |\n${rows.join('')}`
}

function globals(): string {
  const rows = globalFlags.map(({ name, short, defaultText, description, isSecret }) => {
    const flag = `${short === undefined ? '' : `\`-${short}\`, `}\`--${name}\``
    const initial = defaultText === '' || isSecret ? '' : ` (${code(defaultText)})`
    return `| ${flag} | \`${envVariableName(name)}\` | ${cell(description)}${initial} |\n`
  })
  const head = '| flag | variable | meaning (default) |\n| --- | --- | --- |\n'
  return `## Flags of every command\n\n${head}${rows.join('')}`
}

async function sectionsOf(entry: CommandEntry, known: string): Promise<string[]> {
  const defined = await entry.load()
  const own = await section([entry.name], entry.summary, defined, known)
  if (defined.kind === 'command') return [own]
  const below: string[] = []
  for (const [name, { summary, command }] of Object.entries(defined.commands)) {
    below.push(await section([entry.name, name], summary, command, known))
  }
  return [own, ...below]
}

/** With those below it. */
const sectionIn = (known: string, name: string): string | undefined =>
  known.split(/\n(?=###? )/).find((text) => text.startsWith(`### ${name}\n`))

async function section(
  path: readonly string[],
  summary: string,
  defined: CommandNode,
  known: string,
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
  parts.push(...(await examplesOf(page, known)))
  if (page.scriptNotes !== undefined) {
    parts.push(`For scripts:\n\n${page.scriptNotes.map((note) => `- ${note}\n`).join('')}`)
  }
  return parts.join('\n')
}

async function examplesOf({ examples = [] }: ManualPage, known: string): Promise<string[]> {
  const run = examples.filter(({ skipReason }) => skipReason === undefined)
  const lines = run.flatMap(({ setup = [], commands }) => [setup, commands])
  const printed = run.length === 0 ? [] : await transcripts(lines)
  return examples.map((example) => {
    const typed = example.commands.map((line) => `$ ${line}\n`).join('')
    const text = printed[2 * run.indexOf(example) + 1] ?? typed
    const title = `${example.title[0]?.toUpperCase()}${example.title.slice(1)}:\n\n\`\`\`console\n`
    const before = blockAfter(known, title, text)
    return `${title}${before ?? text}\`\`\`\n`
  })
}

/** The block that stood below this title, if it says the same. */
function blockAfter(known: string, title: string, text: string): string | undefined {
  return known
    .split(title)
    .slice(1)
    .map((rest) => rest.slice(0, rest.indexOf('```\n')))
    .find((block) => masked(block) === masked(text))
}

function flagRow({ flags, description, ...option }: Option): string {
  const text = option.defaultValueDescription ?? String(option.defaultValue ?? '')
  const initial = ['', 'false', '0'].includes(text) ? '' : ` (${code(text)})`
  return `| ${code(flags)} | ${cell(description)}${initial} |\n`
}

const code = (text: string): string => `\`${text.replaceAll('|', '\\|')}\``

const cell = (text: string): string => text.replaceAll('|', '\\|').replaceAll('<', '\\<')
