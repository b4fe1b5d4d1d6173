// How two values differ, for a person: text by lines, objects by fields, other bytes by their size.
import { expect, test } from 'vitest'
import { newValueDiff } from '../../../src/cli/output/value-diff.js'

const key = Buffer.from('k')
const bytes = (text: string | undefined) => (text === undefined ? undefined : Buffer.from(text))

const lines = (from: number, to: number): string =>
  Array.from({ length: to - from }, (_, at) => `${from + at}\n`).join('')

test.each([
  ['a word', 'a', 'b', ['-a', '+b']],
  ['a new value', undefined, 'a\nb', ['+a', '+b']],
  ['a value that is gone', 'a\n', undefined, ['-a']],
  ['a line feed at the end', 'a', 'a\n', ['-a', '\\ No newline at end of file', '+a']],
  ['ends of lines', 'a\r\nb\r\n', 'a\nb\r\n', ['-a\\r', '+a', ' b\\r']],
  ['a text for the terminal', '', '\u001b[2J', ['+\\x1b[2J']],
  [
    'a line in the middle',
    lines(0, 20),
    `${lines(0, 9)}x\n${lines(10, 20)}`,
    ['@@ -7,7 +7,7 @@', ' 6', ' 7', ' 8', '-9', '+x', ' 10', ' 11', ' 12'],
  ],
  ['binary data', 'a\0b', 'c', ['-3 B of binary data', '+1 B of binary data']],
])('%s', async (_what, before, after, expected) => {
  const diff = await newValueDiff()
  expect(diff({ key, before: bytes(before), after: bytes(after) })).toEqual(expected)
})

test('what a value holds is compared field by field', async () => {
  const diff = await newValueDiff({ decode: (value) => JSON.parse(String(value)) })
  const before = { a: 1, list: [{ b: 'x' }, 2], gone: null, same: { c: [] } }
  const after = { a: 2, list: [{ b: 'y' }, 2, 3], same: { c: [] }, added: { d: true } }
  const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value))
  expect(diff({ key, before: json(before), after: json(after) })).toEqual([
    '~ a: 1 -> 2',
    '~ list[0].b: "x" -> "y"',
    '+ list[2]: 3',
    '- gone: null',
    '+ added: {"d":true}',
  ])
})

test('of a long line the beginning is shown, and how long it is', async () => {
  const diff = await newValueDiff()
  const [before, after] = ['😀ä'.repeat(30_000), '\t']
  const shown = `-${before.slice(0, 9999)}… (${1 + before.length} characters)`
  expect(diff({ key, before: bytes(before), after: bytes(after) })).toEqual([shown, '+\\t'])
  expect(diff({ key, before: bytes(`${before}\n`), after: bytes(after) })[0]).toBe(shown)
  expect(diff({ key, before: undefined, after: bytes(before) })).toEqual([shown.replace('-', '+')])
})

test('texts that have nothing in common are not compared for long', async () => {
  const diff = await newValueDiff()
  const found = diff({ key, before: bytes(lines(0, 3000)), after: bytes(lines(5000, 8000)) })
  expect([found.length, found[0], found.at(-1)]).toEqual([6000, '-0', '+7999'])
})
