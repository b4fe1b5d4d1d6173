// These tests check how interactive input is split into lines and tokens, using Go's quoting and
// escape rules.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { argToBytes } from '../../../../src/cli/command.js'
import {
  readLines,
  tokenize,
  unquoteGoString,
} from '../../../../src/cli/command-line/arguments/input-lines.js'
import { quoteGoString } from '../../../../src/protocol/etcd/quote.js'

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
])('splits %j into %j', (line, expected) => {
  expect(tokenize(line)).toEqual(expected)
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
])('rejects %s, which is not a valid Go literal', (line) => {
  expect(() => tokenize(line)).toThrow(expect.objectContaining({ message: 'invalid syntax' }))
})

test('preserves non-UTF-8 bytes', () => {
  expect(argToBytes(tokenize('"\\xff\\x00a\\377"')[0] ?? '')).toEqual(
    Buffer.from([255, 0, 97, 255]),
  )
})

test('unquoting reverses Go quoting for any bytes', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), (data) => {
      expect(argToBytes(unquoteGoString(quoteGoString(data)))).toEqual(Buffer.from(data))
    }),
    { numRuns: 1000 },
  )
})

test('reads a raw literal verbatim and rejects malformed literals', () => {
  expect(unquoteGoString('`a\\n"b`')).toBe('a\\n"b')
  expect(() => unquoteGoString('`a`b`')).toThrow('invalid syntax')
  expect(() => unquoteGoString("'a'")).toThrow('invalid syntax')
  expect(() => unquoteGoString('"')).toThrow('invalid syntax')
})

async function linesOf(...chunks: readonly string[]): Promise<string[]> {
  const result: string[] = []
  async function* input(): AsyncGenerator<Uint8Array> {
    for (const chunk of chunks) yield Buffer.from(chunk, 'latin1')
  }
  for await (const line of readLines(input())) result.push(line)
  return result
}

const byteOrderMark = Buffer.from('\ufeff').toString('latin1')

test.each([
  { pieces: ['put a', ' 1\nget', ' a\nlost'], expected: ['put a 1', 'get a'] },
  { pieces: [`${byteOrderMark}get a\n`], expected: ['get a'] },
  { pieces: [...byteOrderMark, 'get a\n'], expected: ['get a'] },
  { pieces: ['a\n', `${byteOrderMark}b\n`], expected: ['a', '\ufeffb'] },
])('splits the chunks $pieces into lines', async ({ pieces, expected }) => {
  expect(await linesOf(...pieces)).toEqual(expected)
})

test('rejects UTF-16 input with a message that names the encoding', async () => {
  await expect(linesOf('\xff\xfeg\0e\0')).rejects.toThrow('standard input is UTF-16')
})
