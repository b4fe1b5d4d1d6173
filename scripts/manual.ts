// manual.ts: writes docs/commands.md anew (`npm run manual`), or what it says about some commands
// (`npm run manual -- get put`). Needs a build: the examples run.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { commandsPage } from '../test/docs/commands.js'

const file = path.join(import.meta.dirname, '../docs/commands.md')
const existingText = existsSync(file) ? readFileSync(file, 'utf8') : ''
const commandNames = process.argv.slice(2)
writeFileSync(
  file,
  await commandsPage(existingText, commandNames.length > 0 ? commandNames : undefined),
)
