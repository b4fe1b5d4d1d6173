// These tests check that editing in a browser keeps the line endings of a value.
import { expect, test } from 'vitest'
import {
  normalizeLineEndings,
  restoreLineEndings,
} from '../../../../../src/cli/ui/model/editing/line-endings.js'

test.each(['', 'a\n', 'a\r\nb\r\n', 'a\rb', '\r\n\n\r', 'a\na\r\na\r'])(
  'leaves the unedited text %j as it was',
  (text) => expect(restoreLineEndings(normalizeLineEndings(text), text)).toBe(text),
)

test.each([
  ['a changed line', 'a\r\nb\r\n', 'a\nB\n', 'a\r\nB\r\n'],
  ['an added line', 'a\r\nb', 'a\nb\nc', 'a\r\nb\r\nc'],
  ['an inserted line in mixed text', 'a\r\nb\nc\r', 'a\nx\nb\nc\n', 'a\r\nx\r\nb\nc\r'],
  ['lines that have shifted', 'a\r\nb\nc\r\n', 'b\nc\nd\n', 'b\nc\r\nd\r\n'],
  ['an emptied line after a CR', 'a\rb\nc', 'a\n\nc', 'a\r\rc'],
  ['a removed line in mixed text', 'a\r\nb\nc\r', 'b\nc\n', 'b\nc\r'],
])('keeps the endings around %s', (_name, original, edited, expected) => {
  expect(restoreLineEndings(edited, original)).toBe(expected)
})
