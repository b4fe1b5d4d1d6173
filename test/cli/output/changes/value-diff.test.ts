// These tests check the human-readable diff of two values: text is compared by line, objects by
// field, and binary data by size.
import { structuredPatch } from 'diff'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { createValueComparer } from '../../../../src/cli/output/changes/value-comparer.js'
import { decodeValue } from '../../../../src/cli/output/text/decode.js'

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
  ['a no-break space', '10 EUR', '10\u00a0EUR', ['-10 EUR', '+10\\u00a0EUR']],
  ['a trailing space below a new line', 'a', 'b\na ', ['-"a"', '+b', '+"a "']],
  ['new binary data', undefined, 'a\0b', ['+3 B of binary data']],
  [
    'binary data',
    'a\0b',
    'a',
    ['-3 B of binary data, at offset 1: 00 62', '+1 B of binary data, at offset 1: its end'],
  ],
])('shows the diff for %s', (_what, before, after, expected) => {
  const diff = createValueComparer().lines
  expect(diff({ key, before: bytes(before), after: bytes(after) })).toEqual(expected)
})

test('compares decoded values field by field', () => {
  const diff = createValueComparer(decodeValue).lines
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

test.each([
  ['the text of a number', '{"a":1.10}', '{"a":1.1}', ['~ a: 1.10 -> 1.1']],
  ['an empty object and array', '{"a":{}}', '{"a":[]}', ['~ a: {} -> []']],
  ['an escape', '["\\u0041"]', '["A"]', ['~ [0]: "\\u0041" -> "A"']],
  ['the order', '{"2":0,"1":0}', '{"1":0,"2":0}', ['-{"2":0,"1":0}', '+{"1":0,"2":0}']],
  ['a kind of space', '["a b"]', '["a\u00a0b"]', ['~ [0]: "a b" -> "a\\u00a0b"']],
  ['an inserted item', '[1,2,3]', '[0,1,2,3]', ['+ [0]: 0']],
  ['the accents of a name', '{"é":1}', '{"e\u0301":1}', ['- ["\\u00e9"]: 1', '+ ["e\\u0301"]: 1']],
  [
    'two fields with one dotted path',
    '{"a.b":1,"a":{"b":2}}',
    '{"a.b":2,"a":{"b":1}}',
    ['~ ["a.b"]: 1 -> 2', '~ ["a"]["b"]: 2 -> 1'],
  ],
  ['white space', '[1,2]', '[1, 2]', ['-[1,2]', '+[1, 2]']],
])('shows a decoded value that differs only in %s', (_what, before, after, expected) => {
  const diff = createValueComparer(decodeValue).lines
  expect(diff({ key, before: bytes(before), after: bytes(after) })).toEqual(expected)
})

test('truncates a long new line, and shows the difference of a long changed line', () => {
  const diff = createValueComparer().lines
  const long = '😀ä'.repeat(30_000)
  expect(diff({ key, before: undefined, after: bytes(long) })).toEqual([
    `+${long.slice(0, 9999)}… (${1 + long.length} characters)`,
  ])
  const context = `…ä${'😀ä'.repeat(13)}`
  expect(diff({ key, before: bytes(`${long}1`), after: bytes(`${long}2`) })).toEqual([
    `-${context}1`,
    `+${context}2`,
  ])
})

test('falls back to replacing all lines if long texts have nothing in common', () => {
  const diff = createValueComparer().lines
  const diffLines = diff({ key, before: bytes(lines(0, 3000)), after: bytes(lines(5000, 8000)) })
  expect([diffLines.length, diffLines[0], diffLines.at(-1)]).toEqual([6000, '-0', '+7999'])
})

test('has the hunks of a unified diff', () => {
  const text = fc.array(fc.constantFrom(...'aaaaaaaabc'), { minLength: 1, size: 'medium' })
  const property = fc.property(text, text, (...lists) => {
    const [before, after] = lists.map((list) => `${list.join('\n')}\n`)
    const { hunks } = structuredPatch('', '', before, after, '', '', { context: 3 })
    const expected = hunks.flatMap((hunk) => [
      `@@ -${hunk.oldStart},${hunk.oldLines} +${hunk.newStart},${hunk.newLines} @@`,
      ...hunk.lines,
    ])
    const diff = createValueComparer().lines({ key, before: bytes(before), after: bytes(after) })
    expect(diff).toEqual(expected.slice(hunks.length === 1 && hunks[0].oldStart === 1 ? 1 : 0))
  })
  fc.assert(property)
})

test('marks only the changed lines if there are very many', () => {
  const before = lines(0, 2400)
  const after = before.replace(/[05]$/gm, '$&!').replace(/1$/gm, '$&?')
  const diff = createValueComparer().lines({ key, before: bytes(before), after: bytes(after) })
  expect(diff.filter((line) => line[0] === '-').length).toBe(720)
})
