// These tests check the human-readable diff of two values: text is compared by line, objects by
// field, and binary data by size.
import { expect, test } from 'vitest'
import { createValueDiff } from '../../../src/cli/output/value-diff.js'

const key = Buffer.from('k')
const bytes = (text: string | undefined) => (text === undefined ? undefined : Buffer.from(text))

const lines = (from: number, to: number): string =>
  Array.from({ length: to - from }, (_, at) => `${from + at}\n`).join('')

test.each([
  ['a word', 'a', 'b', ['-a', '+b']],
  ['a new value', undefined, 'a\nb', ['+a', '+b']],
  ['a deleted value', 'a\n', undefined, ['-a']],
  ['a line feed at the end', 'a', 'a\n', ['-a', '\\ No newline at end of file', '+a']],
  ['line endings', 'a\r\nb\r\n', 'a\nb\r\n', ['-a\\r', '+a', ' b\\r']],
  ['a terminal escape sequence', '', '\u001b[2J', ['+\\x1b[2J']],
  [
    'a line in the middle',
    lines(0, 20),
    `${lines(0, 9)}x\n${lines(10, 20)}`,
    ['@@ -7,7 +7,7 @@', ' 6', ' 7', ' 8', '-9', '+x', ' 10', ' 11', ' 12'],
  ],
  ['binary data', 'a\0b', 'c', ['-3 B of binary data', '+1 B of binary data']],
])('shows the diff for %s', async (_what, before, after, expected) => {
  const diff = await createValueDiff()
  expect(diff({ key, before: bytes(before), after: bytes(after) })).toEqual(expected)
})

test('compares decoded values field by field', async () => {
  const diff = await createValueDiff({ decode: (value) => JSON.parse(String(value)) })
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

test('truncates a long line and reports its length', async () => {
  const diff = await createValueDiff()
  const [before, after] = ['😀ä'.repeat(30_000), '\t']
  const expectedLine = `-${before.slice(0, 9999)}… (${1 + before.length} characters)`
  expect(diff({ key, before: bytes(before), after: bytes(after) })).toEqual([expectedLine, '+\\t'])
  expect(diff({ key, before: bytes(`${before}\n`), after: bytes(after) })[0]).toBe(expectedLine)
  expect(diff({ key, before: undefined, after: bytes(before) })).toEqual([
    expectedLine.replace('-', '+'),
  ])
})

test('falls back to replacing all lines if long texts have nothing in common', async () => {
  const diff = await createValueDiff()
  const diffLines = diff({ key, before: bytes(lines(0, 3000)), after: bytes(lines(5000, 8000)) })
  expect([diffLines.length, diffLines[0], diffLines.at(-1)]).toEqual([6000, '-0', '+7999'])
})
