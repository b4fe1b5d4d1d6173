// Generates the parts of the manual that the topics of `tsctl help` print too. A page marks each
// part with a pair of comments, which name it.
import {
  flagVariables,
  type VariableGroup,
  variableGroups,
} from '../../src/cli/help/topics/environment.js'
import { exitCodeDescriptions } from '../../src/cli/help/topics/exit-codes.js'
import { formatDescriptions } from '../../src/cli/help/topics/formatting.js'

export const topicPages: readonly URL[] = [
  'reference/environment.md',
  'reference/exit-codes.md',
  'reference/output-formats.md',
].map((name) => new URL(`../../docs/${name}`, import.meta.url))

const formatTable = (header: readonly string[], rows: readonly (readonly string[])[]): string =>
  [header, header.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |\n`).join('')

/** The page of commands has the table of the global flags, so this page does not repeat it. */
const flagsReference =
  '[Commands](commands.md#flags-of-every-command) lists these flags, and explains the names of ' +
  'their variables, such as `ETCDCTL_ENDPOINTS`.\n'

function formatGroup(group: VariableGroup): string {
  const { title, introduction, variables } = group
  const rows = variables.map(([names, meaning]) => [
    names.map((name) => `\`${name}\``).join(', '),
    meaning,
  ])
  const paragraph = introduction === undefined ? '' : `${introduction}\n\n`
  const list = group === flagVariables ? flagsReference : formatTable(['variable', 'meaning'], rows)
  return `## ${title}\n\n${paragraph}${list}`
}

const codes = Object.entries(exitCodeDescriptions)

/** The text of each part, by its name. */
export const generatedParts: ReadonlyMap<string, string> = new Map([
  [
    'exit codes',
    formatTable(
      ['code', 'meaning'],
      codes.map(([code, { meaning }]) => [code, meaning]),
    ),
  ],
  ...codes.flatMap(([code, { cases }]): [string, string][] =>
    cases === undefined ? [] : [[`code ${code}`, cases.map((text) => `- ${text}\n`).join('')]],
  ),
  ['variables', variableGroups.map(formatGroup).join('\n')],
  [
    'formats',
    formatTable(
      ['format', 'output'],
      Object.entries(formatDescriptions).map(([name, text]) => [`\`${name}\``, text]),
    ),
  ],
])

export const startMarker = (name: string): string => `<!-- ${name}: made by \`npm run manual\` -->`

/** Returns `page` with the current text in each marked part. */
export function withTopicTables(page: string): string {
  let text = page
  for (const [name, part] of generatedParts) {
    const start = startMarker(name)
    const pattern = new RegExp(`${start}\n.*?<!-- end -->`, 's')
    text = text.replace(pattern, () => `${start}\n\n${part}\n<!-- end -->`)
  }
  return text
}
