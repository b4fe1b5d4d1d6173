// Tests the linear-time regular expression matcher. It must match the same texts as the JavaScript
// engine, and finish on inputs that make the engine backtrack excessively.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { compileLinearPattern } from '../../../../src/data/keyspace/search/linear-pattern.js'
import { compileGlob, compileRegex } from '../../../../src/data/keyspace/search/pattern.js'
import { repetitions } from '../../../support/runner/repetitions.js'

const atoms = [
  'a',
  'B',
  '.',
  '[a-c]',
  '[^a\\]]',
  '\\d',
  '\\W',
  '\\n',
  '\\x61',
  '\\u0062',
  'é',
  '\\.',
]
const anchors = ['^', '$', '\\b', '\\B']
const { source } = fc.letrec<{ source: string }>((tie) => ({
  source: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.constantFrom(...atoms, ...anchors, ''),
    fc.tuple(tie('source'), tie('source')).map((parts) => parts.join('')),
    fc.tuple(tie('source'), tie('source')).map((parts) => `(?:${parts.join('|')})`),
    fc
      .tuple(tie('source'), fc.constantFrom('*', '+', '?', '*?', '{2}', '{1,}', '{0,2}'))
      .map(([part, quantifier]) => `(${part})${quantifier}`),
  ),
}))
const flags = fc.subarray(['i', 'm', 's', 'u']).map((some) => some.join(''))
const text = fc
  .array(fc.constantFrom('a', 'b', 'c', '1', '\n', ' ', 'é', 'É', '😀', ']', '.'), { maxLength: 7 })
  .map((some) => some.join(''))

test('any expression matches the same texts as the JavaScript engine', () => {
  fc.assert(
    fc.property(source, flags, fc.array(text, { minLength: 1 }), (source, flags, texts) => {
      const expression = new RegExp(source, flags)
      const pattern = compileLinearPattern(expression)
      expect(texts.map((one) => pattern?.test(one))).toEqual(
        texts.map((one) => expression.test(one)),
      )
    }),
    { numRuns: repetitions({ always: 250, all: 1000 }) },
  )
})

test.each([
  ['a glob', compileGlob('*1*1*1*1*1*1*1*x'), 100_000],
  ['a repetition of repetitions', compileRegex('([0-9]+)+x'), 100_000],
  ['an unanchored expression', compileRegex('1.*1.*x'), 100_000],
  ['an expression with many distinct states', compileRegex('(1|2).{12}x'), 100_000],
  ['an expression with a lookahead', compileRegex('([0-9]+)+(?=x)'), 10_000],
])('%s finishes on a long string of digits', (_name, pattern, length) => {
  expect(pattern.test('12'.repeat(length / 2))).toBe(false)
  expect(pattern.test(`${'1'.repeat(length)}x`)).toBe(true)
})
