// Tests the globs and regular expressions that users type on the command line.
import { expect, test } from 'vitest'
import { compileGlob, compileRegex } from '../../../../src/data/keyspace/search/pattern.js'
import { repetitions } from '../../../support/runner/repetitions.js'

test.each([
  ['*.json', 'a.json', 'ajson'],
  ['a?c', 'abc', 'ac'],
  ['[a-c]x', 'bx', 'dx'],
  ['[!a-c]x', 'dx', 'bx'],
  ['[]x]', ']', 'y'],
  ['a[b', 'a[b', 'ab'],
  ['\\*', '*', 'a'],
  ['a.b+(c)', 'a.b+(c)', 'aabbc'],
  ['käse*', 'käse\n1', 'kaese'],
  ['😀?', '😀😀', '😀'],
])('the glob %s matches %s and not %s', (glob, matching, nonMatching) => {
  expect([compileGlob(glob).test(matching), compileGlob(glob).test(nonMatching)]).toEqual([
    true,
    false,
  ])
})

test.each([
  ['^/a/.*[0-9]$', '/a/b1', '/b/b1'],
  ['(?i)ERROR', 'an error', 'a warning'],
  ['a\\-b', 'a-b', 'ab'],
  ['^b$', 'a\nb', 'ab'],
])('the expression %s matches %s and not %s', (text, matching, nonMatching) => {
  expect([compileRegex(text).test(matching), compileRegex(text).test(nonMatching)]).toEqual([
    true,
    false,
  ])
})

test('rejects an invalid pattern', () => {
  expect(() => compileRegex('a(')).toThrow(SyntaxError)
  expect(() => compileGlob('[z-a]')).toThrow(SyntaxError)
})

test.each(['a?', '(a|a)', '(\\w?)'])('many copies of %s do not backtrack', (part) => {
  const count = repetitions({ always: 40, all: 60 })
  const source = `${part.repeat(count)}${'a'.repeat(count)}b`
  expect(compileRegex(source).test('a'.repeat(2 * count))).toBe(false)
  expect(compileRegex(`(?=a)${source}`).test('a'.repeat(2 * count))).toBe(false)
})
