// Expressions that are followed in all ways at once: they match what the engine's own way matches,
// and end where that one does not.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { compileLinearPattern } from '../../../src/data/keyspace/linear-pattern.js'
import { globPattern, regexPattern } from '../../../src/data/keyspace/pattern.js'
import { SourceError } from '../../../src/data/keyspace/source.js'

const singles = [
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
const edges = ['^', '$', '\\b', '\\B']
const { source } = fc.letrec<{ source: string }>((tie) => ({
  source: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.constantFrom(...singles, ...edges, ''),
    fc.tuple(tie('source'), tie('source')).map((parts) => parts.join('')),
    fc.tuple(tie('source'), tie('source')).map((parts) => `(?:${parts.join('|')})`),
    fc
      .tuple(tie('source'), fc.constantFrom('*', '+', '?', '*?', '{2}', '{1,}', '{0,2}'))
      .map(([part, repeated]) => `(${part})${repeated}`),
  ),
}))
const flags = fc.subarray(['i', 'm', 's', 'u']).map((some) => some.join(''))
const text = fc
  .array(fc.constantFrom('a', 'b', 'c', '1', '\n', ' ', 'é', 'É', '😀', ']', '.'), { maxLength: 7 })
  .map((some) => some.join(''))

test('any expression finds what the engine finds with it', () => {
  fc.assert(
    fc.property(source, flags, fc.array(text, { minLength: 1 }), (source, flags, texts) => {
      const expression = new RegExp(source, flags)
      const pattern = compileLinearPattern(expression)
      expect(texts.map((one) => pattern?.test(one))).toEqual(
        texts.map((one) => expression.test(one)),
      )
    }),
    { numRuns: 1000 },
  )
})

test.each([
  ['a glob', globPattern('*1*1*1*1*1*1*1*x'), 100_000],
  ['a repetition of repetitions', regexPattern('([0-9]+)+x'), 100_000],
  ['one that begins anywhere', regexPattern('1.*1.*x'), 100_000],
  ['many ways that are all different', regexPattern('(1|2).{12}x'), 100_000],
  ['one that looks ahead', regexPattern('([0-9]+)+(?=x)'), 16],
])('%s ends on many digits', (_name, pattern, length) => {
  expect(pattern.test('12'.repeat(length / 2))).toBe(false)
  expect(pattern.test(`${'1'.repeat(length)}x`)).toBe(true)
})

test('an expression that looks around or back says which texts are too long for it', () => {
  const pattern = regexPattern('([0-9]+)+(?=x)')
  expect(() => pattern.test('1'.repeat(45))).toThrow(SourceError)
  expect(() => pattern.test('1'.repeat(45))).toThrow('on a text of 45 characters')
  expect(regexPattern('^(?!/app/).*/a$').test(`/b/${'x'.repeat(1000)}/a`)).toBe(true)
})
