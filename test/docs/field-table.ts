// Generates the table of fields in docs/reference/output-formats.md from the declarations.
import { registry } from '../../src/cli/commands/registry.js'
import { resolveCommand } from '../../src/cli/framework/arguments/resolve-command.js'
import { formatFieldList, listFields } from '../../src/cli/framework/manual/fields.js'
import { listCommandNames } from '../support/command-names.js'

export const formatsPage = new URL('../../docs/reference/output-formats.md', import.meta.url)

const code = (text: string): string => `\`${text}\``

/** Returns `page` with the current table. Commands with the same fields share a row. */
export async function withFieldTable(page: string): Promise<string> {
  const commandsByCell = new Map<string, string[]>()
  for (const name of (await listCommandNames()).sort()) {
    const lists = await listFields(await resolveCommand(name.split(' '), registry), 'printable')
    const cell = lists.map((list) => formatFieldList(list, code)).join('; ')
    if (cell !== '') commandsByCell.set(cell, [...(commandsByCell.get(cell) ?? []), code(name)])
  }
  const rows = [...commandsByCell].map(([cell, names]) => `| ${names.join(', ')} | ${cell} |\n`)
  const header = '| command | fields |\n| --- | --- |\n'
  const [before, rest = ''] = page.split(header)
  return `${before}${header}${rows.join('')}${rest.replace(/^(\|.*\n)*/, '')}`
}
