// This test checks the characters whose width is fixed against string-width.
import stringWidth from 'string-width'
import { expect, test } from 'vitest'
import { textWidth } from '../../../../src/cli/output/text/text-measure.js'

test('every character, and every emoji in its forms, is as wide as string-width says', () => {
  const characters = Array.from({ length: 0x20000 }, (_, code) => String.fromCodePoint(code))
  const emoji = characters.filter((it) => /\p{Extended_Pictographic}|\p{Emoji}/u.test(it))
  const suffixes = ['\ufe0f', '🏽', '\u200d🔥', '\ufe0f\u200d🔥', '\u0301', '\ufe0f\u0301', '🇪']
  const texts = [
    ...characters.map((it) => `é${it}가`),
    ...emoji.flatMap((it) => suffixes.map((suffix) => it + suffix)),
  ]
  expect(texts.filter((text) => textWidth(text) !== stringWidth(text))).toEqual([])
})
