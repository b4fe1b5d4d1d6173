// These tests check that cli-table3 and the streaming table renderer produce the same bytes, so
// that a table looks the same at any size.
import CliTable3 from 'cli-table3'
import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { OutputBuffer } from '../../../../src/cli/output/output-buffer.js'
import {
  drawStreaming,
  drawTable,
  drawWithLibrary,
  libraryWidth,
} from '../../../../src/cli/output/tables/box.js'
import { EncodedCells } from '../../../../src/cli/output/tables/encoded-cells.js'
import { loadPaint, noPaint } from '../../../../src/cli/output/text/colors.js'
import { repetitions } from '../../../support/runner/repetitions.js'

const titles = ['KEY', 'HEALTH', 'ERROR']
const toColumns = (rows: readonly (readonly string[])[], names = titles) =>
  names.map(
    (_, index) =>
      new EncodedCells(
        libraryWidth,
        rows.map((row) => row[index] ?? ''),
      ),
  )
const join = (chunks: Iterable<string | Buffer>): string => Array.from(chunks, String).join('')

const unit = fc.constantFrom(...'ab |宽é\n', 'true', 'e\u0301', 'น้ำ', '👨\u200d👩\u200d👧', '🫠')
const shortCell = fc.string({ unit, maxLength: 6 })
const longCell = fc.integer({ min: 95, max: 130 }).map((length) => 'é'.padEnd(length, 'ab'))
const row = fc.array(fc.oneof(shortCell, longCell), { minLength: 3, maxLength: 3 })
const box = fc.record({
  titles: fc.constant(titles),
  columns: fc.array(row, { maxLength: 6 }).map((rows) => toColumns(rows)),
  isLeftAligned: fc.array(fc.boolean(), { minLength: 3, maxLength: 3 }),
})

test.each([
  ['ascii', false],
  ['ascii', true],
  ['unicode', false],
  ['unicode', true],
] as const)(
  'both renderers produce the same bytes: %s, color %s',
  async (tableStyle, isColored) => {
    const look = { tableStyle, paint: await loadPaint(isColored) }
    const property = fc.property(box, (one) => {
      expect(join(drawStreaming(one, look, libraryWidth))).toBe(drawWithLibrary(one, look))
    })
    const empty = { titles, columns: toColumns([]), isLeftAligned: [true, false, false] }
    fc.assert(property, { examples: [[empty]], numRuns: repetitions({ always: 20, all: 100 }) })
  },
)

test('every chunk of a long table is aligned by the widths of its own cells', () => {
  const rows = Array.from({ length: 2100 }, (_, index) => ['a'.repeat(index % 7), `${index}`, ''])
  const look = { tableStyle: 'ascii', paint: noPaint } as const
  const text = join(
    drawStreaming({ titles, columns: toColumns(rows), isLeftAligned: [true] }, look),
  )
  expect(text.split('\n').slice(3, -2)).toEqual(
    rows.map(([key, index]) => `| ${key.padEnd(6)} | ${index.padStart(6)} |       |`),
  )
})

test('a large table of long cells is written in chunks of whole lines', () => {
  const value = 'v'.repeat(500)
  const rows = Array.from({ length: 2000 }, () => ['key', value, ''])
  const look = { tableStyle: 'ascii', paint: noPaint } as const
  const table = { titles, columns: toColumns(rows), isLeftAligned: [] }
  const out = new OutputBuffer({ hex: false })
  const chunks = Array.from(out.stream(drawStreaming(table, look)), String)
  expect(chunks.map((chunk) => chunk.at(-1)).join('')).toMatch(/^\n{4,6}$/)
  expect(chunks.join('').split('\n').slice(3, -2)).toEqual(
    rows.map(() => `| key | ${value} |       |`),
  )
})

test.each([
  [50, 1],
  [51, 0],
])('%i rows call cli-table3 %i times', (length, calls) => {
  using draw = vi.spyOn(CliTable3.prototype, 'toString')
  const rows = Array.from({ length }, () => ['a', 'true', ''])
  const table = { titles, columns: toColumns(rows), isLeftAligned: [] }
  const text = join(drawTable(table, { tableStyle: 'ascii', paint: noPaint }))
  expect(text.split('\n')).toHaveLength(length + 5)
  expect(draw).toHaveBeenCalledTimes(calls)
})

test('a long cell is measured and drawn without a table of cli-table3', () => {
  using draw = vi.spyOn(CliTable3.prototype, 'toString')
  const table = {
    titles: ['V'],
    columns: toColumns([['日本'.repeat(150)]], ['V']),
    isLeftAligned: [],
  }
  const [border] = [...drawTable(table, { tableStyle: 'ascii', paint: noPaint })]
    .join('')
    .split('\n')
  expect([border, draw.mock.calls.length]).toEqual([`+${'-'.repeat(602)}+`, 0])
})
