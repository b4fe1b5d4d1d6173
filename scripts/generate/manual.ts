// This script regenerates docs/reference/commands.md, either in full (`npm run manual`) or for some
// commands (`npm run manual -- get put`). It builds first, because it runs the examples. It also
// regenerates the table of fields in docs/reference/output-formats.md, and the tables that the
// manual shares with the help topics.
import '../../test/support/s3/aws-isolation.mjs'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { ensureBuilt } from '../../packaging/prepare.mjs'
import { commandsPage } from '../../test/docs/commands.js'
import { formatsPage, withFieldTable } from '../../test/docs/field-table.js'
import { topicPages, withTopicTables } from '../../test/docs/topic-tables.js'

ensureBuilt()
const file = path.join(import.meta.dirname, '../../docs/reference/commands.md')
const existingText = existsSync(file) ? readFileSync(file, 'utf8') : ''
const commandNames = process.argv.slice(2)
writeFileSync(
  file,
  await commandsPage(existingText, commandNames.length > 0 ? commandNames : undefined),
)
writeFileSync(formatsPage, await withFieldTable(readFileSync(formatsPage, 'utf8')))
for (const page of topicPages) writeFileSync(page, withTopicTables(readFileSync(page, 'utf8')))
