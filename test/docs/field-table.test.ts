// Tests that the table of fields in the manual matches the declarations.
import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { formatsPage, withFieldTable } from './field-table.js'

test('the table of fields is up to date (npm run manual)', async () => {
  const page = readFileSync(formatsPage, 'utf8')
  expect(await withFieldTable(page), 'run `npm run manual -- COMMAND`').toBe(page)
})
