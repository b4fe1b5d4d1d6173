// Lists of rows, as new commands print them: what each format makes of them, and when.
import { expect, test } from 'vitest'
import type { Column } from '../../../src/cli/output/column.js'
import type { FormatSettings } from '../../../src/cli/output/result.js'
import { type Batches, formatRowList, type RowList } from '../../../src/cli/output/row-list.js'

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

async function* pieces(batches: Batches<Row>, name: string, more: Partial<FormatSettings> = {}) {
  const list: RowList<Row> = { columns, batches, simple: (out, { key }) => out.line(key) }
  for await (const piece of formatRowList(list, name, { ...settings, ...more })) {
    yield piece.toString('latin1')
  }
}

async function printed(rows: readonly Row[], name: string, more: Partial<FormatSettings> = {}) {
  let text = ''
  for await (const piece of pieces([rows], name, more)) text += piece
  return Buffer.from(text, 'latin1').toString()
}

test('jsonl has an object a line: text as text, other bytes under a name that says so', async () => {
  const rows = [{ ...row('käse\n'), lease: '1f' }, row(Buffer.of(0x61, 0xff))]
  expect(await printed(rows, 'jsonl')).toBe(
    '{"key":"käse\\n","totalSize":1,"lease":"1f"}\n{"keyBase64":"Yf8=","totalSize":1}\n',
  )
})

test('json has the same objects in a list', async () => {
  expect(await printed([row('a'), row('b')], 'json')).toBe(
    '[{"key":"a","totalSize":1},{"key":"b","totalSize":1}]\n',
  )
  expect(await printed([], 'json')).toBe('[]\n')
})

test('a table has cells for people, and titles', async () => {
  expect(await printed([row('a'), row('\u001b[2J', 20)], 'table')).toBe(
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

test('simple has the bytes as they are, but escapes on a terminal', async () => {
  const rows = [row('a'), row('\u001b[2J')]
  expect(await printed(rows, 'simple')).toBe('a\n\u001b[2J\n')
  expect(await printed(rows, 'simple', { isTerminal: true })).toBe('a\n"\\x1b[2J"\n')
})

test.each(['simple', 'jsonl', 'json'])(
  '%s writes a batch before the next is there',
  async (name) => {
    const written: string[] = []
    async function* batches() {
      yield [row('first')]
      expect(written.join('')).toContain('first')
      yield [row('second')]
    }
    for await (const piece of pieces(batches(), name)) written.push(piece)
    expect(written.join('')).toContain('second')
  },
)

test('--columns chooses and orders, in any spelling; an unknown name lists the known', async () => {
  const chosen = { columns: ['held-by', ' Total Size', 'KEY', 'key', ''] }
  const rows = [{ ...row('a'), lease: '1f' }]
  expect(await printed(rows, 'jsonl', chosen)).toBe('{"lease":"1f","totalSize":1,"key":"a"}\n')
  await expect(printed(rows, 'jsonl', { columns: ['value'] })).rejects.toThrow(
    'unknown column "value"; there are key, totalSize, lease',
  )
})

test('fields and protobuf have no form for rows', async () => {
  for (const name of ['fields', 'protobuf']) {
    await expect(printed([], name)).rejects.toThrow(`${name} not supported as output format`)
  }
})

test('a table refuses what nobody can read', async () => {
  const many = Array.from({ length: 20_000 }, () => row('a'.repeat(7000)))
  await expect(printed(many, 'table')).rejects.toThrow(
    /^too large for a table after \d+ rows: use --write-out=jsonl/,
  )
})
