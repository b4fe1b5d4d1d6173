// How a typed line falls into words, with Go's quotes and escapes.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { argToBytes } from '../../../src/cli/framework/command.js'
import { readLines, tokenize, unquoteGoString } from '../../../src/cli/framework/input-lines.js'
import { quoteGoString } from '../../../src/protocol/etcd/quote.js'

test.each([
  ['', []],
  [' \t ', []],
  ['put a b', ['put', 'a', 'b']],
  ['  put\ta  b ', ['put', 'a', 'b']],
  ['put "a b" \'c d\'', ['put', 'a b', 'c d']],
  ["'a\\n'", ['a\\n']],
  ['"a\\n\\t\\"\\\\"', ['a\n\t"\\']],
  ['"\\a\\b\\f\\r\\v"', ['\x07\b\f\r\v']],
  ['"\\u00e4\\U0001F600\\x41\\101"', ['ä😀AA']],
  ['a"b c"d', ['a"b', 'c"d']],
  ["a'b c'd", ["a'b", "c'd"]],
  ['"a"b', ['a', 'b']],
  ['"a""b"', ['a', 'b']],
  ['"abc', ['abc']],
  ["'abc", ['abc']],
  ['"" \'\'', ['', '']],
  ['a\u00a0b', ['a\u00a0b']],
  ['watch foo -- sh -c "echo $X"', ['watch', 'foo', '--', 'sh', '-c', 'echo $X']],
])('%j is %j', (line, words) => {
  expect(tokenize(line)).toEqual(words)
})

test.each([
  '"\\q"',
  '"\\x4"',
  '"\\777"',
  '"\\ud800"',
  '"\\U00110000"',
  '"\\\'"',
  '"\\N"',
  '"\\X41"',
])('%s has no meaning in Go', (line) => {
  expect(() => tokenize(line)).toThrow(expect.objectContaining({ message: 'invalid syntax' }))
})

test('bytes that are no UTF-8 are kept', () => {
  expect(argToBytes(tokenize('"\\xff\\x00a\\377"')[0] ?? '')).toEqual(
    Buffer.from([255, 0, 97, 255]),
  )
})

test('what Go quotes is what it was', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), (data) => {
      expect(argToBytes(unquoteGoString(quoteGoString(data)))).toEqual(Buffer.from(data))
    }),
    { numRuns: 1000 },
  )
})

test('a raw literal holds what it holds', () => {
  expect(unquoteGoString('`a\\n"b`')).toBe('a\\n"b')
  expect(() => unquoteGoString('`a`b`')).toThrow('invalid syntax')
  expect(() => unquoteGoString("'a'")).toThrow('invalid syntax')
  expect(() => unquoteGoString('"')).toThrow('invalid syntax')
})

async function linesOf(...pieces: readonly string[]): Promise<string[]> {
  const found: string[] = []
  async function* input(): AsyncGenerator<Uint8Array> {
    for (const piece of pieces) yield Buffer.from(piece, 'latin1')
  }
  for await (const line of readLines(input())) found.push(line)
  return found
}

const mark = Buffer.from('\ufeff').toString('latin1')

test.each([
  { pieces: ['put a', ' 1\nget', ' a\nlost'], expected: ['put a 1', 'get a'] },
  { pieces: [`${mark}get a\n`], expected: ['get a'] },
  { pieces: [...mark, 'get a\n'], expected: ['get a'] },
  { pieces: ['a\n', `${mark}b\n`], expected: ['a', '\ufeffb'] },
])('$pieces', async ({ pieces, expected }) => {
  expect(await linesOf(...pieces)).toEqual(expected)
})

test('UTF-16 is refused by name', async () => {
  await expect(linesOf('\xff\xfeg\0e\0')).rejects.toThrow('standard input is UTF-16')
})
