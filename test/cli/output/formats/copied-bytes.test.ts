// The formats have shortcuts for the bytes of most keys and values. These tests check that the
// result is that of the general rules, which work on text.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  ColumnCells,
  createTableCellRenderer,
} from '../../../../src/cli/output/tables/table-cells.js'
import { displayText, truncateCell } from '../../../../src/cli/output/text/display-text.js'
import { displayCellValue } from '../../../../src/cli/output/text/value-text.js'
import { bytes, formatAsRows } from '../rows.js'

const characters = [...'a1/{[ "\\:=-~é°я，漢’🫠\t\n\r\0\x7f\x85\u061c\u2028\u202e\ufeff\uffff']
const texts = [
  ...['', 'yes', 'x'.repeat(10_001)],
  ...characters.flatMap((it) => [it, `${it}a`, `a${it}`, `{${it}${it}}`]),
  ...fc.sample(fc.string({ unit: fc.constantFrom(...characters), maxLength: 5 }), { seed: 1 }),
]

test.each(['csv', 'yaml'])('%s writes UTF-8 as it writes the same text', async (format) => {
  expect(await formatAsRows(format, texts.map(bytes))).toBe(await formatAsRows(format, texts))
})

test.each(['csv', 'yaml'])('%s never copies bytes that are not UTF-8', async (format) => {
  const broken = ['61c3', '61a9', '61c1a1', '61e6bc', '61eda080', '61f09fab', '61ff']
  const values = broken.map((hex) => Buffer.from(hex, 'hex'))
  expect(await formatAsRows(format, values)).not.toContain('\ufffd')
})

test.each([
  [false, displayText],
  [true, displayCellValue],
])('a table shows bytes as they are displayed, with isStoredValue %s', (isStoredValue, display) => {
  const column = { name: 'a', isStoredValue, value: bytes }
  const cells = new ColumnCells(column, createTableCellRenderer({ hex: false }))
  for (const text of texts) cells.add(text)
  expect(cells.toTextColumn().cells).toEqual(texts.map((it) => truncateCell(display(bytes(it)))))
})
