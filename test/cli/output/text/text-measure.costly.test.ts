// This test checks the characters whose width is fixed against string-width.
import { expect, test } from 'vitest'
import { textWidth } from '../../../../src/cli/output/text/text-measure.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import { referenceWidth } from './reference-width.js'

test('every character, and every emoji in its forms, is as wide as string-width says', () => {
  const characters = Array.from({ length: 0x32000 }, (_, code) => String.fromCodePoint(code))
  const emoji = characters.filter((it) => /\p{Extended_Pictographic}|\p{Emoji}/u.test(it))
  const suffixes = ['\ufe0f', '🏽', '\u200d🔥', '\ufe0f\u200d🔥', '\u0301', '\ufe0f\u0301', '🇪']
  const texts = [
    ...characters.map((it) => `é${it}가`),
    ...Array.from({ length: 0x1000 }, (_, at) => `é${String.fromCodePoint(0xe0000 + at)}가`),
    ...emoji.flatMap((it) => suffixes.map((suffix) => it + suffix)),
  ]
  expect(texts.filter((text) => textWidth(text) !== referenceWidth(text))).toEqual([])
})

test('a virama joins the same letters as in string-width, also across scripts', () => {
  const characters = Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code))
  const letters = characters.filter((it) => /\p{L}/u.test(it) && referenceWidth(it) === 1)
  const texts = letters.flatMap((it) => [`क्${it}`, `${it}्क`])
  expect(texts.filter((text) => textWidth(text) !== referenceWidth(text))).toEqual([])
})

test('the letters and marks of each script, in any order, are as wide as string-width says', () => {
  const random = seededRandom(1)
  const pick = <T>(items: T[]) => items[random(items.length)] as T
  const others = [...'\u200c\u200d\u200b a1가❤😀\ufe0e\ufe0f\u0301\u20e3\uff9e\u1100\u1161\u11a8']
  const wrong = []
  for (let block = 0; block < 0x20000; block += 0x80) {
    const characters = Array.from({ length: 0x80 }, (_, at) => String.fromCodePoint(block + at))
    const marks = characters.filter((it) => /\p{M}/u.test(it))
    const viramas = marks.filter((it) => referenceWidth(`क${it}क`) < 2)
    const kinds = [characters, characters, marks, viramas, others].filter((it) => it.length > 0)
    for (let count = 0; count < (marks.length > 0 ? 3000 : block < 0x3400 ? 300 : 30); count++) {
      const text = Array.from({ length: 5 }, () => pick(pick(kinds))).join('')
      if (textWidth(text) !== referenceWidth(text)) wrong.push(text)
    }
  }
  expect(wrong).toEqual([])
})
