// These tests check that editing in a browser keeps the line endings of a value.
import fc from 'fast-check'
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

const texts = fc.string({ unit: fc.constantFrom('a', 'b', ' ', '\n', '\r', '\r\n') })

test('the stored text has exactly the lines of the editor', () => {
  const property = fc.property(texts, texts.map(normalizeLineEndings), (original, edited) => {
    expect(normalizeLineEndings(restoreLineEndings(edited, original))).toBe(edited)
  })
  fc.assert(property, { numRuns: 1000 })
})

test('typing within a line changes no line ending', () => {
  const property = fc.property(texts, fc.nat(), fc.constantFrom('a', 'x'), (text, at, typed) => {
    const characters = text.match(/\r\n|./gs) ?? []
    const expected = characters.toSpliced(at % (characters.length + 1), 0, typed).join('')
    expect(restoreLineEndings(normalizeLineEndings(expected), text)).toBe(expected)
  })
  fc.assert(property, { numRuns: 1000 })
})

test('a new line after a lone CR gets the ending of the other lines', () => {
  expect(restoreLineEndings('a\n1%\n2%\nb\nc', 'a\n1%\r2%')).toBe('a\n1%\r2%\nb\nc')
  expect(restoreLineEndings('a\nb\nc', 'a\rb')).toBe('a\rb\rc')
})
