// CSV: what a spreadsheet makes of a cell, and what a reader of RFC 4180 gets back.
import { expect, test } from 'vitest'
import type { Value } from '../../../src/cli/output/value.js'
import { bytes, rowsOf } from './rows.js'

const cells = async (values: readonly Value[]): Promise<string[]> =>
  (await rowsOf('csv', values)).slice('a\n'.length, -1).split('\n')

test('text is quoted, numbers and booleans are not, nothing is nothing', async () => {
  const values = ['a', bytes('say "hi", b'), '', '12', 12, -5, 2n ** 63n, true, undefined, null]
  expect(await cells(values)).toEqual([
    ...['"a"', '"say ""hi"", b"', '""', '"12"', '12', '-5', '9223372036854775808', 'true', '', ''],
  ])
})

test('no cell begins like a formula, whatever a spreadsheet drops before it looks', async () => {
  const signs = ['=', '+', '-', '@', '＝', '＋', '－', '＠', '−']
  const before = ['', ' ', '"', "'", '\u00a0', '\u200b', '\ufeff', '"\t']
  const formulas = signs.flatMap((sign) => before.map((mark) => `${mark}${sign}1+1`))
  for (const cell of await cells([...formulas, '\tx', '\rx'].map(bytes))) {
    expect(cell).toMatch(/^"'/)
  }
  expect(await cells(['a=1', '1-1', "it's", 'a@b'])).toEqual(['"a=1"', '"1-1"', `"it's"`, '"a@b"'])
})

test('line feeds and tabs stay; bytes that are no text, and other controls, are escaped', async () => {
  expect(await rowsOf('csv', [bytes('a\r\n\tb')])).toBe('a\n"a\r\n\tb"\n')
  expect(await cells([bytes('\u001b[2J'), Buffer.of(0x61, 0xff)])).toEqual([
    '"""\\x1b[2J"""',
    '"""a\\xff"""',
  ])
})
