// These tests check what the cells and the summary of two long values show.
import { expect, test } from 'vitest'
import { createValueComparer } from '../../../../src/cli/output/changes/value-comparer.js'
import { createTableCellRenderer } from '../../../../src/cli/output/tables/table-cells.js'

const toChange = (before: string, after: string) => ({
  key: Buffer.from('k'),
  before: Buffer.from(before),
  after: Buffer.from(after),
})

function cellsOf(before: string, after: string, { hex = false } = {}) {
  const comparer = createValueComparer()
  const options = { maxBytes: 0, renderer: createTableCellRenderer({ hex }), whole: String }
  return (['before', 'after'] as const).map((side) =>
    comparer.cell(toChange(before, after), { side, ...options }),
  )
}

const filler = ',x'.repeat(100)

test('shows every difference of a line, or counts it', () => {
  const [before, after] = [`mode=ro${filler},admin=no`, `mode=rw${filler},admin=yes`]
  const [oldCell, newCell] = cellsOf(before, after)
  expect(oldCell).toMatch(/^mode=ro[,x]+…[,x]+admin=no$/)
  expect(newCell).toMatch(/^mode=rw[,x]+…[,x]+admin=yes$/)
  expect(createValueComparer().summary(toChange(before, after), 72)).toMatch(
    /mode=rw.*… \(\+1 more\)$/,
  )
})

test('shows the indentation of a line only if it has changed', () => {
  expect(cellsOf('db:\n  ssl: on\n  a: 1', 'db:\nssl: off\n  a: 2')).toEqual([
    'line 2:   ssl: on\nline 3: a: 1',
    'line 2: ssl: off\nline 3: a: 2',
  ])
})

test('counts the fields that do not fit', () => {
  const [, cell] = cellsOf(`[${Array(25).fill(1)}]`, `[${Array(25).fill(2)}]`)
  expect(cell.split('\n').slice(-2)).toEqual(['.[19]: 2', 'and 5 more fields'])
})

test('follows --hex', () => {
  expect(cellsOf('[1]', '[2]', { hex: true })).toEqual(['\\x5b\\x31\\x5d', '\\x5b\\x32\\x5d'])
})
