// Tests that docs/reference/commands.md matches the command declarations, and that its examples
// print what it shows. `npm test` compares the text of every section, and runs the examples of the
// commands that SEED selects.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { repetitions } from '../support/repetitions.js'
import { allowSlowTests } from '../support/timeouts.js'
import { commandsPage } from './commands.js'

allowSlowTests()

const stride = repetitions({ always: 16, all: 1 })
const isSampled = (index: number): boolean => (index + Number(process.env.SEED ?? 1)) % stride === 0

test('the command reference is up to date (npm run manual)', async () => {
  const file = path.join(import.meta.dirname, '../../docs/reference/commands.md')
  const text = readFileSync(file, 'utf8')
  expect(await commandsPage(text, undefined, isSampled)).toBe(text)
})
