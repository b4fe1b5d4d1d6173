// These tests compare the width of text with that of string-width.
import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { graphemes, textWidth } from '../../../../src/cli/output/text/text-width.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { simpleTexts } from '../../../support/values/simple-texts.js'
import { referenceWidth } from './reference-width.js'

/** There is a character for each rule by which Unicode joins grapheme clusters. */
const unit = fc.constantFrom(
  ...'a1 éя©あم一漢鿿⚠👍🇺🇸ｶﾞ😀👨🏽❤🇩🇪가각कषนำאبی',
  ...'\u0301\u05b4\u064e\u200c\u093c\u093f\u094d\u0e31\u0e49\u0600\u1100\u1161\u11a8\u200d\u20e3\ufe0f',
  '\ud800',
  '\x1b[1m',
)

test('the shortcut agrees with string-width and the segmenter wherever it applies', () => {
  const segmenter = new Intl.Segmenter()
  const isRight = (text: string): boolean =>
    textWidth(text) === referenceWidth(text) &&
    [...graphemes(text)].length === [...segmenter.segment(text)].length
  expect(simpleTexts().filter((text) => !isRight(text))).toEqual([])
})

test('any text is as wide as string-width says', () => {
  const property = fc.property(fc.string({ unit, maxLength: 8 }), (text) => {
    expect(textWidth(text)).toBe(referenceWidth(text))
  })
  const examples: [string][] = [['é漢🚀'], ['a🇩🇪น้ำ'.repeat(200)], [`a${'\u0301'.repeat(10_000)}`]]
  fc.assert(property, { examples, numRuns: repetitions({ always: 500, all: 5000 }) })
})

test('the segmenter, which takes quadratic time, never gets a long text at once', () => {
  using segment = vi.spyOn(Intl.Segmenter.prototype, 'segment')
  expect(textWidth('e\u0301'.repeat(1000))).toBe(1000)
  expect(Math.max(...segment.mock.calls.map(([text]) => text.length))).toBeLessThan(1000)
})

test('a color sequence takes no columns, however long the text is', () => {
  expect(textWidth('\x1b[31mกิ漢\x1b[39m '.repeat(200))).toBe(800)
})

// The widths are those of glibc's `wcswidth()`.
test.each([
  ['ทำงาน', 5],
  ['น้ำดำ', 4],
  ['ນ້ຳ', 2],
  ['नमस्ते', 4],
  ['राष्ट्र परीक्षण हिन्दी', 18],
  ['ক্ষমা', 4],
])('each letter in %s takes a column', (text, width) => {
  expect(textWidth(text)).toBe(width)
})
