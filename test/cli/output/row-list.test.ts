// These tests check how each format prints a list of rows, the output model of the commands that
// etcdctl lacks, and that rows are streamed.
import { expect, test } from 'vitest'
import type { Column } from '../../../src/cli/output/columns/column.js'
import type { FormatSettings } from '../../../src/cli/output/result.js'
import type { Batches, RowList } from '../../../src/cli/output/row-list.js'
import { formatRowList } from './planned.js'

interface Row {
  key: Buffer
  size: number
  lease?: string
}

const columns: readonly Column<Row>[] = [
  { name: 'key', isLeftAligned: true, value: ({ key }) => key },
  { name: 'totalSize', value: ({ size }) => size, cell: ({ size }) => `${size} B` },
  { name: 'lease', title: 'HELD BY', value: ({ lease }) => lease },
]

const row = (key: string | Buffer, size = 1): Row => ({ key: Buffer.from(key), size })

const settings: FormatSettings = { hex: false, tableStyle: 'ascii', color: false }

function printChunks(
  batches: Batches<Row>,
  name: string,
  overrides: Partial<FormatSettings> = {},
  chunks: Buffer[] = [],
) {
  const list: RowList<Row> = { columns, batches, writeSimpleRow: (out, { key }) => out.line(key) }
  return formatRowList(list, name, { ...settings, ...overrides }, chunks)
}

async function printRows(
  rows: readonly Row[],
  name: string,
  overrides: Partial<FormatSettings> = {},
) {
  return Buffer.concat(await printChunks([rows], name, overrides)).toString()
}

test('jsonl prints one object per line, with non-UTF-8 bytes in a Base64 field', async () => {
  const rows = [{ ...row('käse\n'), lease: '1f' }, row(Buffer.of(0x61, 0xff))]
  expect(await printRows(rows, 'jsonl')).toBe(
    '{"key":"käse\\n","totalSize":1,"lease":"1f"}\n{"keyBase64":"Yf8=","totalSize":1}\n',
  )
})

test('json prints the same objects as an array', async () => {
  expect(await printRows([row('a'), row('b')], 'json')).toBe(
    '[{"key":"a","totalSize":1},{"key":"b","totalSize":1}]\n',
  )
  expect(await printRows([], 'json')).toBe('[]\n')
})

test('table prints column titles and human-readable cells', async () => {
  expect(await printRows([row('a'), row('\u001b[2J', 20)], 'table')).toBe(
    [
      '+-----------+------------+---------+',
      '|    KEY    | TOTAL SIZE | HELD BY |',
      '+-----------+------------+---------+',
      '| a         |        1 B |         |',
      '| "\\x1b[2J" |       20 B |         |',
      '+-----------+------------+---------+',
      '',
    ].join('\n'),
  )
})

test('simple prints raw bytes, but escapes them on a terminal', async () => {
  const rows = [row('a'), row('\u001b[2J')]
  expect(await printRows(rows, 'simple')).toBe('a\n\u001b[2J\n')
  expect(await printRows(rows, 'simple', { isTerminal: true })).toBe('a\n"\\x1b[2J"\n')
})

test.each(['simple', 'jsonl', 'json'])(
  '%s writes a batch before the next one is produced',
  async (name) => {
    const written: Buffer[] = []
    async function* batches() {
      yield [row('first')]
      expect(written.join('')).toContain('first')
      yield [row('second')]
    }
    await printChunks(batches(), name, {}, written)
    expect(written.join('')).toContain('second')
  },
)

test('--columns selects and orders columns in any spelling, and rejects unknown names', async () => {
  const selection = { columns: ['held-by', ' Total Size', 'KEY', 'key', ''] }
  const rows = [{ ...row('a'), lease: '1f' }]
  expect(await printRows(rows, 'jsonl', selection)).toBe('{"lease":"1f","totalSize":1,"key":"a"}\n')
  await expect(printRows(rows, 'jsonl', { columns: ['value'] })).rejects.toThrow(
    'unknown column "value"; use one of: key, key.N, totalSize, lease',
  )
})

test('fields and protobuf do not support row lists', async () => {
  for (const name of ['fields', 'protobuf']) {
    await expect(printRows([], name)).rejects.toThrow(`${name} not supported as output format`)
  }
})

test('table is written in chunks, so that its text is never in memory at once', async () => {
  const rows = Array.from({ length: 2000 }, (_, index) => row(`${index}`.padEnd(500, 'a')))
  const chunks = await printChunks([rows], 'table')
  expect(chunks.join('').match(/^\| \d+/gm)).toEqual(rows.map((_, index) => `| ${index}`))
  expect(Math.max(...chunks.map(({ length }) => length))).toBeLessThan(500_000)
})

test('table rejects output that is too large', async () => {
  // Every line is as wide as the widest one.
  const many = Array.from({ length: 20_000 }, (_, index) =>
    row(index === 0 ? 'a'.repeat(7000) : 'a'),
  )
  await expect(printRows(many, 'table')).rejects.toThrow(
    /^too large for a table after \d+ rows: use --write-out=jsonl/,
  )
})

test.each([
  [0, 'b\nc\n'],
  [1, 'b\n'],
  [3, 'b\nc\n'],
])('a sort with the limit %i breaks ties, and stops at `sortedMax`', async (limit, expected) => {
  const list: RowList<Row> = {
    columns,
    batches: [[row('d', 2), row('a', 1), row('c', 2), row('b', 2)]],
    writeSimpleRow: (out, { key }) => out.line(key),
    order: { columns: [columns[1]], isDescending: true, tieBreakers: [columns[0]] },
    limit,
    sortedMax: 2,
  }
  expect((await formatRowList(list, 'simple', settings)).join('')).toBe(expected)
})
