// A property test of tables on a terminal: for any rows and width, the output fits, and whatever it
// hides or shortens is announced. The checks read the printed text, as a user does.
import fc from 'fast-check'
import stringWidth from 'string-width'
import { expect, test } from 'vitest'
import {
  type Column,
  type ColumnFit,
  toTextColumn,
} from '../../../../src/cli/output/columns/column.js'
import { fitTable } from '../../../../src/cli/output/tables/table-fitting.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { formatRowList } from '../planned.js'

const characters = [...'abcxyz/-:019', '漢', 'é', 'e\u0301', '😀', '👨\u200d👩\u200d👧', '🫠']
const word = fc
  .array(fc.constantFrom(...characters), { minLength: 1, maxLength: 45, size: 'max' })
  .map((list) => list.join(''))
const text = fc.array(word, { maxLength: 3 }).map((words) => words.join(' '))
const minorRank = fc.option(fc.nat(3), { nil: undefined })

interface Kind {
  isLeftAligned: boolean
  fit: ColumnFit
  cell: fc.Arbitrary<string>
}

const kinds = {
  id: {
    isLeftAligned: true,
    fit: {},
    cell: fc.bigInt(0n, 2n ** 64n - 1n).map((id) => id.toString(16)),
  },
  number: { isLeftAligned: false, fit: {}, cell: fc.bigInt(0n, 2n ** 64n - 1n).map(String) },
  flag: {
    isLeftAligned: false,
    fit: { defaultCell: 'false' },
    cell: fc.constantFrom('false', 'false', 'true'),
  },
  path: { isLeftAligned: true, fit: { narrowing: 'middle' }, cell: word },
  value: { isLeftAligned: true, fit: { narrowing: 'end' }, cell: text },
  error: { isLeftAligned: false, fit: { narrowing: 'wrap' }, cell: text },
} satisfies Record<string, Kind>

const kindNames = Object.keys(kinds) as (keyof typeof kinds)[]

const tables = fc.integer({ min: 1, max: 4 }).chain((rowCount) =>
  fc.array(
    fc.constantFrom(...kindNames).chain((kind) =>
      fc.record({
        kind: fc.constant(kind),
        rank: kind === 'error' ? fc.constant(undefined) : minorRank,
        cells: fc.array(kinds[kind].cell, { minLength: rowCount, maxLength: rowCount }),
      }),
    ),
    { minLength: 1, maxLength: 9 },
  ),
)

type Generated = typeof tables extends fc.Arbitrary<infer Table> ? Table : never

const titleOf = (index: number): string => `T${String.fromCharCode(65 + index)}`

async function print(table: Generated, width: number, hasNamedColumns: boolean) {
  const columns = table.map(
    ({ kind, rank, cells }, index): Column<number> => ({
      name: `c${index}`,
      title: titleOf(index),
      isLeftAligned: kinds[kind].isLeftAligned,
      fit: { ...kinds[kind].fit, ...(rank !== undefined && { minorRank: rank }) },
      value: (row) => cells[row],
    }),
  )
  const notices: string[] = []
  const list = { columns, batches: [table[0]?.cells.keys() ?? []], writeSimpleRow: () => undefined }
  let output = ''
  for (const chunk of await formatRowList(list, 'table', {
    hex: false,
    color: false,
    tableStyle: 'ascii',
    width,
    columns: hasNamedColumns ? columns.map(({ name }) => name) : [],
    onNotice: (notice) => notices.push(notice.text),
  })) {
    output += chunk
  }
  return { lines: output.split('\n').slice(0, -1), notices }
}

const withoutSpaces = (value: string): string => value.replace(/\s/g, '')

test('on a screen, a title is broken only if shortened text cannot give way', () => {
  const columnOf = (title: string, cell: string) =>
    toTextColumn({ name: title, title, fit: { narrowing: 'end' }, value: () => cell }, [cell])
  const id = '694d7a2c5e1b3f07'
  const columns = [
    columnOf('value.text', 'x'.repeat(50)),
    columnOf('value.id', id),
    columnOf('value.replicas', '3'),
    columnOf('value.ready', 'true'),
  ]
  const layoutAt = (width: number) =>
    fitTable(columns, { width, gap: 0, hasNamedColumns: true, isOnScreen: true })
      ?.columns.map((column) => `${column.wrappedTitle?.replace('\n', '|')} ${column.width}`)
      .join(', ')
  expect([61, 53, 50].map(layoutAt)).toEqual([
    'value.text 20, value.id 16, value.replicas 14, value.ready 11',
    'value.text 12, value.id 16, value.replicas 14, value.ready 11',
    'value.text 15, value.id 16, value.|replicas 8, value.ready 11',
  ])
})

test('a table fits the terminal, and announces every value that it hides or shortens', async () => {
  const outcomes = new Set<string>()
  const widths = fc.integer({ min: 2, max: 220 })
  const property = fc.asyncProperty(
    tables,
    widths,
    fc.boolean(),
    async (table, width, hasNamedColumns) => {
      const { lines, notices } = await print(table, width, hasNamedColumns)
      expect(lines.filter((line) => stringWidth(line) > width)).toEqual([])
      expect(notices.length).toBeLessThanOrEqual(1)
      if (!lines[0]?.startsWith('+')) {
        outcomes.add('records')
        const fields = table[0]?.cells.flatMap((_, row) =>
          table.map(({ cells }, index) => (cells[row] ? titleOf(index) + cells[row] : '')),
        )
        expect(withoutSpaces(lines.join(''))).toBe(withoutSpaces(fields?.join('') ?? ''))
        return
      }
      expect(new Set(lines.map((line) => stringWidth(line))).size).toBe(1)
      const [titles = [], ...rows] = lines
        .filter((line) => line.startsWith('|'))
        .map((line) => line.split('|').slice(1, -1))
      const announced = (label: RegExp): string[] =>
        (notices[0] ?? '')
          .split('; ')
          .flatMap((part) => (label.test(part) ? (part.match(/\bT[A-Z]\b/g) ?? []) : []))
      table.forEach(({ kind, cells }, index) => {
        const title = titleOf(index)
        const position = titles.findIndex((candidate) => candidate.trim() === title)
        const isUnused = cells.every((cell) => cell === '' || (kind === 'flag' && cell === 'false'))
        const isHidden = position === -1
        expect(announced(/^columns hidden/).includes(title)).toBe(isHidden && !isUnused)
        expect(announced(/^empty or default/).includes(title)).toBe(isHidden && isUnused)
        if (isHidden) {
          outcomes.add(isUnused ? 'unused' : 'hidden')
          expect(hasNamedColumns || index === 0 || (kind === 'error' && !isUnused)).toBe(false)
          return
        }
        const shown = rows.map((row) => row[position]).join('')
        const isShortened = withoutSpaces(shown) !== withoutSpaces(cells.join(''))
        expect(announced(/^text shortened/).includes(title)).toBe(isShortened)
        if (isShortened) {
          outcomes.add('shortened')
          expect(['path', 'value']).toContain(kind)
          // A wide character may leave one column unused, beside the cell's two spaces.
          expect(titles[position]?.length).toBeGreaterThanOrEqual(21)
        }
        if (kind === 'id' || kind === 'number') {
          expect(rows.map((row) => row[position]?.trim()).filter(Boolean)).toEqual(cells)
        }
      })
    },
  )
  // Shrinking a table takes minutes.
  await fc.assert(property, { numRuns: repetitions({ always: 80, all: 400 }), endOnFailure: true })
  expect([...outcomes].sort()).toEqual(['hidden', 'records', 'shortened', 'unused'])
})
