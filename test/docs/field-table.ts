// Generates the table of fields in docs/reference/output-formats.md from the declarations.

import { resolveCommand } from '../../src/cli/command-line/resolve-command.js'
import { registry } from '../../src/cli/commands/registry.js'
import { type FieldList, formatFieldList, listFields } from '../../src/cli/help/fields.js'
import { listCommandNames } from '../support/command-names.js'

export const formatsPage = new URL('../../docs/reference/output-formats.md', import.meta.url)

const code = (text: string): string => `\`${text}\``

/** Returns the row for one list of fields. A list that depends on flags has a row of its own. */
function formatRow(commands: readonly string[], list: FieldList): string {
  const condition = list.flags.length === 0 ? '' : ` with ${list.flags.map(code).join(' or ')}`
  const fields = formatFieldList({ ...list, flags: [] }, code)
  const verb = list.isAdditional ? 'adds ' : ''
  return `| ${commands.map(code).join(', ')}${condition} | ${verb}${fields} |\n`
}

/** Returns `page` with the current table. Commands with the same fields share their rows. */
export async function withFieldTable(page: string): Promise<string> {
  const groups = new Map<string, { commands: string[]; lists: FieldList[] }>()
  for (const name of (await listCommandNames()).sort()) {
    const lists = await listFields(await resolveCommand(name.split(' '), registry), 'printable')
    const key = lists.map((list) => formatFieldList(list)).join('\n')
    groups.set(key, { commands: [...(groups.get(key)?.commands ?? []), name], lists })
  }
  const rows = [...groups.values()].flatMap(({ commands, lists }) =>
    lists.map((list) => formatRow(commands, list)),
  )
  const header = '| command | fields |\n| --- | --- |\n'
  const [before, rest = ''] = page.split(header)
  return `${before}${header}${rows.join('')}${rest.replace(/^(\|.*\n)*/, '')}`
}
