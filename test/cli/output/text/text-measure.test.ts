// These tests check that measuring text in runs gives the same widths as string-width.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { textWidth } from '../../../../src/cli/output/text/text-measure.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { referenceWidth } from './reference-width.js'

/** There is a character for each rule by which Unicode joins grapheme clusters. */
const unit = fc.constantFrom(
  ...'a1 éя©あم一漢鿿⚠👍🇺🇸ｶﾞ😀👨🏽❤🇩🇪가각कषนำ',
  ...'\u0301\u093c\u093f\u094d\u0e31\u0e49\u0600\u1100\u1161\u11a8\u200d\u20e3\ufe0f',
  '\ud800',
  '\x1b[1m',
)

test('any text is as wide as string-width says', () => {
  const property = fc.property(fc.string({ unit, maxLength: 8 }), (text) => {
    expect(textWidth(text)).toBe(referenceWidth(text))
  })
  const examples: [string][] = [['🇩🇪'.repeat(40)], [`a${'\u0301'.repeat(10_000)}`], ['क्\u093cष']]
  fc.assert(property, { examples, numRuns: repetitions({ always: 500, all: 5000 }) })
})

// The widths are those of glibc's `wcswidth()`. The last text needs the segmenter.
test.each([
  ['ทำงาน', 5],
  ['น้ำดำ', 4],
  ['ນ້ຳ', 2],
  ['ทำ\u1100', 4],
])('the vowel AM in %s takes a column', (text, width) => {
  expect(textWidth(text)).toBe(width)
})
