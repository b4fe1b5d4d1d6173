// Globs and regular expressions as people type them.
import { expect, test } from 'vitest'
import { globPattern, regexPattern } from '../../../src/data/keyspace/pattern.js'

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
])('the glob %s matches %s and not %s', (glob, yes, no) => {
  expect([globPattern(glob).test(yes), globPattern(glob).test(no)]).toEqual([true, false])
})

test.each([
  ['^/a/.*[0-9]$', '/a/b1', '/b/b1'],
  ['(?i)ERROR', 'an error', 'a warning'],
  ['a\\-b', 'a-b', 'ab'],
  ['^b$', 'a\nb', 'ab'],
])('the expression %s matches %s and not %s', (text, yes, no) => {
  expect([regexPattern(text).test(yes), regexPattern(text).test(no)]).toEqual([true, false])
})

test('what is no pattern is refused', () => {
  expect(() => regexPattern('a(')).toThrow(SyntaxError)
  expect(() => globPattern('[z-a]')).toThrow(SyntaxError)
})
