// Tests which texts are passed to the JavaScript engine, and the time limit that applies there.
import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { compileRegex } from '../../../../src/data/keyspace/search/pattern.js'
import {
  compilePolynomialPattern,
  countPaths,
} from '../../../../src/data/keyspace/search/polynomial-pattern.js'
import {
  parseRegex,
  withAtomicCharacterChoices,
} from '../../../../src/data/keyspace/search/regex-syntax.js'

const longWord = '0123456789ab'.repeat(1000)

test.each(['(\\w+) \\1', '(?=.*!) '])('%s may take quadratic time on 12 kB', (source) => {
  expect(compileRegex(source).test(`${longWord}\nis is!`)).toBe(true)
})

test.each([
  [/(\w+) \1/u, '-', false],
  [/(\w+) \1/iu, '-😀is IS', true],
  [/(\w+) \1|(?<=-)$/u, '-', true],
  [/(\w+) \1|\ude00/u, '😀', false],
  [/(\w+) \1|\ude00/, '😀', true],
])('%s on a long word and %s gives %s', (expression, end, isMatch) => {
  const pattern = compilePolynomialPattern(expression, parseRegex(expression), { now: () => 0 })
  expect(pattern.test(`${longWord.slice(0, 500)}${end}`)).toBe(isMatch)
})

test.each(['(\\w|\\d)+ \\1', '((?:[^ ]|\\d|a)+) \\1'])(
  '%s may have overlapping choices',
  (source) => {
    const word = longWord.slice(0, 3000)
    expect(compileRegex(source).test(`${word} -`)).toBe(false)
    expect(compileRegex(source).test(`${word} - x x`)).toBe(true)
  },
)

test.each([/(\w|\d)+ \1/, /(?<=(a|.){2})\1|1/u, /(😀|A|\n)(?!a|1)(a|1a|)/iu, /[|(]|\||1/])(
  '%s matches the same with atomic choices',
  (expression) => {
    const atomic = withAtomicCharacterChoices(expression)
    expect(atomic.source).not.toBe(expression.source)
    let texts = ['']
    for (let length = 1; length <= 4; length++) {
      texts = texts.flatMap((text) => [...'a1 |\n😀'].map((character) => text + character))
      const differs = (text: string) => !isDeepStrictEqual(atomic.exec(text), expression.exec(text))
      expect(texts.filter(differs)).toEqual([])
    }
  },
)

test('the engine is stopped if backreferences make it slow', () => {
  let now = 0
  const expression = /(a+)\1b/
  const clock = { now: () => (now += 10_000) }
  const pattern = compilePolynomialPattern(expression, parseRegex(expression), clock)
  expect(() => pattern.test('a'.repeat(500))).toThrow('takes too long on a text of 500 characters')
})

test.each([
  [/(\w+) \1/, 101],
  [/(a|\w)\w{2,5}x?\1/, 16],
  [/(\w|-)+ \1/, 101],
  [/(?<=(a1|-1)+)/, Infinity],
  [/(?=.*a)(?:ab)*/, 101 * 101],
  [/(\w|\d)+\1/, Infinity],
  [/(a+)+\1/, Infinity],
  [/(a?){30}\1/, Infinity],
])('%s has at most %d paths in 100 characters', (expression, paths) => {
  const text = { length: 100, alphabet: new Set('a1-') }
  expect(countPaths(parseRegex(expression), text)).toBe(paths)
})
