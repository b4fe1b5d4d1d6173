// Tests the order of stored values, and which rows a sort reports for their kinds.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { Column } from '../../../../src/cli/output/columns/column.js'
import type { Value } from '../../../../src/cli/output/columns/value.js'
import { RowSorter } from '../../../../src/cli/output/selection/sort-rows.js'

type Row = { readonly index: number; readonly value: Value }

/** A row with this value lacks its field, because its JSON is broken. */
const broken = '{'

const field: Column<Row> = {
  name: 'value.x',
  isStoredValue: true,
  value: ({ value }) => (value === broken ? undefined : value),
  describeUnreadable: ({ value }) => (value === undefined ? undefined : 'is broken JSON'),
}

function sort(
  values: readonly Value[],
  { columns = [field], isDescending = false, limit = 0 } = {},
) {
  const reports: string[] = []
  const sorter = new RowSorter<Row>(
    {
      columns,
      isDescending,
      keyOf: ({ index }) => Buffer.from(String(index)),
      onMixedKinds: ({ count, key, reason }, { isCut }) =>
        reports.push(`${count}${isCut ? ', cut' : ''}: row ${key} ${reason}`),
    },
    { limit },
  )
  for (const [index, value] of values.entries()) sorter.addBatch([{ index, value }], () => true)
  return { values: sorter.finish().map(({ value }) => value), reports }
}

const ascendingLists: readonly (readonly Value[])[] = [
  [
    -3,
    '-2.5',
    '0.25',
    '0.5',
    1,
    '1.5',
    '2',
    10,
    2n ** 64n,
    2n ** 64n + 1n,
    '1970-01-01',
    '1s',
    '1k',
  ],
  ['2026-01-31T12:00:00.000000001Z', '2026-01-31T12:00:00.000000002Z', '2026-01-31T08:00-05:00'],
  ['-5m0s', '-1m10s', '-30s', '10s', '7d', '900Mi', '512Ti', '10Pi', '1Ei', '-', '1y', 'n/a'],
  ['1.9.3', '1.10.0', '2.0.0', '10.0.0.9', '10.0.0.10', '10.0.1.1', '9000000n', '123456789n'],
  ['1x', '1.25x', '1.5x', '2x', '9%', '10%', '12%', '12.25%', '12.5%'],
  ['web', 'web-01', 'web-1', 'web-1-a', 'web-2', 'web-10', 'web.', 'wéb-2', 'wéb-10', '😀'],
  ['01909f00-0000-7000-8000-00000000000a', '0190a000-0000-7000-8000-00000000000b'],
  // A run of 11 characters is not an ID, and neither are 12 letters.
  ['9aaaaaaaaaa', '10aaaaaaaaa', 'replicasetxy-9', 'replicasetxy-10'],
  ['10aaaaaaaaaa', '9aaaaaaaaaaa'],
]

test.each(ascendingLists.map((list) => [list]))('%s keep their order in any subset', (list) => {
  const request = fc.record({ isDescending: fc.boolean(), limit: fc.nat(3) })
  const property = fc.property(fc.shuffledSubarray([...list]), request, (values, options) => {
    const expected = list.filter((it) => values.includes(it))
    if (options.isDescending) expected.reverse()
    expect(sort(values, options).values).toEqual(expected.slice(0, options.limit || undefined))
  })
  fc.assert(property, { seed: 1 })
})

test.each([false, true])('missing, null and empty fields come last (%s)', (isDescending) => {
  const values = ['', null, 'a', undefined, Buffer.alloc(0)]
  expect(sort(values, { isDescending }).values).toEqual(['a', ...values.toSpliced(2, 1)])
})

test('other columns keep the order of their bytes, and are never mixed', () => {
  const columns = [{ ...field, isStoredValue: false }]
  expect(sort(['a9', '96s', '10', 'a10', '', '290s', '9', '1.5', broken], { columns })).toEqual({
    values: ['9', '10', '', '1.5', '290s', '96s', 'a10', 'a9', broken],
    reports: [],
  })
})

test.each([
  [['1s', undefined, null, '', 0, '0']],
  [[0, 0, '1Gi']],
  [['3.9', '2.7', 4, '5', 0.25, 0]],
  [['n/a', '1.2.3', '9%']],
  [[]],
])('%j has one kind', (values) => {
  expect(sort(values, { limit: 1 }).reports).toEqual([])
})

const has = (odd: string, usual: string) => `has ${odd} in value.x, where other rows have ${usual}`

test.each([
  [['n/a', '290s', '4Gi', '12m'], `2: row 0 ${has('text', 'a duration')}`],
  [['n/a', 'none', 5], `1: row 2 ${has('a number', 'text')}`],
  [[0, 'n/a', 0, '5s', 'n/a'], `2: row 1 ${has('text', 'a duration')}`],
  [['2026-01-31', 0, '2026-01-30'], `1: row 1 ${has('a number', 'a time')}`],
  [['-5s', 0, '5s'], `1: row 1 ${has('a number', 'a duration')}`],
  [['500m', '1.5', '250m'], `1: row 1 ${has('a number', 'a duration')}`],
  [['3.9', '3.10', '3.11', 4, 5], '1: row 0 has a quoted decimal in value.x whose fraction'],
  [[1, broken, broken, 'n/a'], '3: row 1 is broken JSON'],
  [[broken], '1: row 0 is broken JSON'],
])('%j is reported as %s', (values, report) => {
  expect(sort(values).reports).toEqual([expect.stringContaining(report)])
})

test.each([
  [1, '1, cut: '],
  [2, '1, cut: '],
  [3, '1: '],
])('a sort by two mixed fields with the limit %i reports once', (limit, start) => {
  const { reports } = sort([1, 2, 'n/a'], { columns: [field, field], limit })
  expect(reports).toEqual([`${start}row 2 ${has('text', 'a number')}`])
})
