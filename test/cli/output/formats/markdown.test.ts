// These tests check that Markdown renderers show table cells as literal text. The expected forms
// were verified with cmark-gfm, micromark, markdown-it and marked.
import { expect, test } from 'vitest'
import type { Value } from '../../../../src/cli/output/columns/value.js'
import { bytes, formatAsRows } from '../rows.js'

const tableHeader = '| A |\n| --- |\n'

async function renderCell(value: Value): Promise<string> {
  const text = await formatAsRows('markdown', ['', value])
  return text.slice(`${tableHeader}|  |\n| `.length, -' |\n\n'.length)
}

test.each([
  ['a link', 'http://a.b/', '`http://a.b/`'],
  ['a mention', '@user', '`@user`'],
  ['markup', '*a* [b](c) <b>', '`*a* [b](c) <b>`'],
  ['a pipe', 'a|b', '`a\\|b`'],
  ['a pipe after a backslash', 'a\\|b', '`a\\`&#124;`b`'],
  ['a backtick inside', 'a`b', '``a`b``'],
  ['backticks at the ends', '`a`', '`` `a` ``'],
  ['leading and trailing spaces', ' a ', '`  a  `'],
  ['a cell of spaces', '  ', '`  `'],
  ['line feeds', 'a\n\nb|', '`a`<br><br>`b\\|`'],
  ['an escape sequence', '\u001b[2J', '`"\\x1b[2J"`'],
])('renders %s as literal text', async (_what, text, expected) => {
  expect(await renderCell(bytes(text))).toBe(expected)
})

test('plain words, numbers and sizes get no code span, unless they are keys', async () => {
  for (const text of ['started', '3.6.1', '20 kB', '24%', '1.5ms'])
    expect(await renderCell(text)).toBe(text)
  expect(await renderCell(12)).toBe('12')
  expect(await renderCell(bytes('started'))).toBe('`started`')
})

test('a table ends with a blank line, so that an appended one stays separate', async () => {
  expect(await formatAsRows('markdown', ['a'])).toBe(`${tableHeader}| a |\n\n`)
})

test('truncates a value of one megabyte', async () => {
  const text = await renderCell(bytes('x'.repeat(1_000_000)))
  expect(text).toMatch(/^`x{10000}… \(1000000 characters\)`$/)
})
