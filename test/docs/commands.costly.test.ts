// Tests that docs/reference/commands.md matches the command declarations, and that its examples
// print what it shows.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { registry } from '../../src/cli/commands/registry.js'
import { needsBash } from '../support/programs/system-programs.js'
import { commandsPage } from './commands.js'

const text = readFileSync(
  path.join(import.meta.dirname, '../../docs/reference/commands.md'),
  'utf8',
)

describe('the command reference is up to date (npm run manual)', needsBash, () => {
  test.each(registry.map(({ name }) => name))('%s', async (name) => {
    const advice = `after a change of the command, run \`npm run manual -- ${name}\``
    expect(await commandsPage(text, [name]), advice).toBe(text)
  })
})
