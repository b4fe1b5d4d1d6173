// The pages of the manual belong to the commands that there are. What the pages say is tested with
// docs/commands.md, in test/docs/.
import { expect, test } from 'vitest'
import { table } from '../../../../src/cli/commands/table.js'
import { pages } from '../../../../src/cli/framework/manual/pages.js'

test('every command has a page, and every page a command', async () => {
  const names: string[] = []
  for (const { name, load } of table) {
    const defined = await load()
    const below = defined.kind === 'group' ? Object.keys(defined.commands) : []
    names.push(name, ...below.map((word) => `${name} ${word}`))
  }
  expect(Object.keys(pages).sort()).toEqual(names.sort())
})
