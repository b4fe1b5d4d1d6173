// Markdown: cells that a program for Markdown shows as the text that they are. The expected forms
// were compared with what cmark-gfm, micromark, markdown-it and marked make of them.
import { expect, test } from 'vitest'
import type { Value } from '../../../src/cli/output/value.js'
import { bytes, rowsOf } from './rows.js'

const head = '| A |\n| --- |\n'

async function cell(value: Value): Promise<string> {
  const text = await rowsOf('markdown', ['', value])
  return text.slice(`${head}|  |\n| `.length, -' |\n'.length)
}

test.each([
  ['a link', 'http://a.b/', '`http://a.b/`'],
  ['a mention', '@user', '`@user`'],
  ['markup', '*a* [b](c) <b>', '`*a* [b](c) <b>`'],
  ['a bar', 'a|b', '`a\\|b`'],
  ['a bar behind a backslash', 'a\\|b', '`a\\`&#124;`b`'],
  ['a backtick inside', 'a`b', '``a`b``'],
  ['backticks at the ends', '`a`', '`` `a` ``'],
  ['blanks at the ends', ' a ', '`  a  `'],
  ['nothing but blanks', '  ', '`  `'],
  ['line feeds', 'a\n\nb|', '`a`<br><br>`b\\|`'],
  ['an escape sequence', '\u001b[2J', '`"\\x1b[2J"`'],
])('%s is text', async (_what, text, expected) => {
  expect(await cell(bytes(text))).toBe(expected)
})

test('plain words, numbers and sizes need no code span, unless they are keys', async () => {
  for (const text of ['started', '3.6.1', '20 kB', '24%', '1.5ms'])
    expect(await cell(text)).toBe(text)
  expect(await cell(12)).toBe('12')
  expect(await cell(bytes('started'))).toBe('`started`')
})

test('a value of a megabyte is cut', async () => {
  const text = await cell(bytes('x'.repeat(1_000_000)))
  expect(text).toMatch(/^`x{10000}… \(1000000 characters\)`$/)
})
