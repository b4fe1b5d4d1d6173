// Generates docs/reference/commands.md from the command declarations, their manual pages, and the
// output of their examples.
import { Command, type Option } from 'commander'
import type { CommandNode } from '../../src/cli/command.js'
import { type CommandEntry, helpSections } from '../../src/cli/command-line/resolve-command.js'
import { registry } from '../../src/cli/commands/registry.js'
import type { Example, ManualPage } from '../../src/cli/help/page.js'
import { pages } from '../../src/cli/help/pages.js'
import {
  describeFlags,
  findSharedRows,
  globalFlagsSection,
  sharedFlagsSection,
} from './flag-tables.js'
import { maskVariableParts, recordTranscripts } from './transcript.js'

const preamble = `# Commands

<!-- Made by \`npm run manual\` from the source; changes here are lost. -->

\`tsctl help COMMAND\` prints the same descriptions, often with more examples, but without the
special cases. The examples of a command run in order, on a server that has the keys that they use.
The default of a flag follows its meaning in parentheses, unless it is empty, false or 0.
[Exit codes](exit-codes.md) and [Output formats](output-formats.md) apply to all commands.
`

/** A command, a group of commands or a subcommand. Each has a section on the page. */
interface DocumentedCommand {
  readonly path: readonly string[]
  readonly isGroup: boolean
  readonly operands: string
  readonly options: readonly Option[]
  readonly page: ManualPage
}

/**
 * Returns the current text of the page. An example is kept from `previousText` if it differs only
 * in IDs or times. If `only` is given, the sections of all other commands are also kept.
 */
export async function commandsPage(
  previousText: string,
  only?: readonly string[],
): Promise<string> {
  const commands = (await Promise.all(registry.map(loadCommands))).flat()
  const sharedRows = findSharedRows(commands.flatMap(({ options }) => options))
  const previousBlocks = indexBlocks(previousText)
  const sections = [
    preamble,
    tableOfContents(),
    globalFlagsSection(),
    sharedFlagsSection(sharedRows),
  ]
  for (const group of helpSections) {
    const entries = registry.filter((entry) => entry.helpSection === group)
    if (entries.length === 0) continue
    sections.push(`## ${group}\n`)
    for (const entry of entries) {
      const before =
        only?.includes(entry.name) === false ? findSection(previousText, entry.name) : undefined
      if (before !== undefined) {
        sections.push(before)
        continue
      }
      for (const command of commands.filter(({ path }) => path[0] === entry.name)) {
        const examples = selectExamples(command)
        const blocks = await recordBlocks(examples, previousBlocks)
        sections.push(section(command, sharedRows, formatExamples(examples, blocks)))
      }
    }
  }
  return sections.join('\n')
}

function tableOfContents(): string {
  const rows = helpSections.flatMap((group) => {
    const names = registry.filter((entry) => entry.helpSection === group).map(({ name }) => name)
    const links = names.sort().map((name) => `[${name}](#${name})`)
    return links.length === 0 ? [] : [`| ${group} | ${links.join(', ')} |\n`]
  })
  return `| | |\n| --- | --- |\n${rows.join('')}`
}

async function loadCommands(entry: CommandEntry): Promise<DocumentedCommand[]> {
  const node = await entry.load()
  const subcommands = node.kind === 'command' ? [] : Object.entries(node.commands)
  return [
    documentCommand([entry.name], entry.summary, node),
    ...subcommands.map(([name, { summary, command }]) =>
      documentCommand([entry.name, name], summary, command),
    ),
  ]
}

function documentCommand(
  path: readonly string[],
  summary: string,
  node: CommandNode,
): DocumentedCommand {
  const declared = node.declareArgs(new Command(path.at(-1)))
  return {
    path,
    isGroup: node.kind === 'group',
    operands: node.kind === 'command' ? declared.usage().replace('[options]', '').trim() : '',
    options: declared.options.filter(({ hidden }) => !hidden),
    page: pages[path.join(' ')] ?? { description: summary },
  }
}

/** Returns the section of a command, including the sections of its subcommands. */
const findSection = (previousText: string, name: string): string | undefined =>
  previousText.split(/\n(?=###? )/).find((text) => text.startsWith(`### ${name}\n`))

function section(
  { path, operands, options, page }: DocumentedCommand,
  sharedRows: readonly string[],
  examples: readonly string[],
): string {
  const name = path.join(' ')
  const parts = [`##${'#'.repeat(path.length)} ${name}\n`, `${page.description}\n`]
  // Without operands, the usage line would only repeat the heading.
  if (operands !== '') parts.push(`\`\`\`\ntsctl ${name} ${operands}\n\`\`\`\n`)
  parts.push(...describeFlags(options, sharedRows))
  parts.push(...examples)
  parts.push(...titledList('For scripts', page.scriptNotes))
  parts.push(...titledList('Special cases', page.specialCases))
  return parts.join('\n')
}

const titledList = (title: string, items: readonly string[] = []): string[] =>
  items.length === 0 ? [] : [`${title}:\n\n${items.map((item) => `- ${item}\n`).join('')}`]

/** No guide covers the examples of these commands, so the page shows all of them. */
const commandsWithAllExamples = ['watch', 'completion']

/** Returns the examples that are run, because the page adds their output to what the help shows. */
function selectExamples({ path, isGroup, page }: DocumentedCommand): readonly Example[] {
  const name = path.join(' ')
  const { examples = [] } = page
  // These would repeat the sections of other commands.
  if (isGroup || name === 'help') return []
  if (commandsWithAllExamples.includes(name)) return examples
  return examples.filter(({ skipReason }) => skipReason === undefined)
}

/** Runs the examples, and returns the content of the `console` block of each. */
async function recordBlocks(examples: readonly Example[], previous: Blocks): Promise<string[]> {
  const run = examples.filter(({ skipReason }) => skipReason === undefined)
  const lines = run.flatMap(({ setupCommands = [], commands }) => [setupCommands, commands])
  const printed = run.length === 0 ? [] : await recordTranscripts(lines)
  return examples.map((example) => {
    const commandText = example.commands.map((line) => `$ ${line}\n`).join('')
    const text = printed[2 * run.indexOf(example) + 1] ?? commandText
    return previous.get(maskVariableParts(text)) ?? text
  })
}

function formatExamples(examples: readonly Example[], blocks: readonly string[]): string[] {
  return examples.map(({ title }, at) => {
    const block = `\`\`\`console\n${blocks[at]}\`\`\`\n`
    // A single example is explained by the description of its command.
    if (examples.length === 1) return block
    return `${title[0]?.toUpperCase()}${title.slice(1)}:\n\n${block}`
  })
}

const consoleBlocks = (text: string): string[] =>
  text
    .split('```console\n')
    .slice(1)
    .map((rest) => rest.slice(0, rest.indexOf('```\n')))

/** The `console` blocks of a page, by their text without the values that vary between runs. */
type Blocks = ReadonlyMap<string, string>

function indexBlocks(page: string): Blocks {
  const blocks = consoleBlocks(page)
  // Of several matching blocks, the first one counts.
  return new Map(blocks.reverse().map((block) => [maskVariableParts(block), block]))
}
