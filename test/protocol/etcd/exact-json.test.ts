// Tests that `jsonString` encodes strings exactly as Go's JSON encoder does.

import fc from 'fast-check'
import { expect, test } from 'vitest'
import { encodeJsonString, parseJson } from '../../../src/protocol/etcd/exact-json.js'

test.each([
  ['', '""'],
  ["plain /text's", '"plain /text\'s"'],
  ['"\\', '"\\"\\\\"'],
  ['\n\r\t\b\f', '"\\n\\r\\t\\b\\f"'],
  ['\0\x01\x0b\x1f\x7f', '"\\u0000\\u0001\\u000b\\u001f\x7f"'],
  ['<a>&', '"\\u003ca\\u003e\\u0026"'],
  ['\u2027\u2028\u2029\u202a', '"\u2027\\u2028\\u2029\u202a"'],
  ['é日本😀\ufffd', '"é日本😀\ufffd"'],
  ['a\ud800b\udc00', '"a\\ufffdb\\ufffd"'],
])('%j is written as %s', (text, expected) => {
  expect(encodeJsonString(text)).toBe(expected)
})

const codePoint = fc.integer({ min: 0, max: 0x10ffff }).filter((c) => c < 0xd800 || c > 0xdfff)
const text = fc.array(codePoint).map((codes) => String.fromCodePoint(...codes))

test('an encoded string parses back to the original text', () => {
  fc.assert(
    fc.property(fc.string(), text, (one, two) => {
      expect(JSON.parse(encodeJsonString(one))).toBe(one)
      expect(JSON.parse(encodeJsonString(two))).toBe(two)
    }),
  )
})

test('rejects an integer that is too long to convert in linear time', () => {
  expect(parseJson('9'.repeat(400))).toBe(10n ** 400n - 1n)
  expect(parseJson('9'.repeat(401))).toBeUndefined()
})
