// These tests check that CSV output is safe to open in a spreadsheet and that an RFC 4180 parser
// reads the original values back.
import { expect, test } from 'vitest'
import type { Value } from '../../../../src/cli/output/columns/value.js'
import { bytes, formatAsRows } from '../rows.js'

const cells = async (values: readonly Value[]): Promise<string[]> =>
  (await formatAsRows('csv', values)).slice('a\n'.length, -1).split('\n')

test('quotes text but not numbers or booleans, and leaves missing values empty', async () => {
  const values = ['a', bytes('say "hi", b'), '', '12', 12, -5, 2n ** 63n, true, undefined, null]
  expect(await cells(values)).toEqual([
    ...['"a"', '"say ""hi"", b"', '""', '"12"', '12', '-5', '9223372036854775808', 'true', '', ''],
  ])
})

test('escapes cells that start a formula, even after characters that spreadsheets strip', async () => {
  const signs = ['=', '+', '-', '@', '＝', '＋', '－', '＠', '−']
  const before = ['', ' ', '"', "'", '\u00a0', '\u200b', '\ufeff', '"\t']
  const formulas = signs.flatMap((sign) => before.map((mark) => `${mark}${sign}1+1`))
  for (const cell of await cells([...formulas, '\tx', '\rx'].map(bytes))) {
    expect(cell).toMatch(/^"'/)
  }
  expect(await cells(['a=1', '1-1', "it's", 'a@b'])).toEqual(['"a=1"', '"1-1"', `"it's"`, '"a@b"'])
})

test.each(['-40', '-0.5', '-.5', '-1.5e-3'])('the number %s has no apostrophe', async (text) => {
  expect(await cells([text, bytes(text)])).toEqual([`"${text}"`, `"${text}"`])
})

test.each(['-1+A1', '-1-1', '-', '-.', '-E1', '-1e', '-1\n=A1', '-1\n', '-1,=A1', ' -1', '+1'])(
  '%j keeps the apostrophe',
  async (text) => {
    expect(await formatAsRows('csv', [bytes(text)])).toBe(`a\n"'${text}"\n`)
  },
)

test('keeps line breaks and tabs, and escapes invalid bytes and other control characters', async () => {
  expect(await formatAsRows('csv', [bytes('a\r\n\tb')])).toBe('a\n"a\r\n\tb"\n')
  expect(await cells([bytes('\u001b[2J'), Buffer.of(0x61, 0xff)])).toEqual([
    '"""\\x1b[2J"""',
    '"""a\\xff"""',
  ])
})
