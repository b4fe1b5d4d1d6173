// Tests that docs/reference/commands.md matches the command declarations, and that its examples
// print what it shows.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { commandsPage } from './commands.js'

test('the command reference is up to date (npm run manual)', async () => {
  const file = path.join(import.meta.dirname, '../../docs/reference/commands.md')
  const text = readFileSync(file, 'utf8')
  const advice = 'after a change of a command, run `npm run manual -- COMMAND`'
  expect(await commandsPage(text), advice).toBe(text)
})
