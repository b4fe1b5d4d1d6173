// Tests the matcher for lookaround and backreferences. It must match the same texts as the
// JavaScript engine, and end with a result or an error on every input.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { compileBacktrackingPattern } from '../../../../src/data/keyspace/search/backtracking-pattern.js'
import { compileRegex } from '../../../../src/data/keyspace/search/pattern.js'
import { parseRegex } from '../../../../src/data/keyspace/search/regex-syntax.js'
import { SourceError } from '../../../../src/data/keyspace/sources/source.js'
import { repetitions } from '../../../support/runner/repetitions.js'

const compile = (expression: RegExp, reserveSteps?: number) =>
  compileBacktrackingPattern(expression, parseRegex(expression), reserveSteps)

const { source } = fc.letrec<{ source: string }>((tie) => ({
  source: fc.oneof(
    { depthSize: 'medium', maxDepth: 5 },
    fc.constantFrom('a', 'b', 'B', '.', '[ab]', '\\W', '^', '$', '\\b', '', '\\1', '\\2'),
    fc.array(tie('source'), { minLength: 2, maxLength: 3 }).map((parts) => parts.join('')),
    fc.tuple(tie('source'), tie('source')).map((parts) => `(${parts.join('|')})`),
    fc
      .tuple(fc.constantFrom('?=', '?!', '?<=', '?<!'), tie('source'))
      .map(([kind, part]) => `(${kind}${part})`),
    fc
      .tuple(tie('source'), fc.constantFrom('*', '+', '?', '*?', '??', '{2}', '{0,2}'))
      .map(([part, quantifier]) => `(${part})${quantifier}`),
  ),
}))
const flags = fc.subarray(['i', 'm', 's', 'u']).map((some) => some.join(''))
const text = fc
  .array(fc.constantFrom('a', 'a', 'b', 'A', '\n', '\x01'), { maxLength: 5 })
  .map((some) => some.join(''))

test('any expression matches the same texts as the JavaScript engine', () => {
  fc.assert(
    fc.property(source, flags, fc.array(text, { minLength: 4 }), (source, flags, texts) => {
      // In Unicode mode, a backreference needs its group.
      const groups = flags.includes('u') ? '()()' : ''
      const expression = new RegExp(`${source}${groups}`, flags)
      const pattern = compile(expression)
      expect(texts.map((one) => pattern.test(one))).toEqual(
        texts.map((one) => expression.test(one)),
      )
    }),
    { numRuns: repetitions({ always: 100, all: 500 }) },
  )
})

test.each([
  ['^(?<dir>/\\w+)\\k<dir>$', '/a/a', '/a/b'],
  ['^(.)\\1+$', '😀😀', '😀😁'],
  ['(?i)^(\\w+)=\\1$', 'ab=AB', 'ab=AC'],
  ['^(?:(a)|b)*\\1$', 'ab', 'ba'],
  ['(?<=\\1(\\w))x+', 'aax', 'abx'],
  ['^\\101+\\-(?!x)', 'AA-', 'AA-x'],
  ['/(?!tmp)(\\w|\\d)+$', `/jobs/${'1'.repeat(40)}`, `/jobs/${'1'.repeat(40)}.log`],
  ['^(a{1,99}){1,99}$', 'a'.repeat(100), `${'a'.repeat(100)}b`],
])('%s matches %s and not %s', (source, matching, other) => {
  const pattern = compileRegex(source)
  expect([pattern.test(matching), pattern.test(other)]).toEqual([true, false])
})

test('a match that exceeds the limit of steps is an error', () => {
  const match = () => compile(/(\w|\d)+\1$/, 10_000).test(`${'1'.repeat(40)}.`)
  expect(match).toThrow(SourceError)
  expect(match).toThrow('takes too long on a text of 41 characters')
})

test('all texts share the limit, and easy texts do not use it up', () => {
  const pattern = compile(/(\w|\d)+\1$/, 100_000)
  for (let count = 0; count < 2000; count++) pattern.test('/a/b/c/d/e/f/g/h/')
  const matchHardText = () => pattern.test(`${'1'.repeat(9)}.`)
  expect(matchHardText()).toBe(false)
  expect(() => Array.from({ length: 100 }, matchHardText)).toThrow(SourceError)
})

test('an expression that is too large to compile is invalid', () => {
  expect(() => compileRegex('((){1000}){1000}')).toThrow('too large')
})
